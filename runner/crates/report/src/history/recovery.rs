//! Recoveries, as their journals tell of them.

use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use runner_core::cluster::{Member, MemberList};
use runner_core::user_file;
use serde::Deserialize;

use super::stored::StoredRecord;
use super::{MAX_FILE_SIZE, Run};
use crate::record::summary::convert_members;

pub(super) const OPERATION: &str = "recover";

/// The parts of the journal that are shown. Its set-up may hold secrets.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Recovery {
    plan: Plan,
    request: Request,
    member: Member,
    former_members: Vec<Member>,
    source_index: u64,
    phase: String,
    started_at: Timestamp,
    updated_at: Timestamp,
    old_data: Vec<PathBuf>,
}

#[derive(Deserialize)]
struct Plan {
    run: String,
}

#[derive(Deserialize)]
struct Request {
    snapshot: Option<Snapshot>,
}

#[derive(Deserialize)]
struct Snapshot {
    path: PathBuf,
}

impl Recovery {
    fn find_outcome(&self) -> Option<String> {
        Some(self.phase.clone()).filter(|phase| ["recovered", "rolled-back"].contains(&phase.as_str()))
    }
}

pub(super) fn list_run(path: &Path) -> io::Result<Option<Run>> {
    let recovery = read(path)?;
    let outcome = recovery.find_outcome();
    let is_finished = outcome.is_some();
    let duration = recovery.updated_at.duration_since(recovery.started_at).as_millis();
    Ok(Some(Run {
        run: recovery.plan.run,
        started: Some(recovery.started_at),
        operation: OPERATION.to_owned(),
        member: recovery.member.name,
        outcome,
        unfinished: !is_finished,
        duration_ms: u64::try_from(duration).ok().filter(|_| is_finished),
        record: Some(path.to_owned()),
        ..Run::default()
    }))
}

/// Returns the members before the recovery, and what data it has used.
pub(super) fn read_record(path: &Path) -> io::Result<StoredRecord> {
    let recovery = read(path)?;
    let outcome = recovery.find_outcome();
    let source = recovery.request.snapshot.map_or_else(|| "its own data".to_owned(), |file| file.path.display().to_string());
    // A killed recovery has no record, and neither has one of an earlier release.
    let mut record = StoredRecord::read(&path.with_file_name(format!("run-{}.json", recovery.plan.run))).unwrap_or_default();
    record.outcome = outcome;
    record.started = Some(recovery.started_at);
    let data = format!("a cluster of one voter from {source}, up to entry {}", recovery.source_index);
    let failure = record.message.take().filter(|_| record.exit_status != Some(0));
    record.message = Some(failure.map_or(data.clone(), |failure| format!("{data}: {failure}")));
    record.hints.extend(recovery.old_data.iter().map(|place| format!("the old data is in {}", place.display())));

    let listed = recovery.former_members.into_iter().filter(|member| !member.peer_urls.is_empty());
    let members = [recovery.member].into_iter().chain(listed).collect();
    record.summary.members_before = Some(convert_members(&MemberList { cluster_id: 0, members }));
    Ok(record)
}

fn read(path: &Path) -> io::Result<Recovery> {
    let content = user_file::read(path, MAX_FILE_SIZE)?;
    serde_json::from_slice(&content).map_err(|error| io::Error::other(format!("it is damaged: {error}")))
}
