//! Recoveries, as their journals tell of them. A journal's set-up may hold secrets, and is never shown.

use std::io;
use std::path::Path;

use runner_core::cluster::MemberList;
use runner_recovery::Recovery;

use super::PastRun;
use super::stored::StoredRecord;
use crate::record::summary::convert_members;

pub(super) const OPERATION: &str = "recover";

fn find_outcome(recovery: &Recovery) -> Option<String> {
    recovery.phase.to_outcome().map(|outcome| outcome.to_string())
}

pub(super) fn list_run(path: &Path) -> io::Result<Option<PastRun>> {
    let recovery = read(path)?;
    let outcome = find_outcome(&recovery);
    let is_finished = outcome.is_some();
    let duration = recovery.updated_at.duration_since(recovery.started_at).as_millis();
    Ok(Some(PastRun {
        run: recovery.plan.run,
        started: Some(recovery.started_at),
        operation: OPERATION.to_owned(),
        member: recovery.member.name,
        outcome,
        unfinished: !is_finished,
        duration_ms: u64::try_from(duration).ok().filter(|_| is_finished),
        record: Some(path.to_owned()),
        ..PastRun::default()
    }))
}

/// Returns the members before the recovery, and what data it has used.
pub(super) fn read_record(path: &Path) -> io::Result<StoredRecord> {
    let recovery = read(path)?;
    let outcome = find_outcome(&recovery);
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
    Recovery::read(path).map_err(|failure| io::Error::other(failure.message.quote()))
}
