//! Runs as their journals tell of them. `init`, and a run that is killed or still going on, have no record.

use std::io;
use std::path::Path;

use jiff::Timestamp;
use runner_core::pipeline::{Beginning, Journal, JournalState, RunPlan};
use runner_core::terms::Outcome;
use runner_core::workflow::Join;

use super::PastRun;
use super::stored::StoredRecord;
use crate::record::summary::convert_members;

/// Returns the journal's run, or `None` if none has begun.
pub(super) fn list_run(path: &Path) -> io::Result<Option<PastRun>> {
    let Some(peeked) = Journal::peek(path).map_err(io::Error::other)? else { return Ok(None) };
    let state = &peeked.state;
    let Some(Beginning { plan, join, .. }) = &state.begun else { return Ok(None) };
    // Nothing can resume a run whose member has left.
    let unfinished = state.unfinished() && path.ends_with("journal");
    Ok(Some(PastRun {
        run: plan.run.clone(),
        started: parse_start_time(&plan.run),
        operation: name_operation(plan, join, state).to_owned(),
        member: plan.name.clone(),
        outcome: state.finished.map(|outcome| outcome.name().to_owned()),
        unfinished,
        running: unfinished && peeked.busy,
        journal: Some(path.to_owned()),
        ..PastRun::default()
    }))
}

/// Fills in what the record lacks. Of the journal's set-up it takes only the labels: the rest holds
/// plugins' settings and etcd's environment, which may be secret.
pub(super) fn complete_record(path: &Path, record: &mut StoredRecord) -> io::Result<()> {
    let Some(peeked) = Journal::peek(path).map_err(io::Error::other)? else { return Ok(()) };
    let state = &peeked.state;
    let Some(Beginning { plan, setup, .. }) = &state.begun else { return Ok(()) };
    let summary = &mut record.summary;
    summary.gate.get_or_insert(plan.limits.gate.into());
    if summary.labels.is_empty() {
        summary.labels = serde_json::from_value(setup["pluginInput"]["labels"].clone()).unwrap_or_default();
    }
    if record.started.is_none() && is_init(plan, state) {
        summary.members_before = Some(Vec::new());
        summary.members_after = state.members.as_ref().map(convert_members);
    } else if is_founding(state) {
        summary.members_after = state.members.as_ref().map(convert_members);
    } else if summary.members_before.is_none() {
        summary.members_before = state.members_at_start().as_ref().map(convert_members);
    }
    Ok(())
}

fn name_operation(plan: &RunPlan, join: &Join, state: &JournalState) -> &'static str {
    match join.replaces {
        Some(_) => "replace",
        None if is_init(plan, state) => "init",
        None if is_founding(state) => "start",
        None => "join",
    }
}

/// Whether `init` wrote the journal: its member is alone in its cluster, and knows no earlier one.
fn is_init(plan: &RunPlan, state: &JournalState) -> bool {
    let is_alone = state.before.as_ref().is_some_and(|(list, _)| list.members.len() == 1);
    is_alone && is_founding(state) && plan.endpoints == plan.client_urls
}

/// Whether the journal only describes a member that `init`, `recover` or `start --restored` has set up.
fn is_founding(state: &JournalState) -> bool {
    state.adopted.is_some() && !state.start_intended && state.finished == Some(Outcome::Joined)
}

/// Returns the time in an id. A UUID of version 7 begins with 48 bits of milliseconds (RFC 9562).
fn parse_start_time(id: &str) -> Option<Timestamp> {
    let digits = id.get(..13)?.replace('-', "");
    Timestamp::from_millisecond(i64::from_str_radix(&digits, 16).ok()?).ok()
}
