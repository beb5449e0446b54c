//! Reads the history of a cluster, or of a snapshot.

use std::fs::File;
use std::path::Path;

use runner_core::cluster::history::{ClusterHistory, HistoryReport};
use runner_core::cluster::{Cluster, MemberId, View};
use runner_core::diagnosis::{Known, RecoveryClient, diagnose};
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};
use runner_database::stored;
use runner_recovery::Snapshot;

/// Needs no quorum.
pub async fn read_cluster(client: &dyn RecoveryClient, known: &Known) -> Result<HistoryReport, Failure> {
    let doing = "cannot read the cluster's history";
    let diagnosis = diagnose(client, known).await;
    if let Some(view) = &diagnosis.view
        && let Some(read) = HistoryReport::read(client, view, diagnosis.has_quorum == Some(true), true).await
    {
        let mut report = read.map_err(|error| Failure::cluster(doing, &error).with_outcome(Outcome::Unreachable))?;
        // The endpoints may lead to two clusters.
        report
            .warnings
            .extend(diagnosis.error.filter(|_| diagnosis.has_quorum == Some(true)).map(|error| error.to_string()));
        return Ok(report);
    }
    let why = diagnosis
        .error
        .filter(|_| !known.endpoints.is_empty())
        .map_or_else(|| "no voter answers".to_owned(), |error| error.to_string());
    Err(Failure::new(Outcome::Unreachable, format!("{doing}: {why}"))
        .hint(message!("{} says what is wrong", runner!(Status)))
        .hint("--snapshot reads the history from a snapshot, or from member/snap/db in a stopped member's data directory"))
}

/// Fails unless the history knows a former member with this name or id. A mistyped name must not turn a replacement into a join.
pub async fn check_was_member(cluster: &dyn Cluster, view: &View, who: &str) -> Result<(), Failure> {
    let read = async { cluster.read_history(view.membership_endpoint()?, ClusterHistory::MAX_KEYS).await };
    let history = read.await.map_err(|error| Failure::cluster("cannot read the cluster's history", &error))?;
    let lists = history.entries.values().flat_map(|entry| entry.members_after.iter().chain([&entry.members_before]));
    let mut former = lists.flat_map(|members| &members.0).filter(|member| view.get(member.id).is_none());
    if former.any(|member| member.name == who || who.parse::<MemberId>().is_ok_and(|id| id == member.id)) {
        return Ok(());
    }
    let members: Vec<_> = view.members.iter().map(|seen| seen.member.label()).collect();
    Err(Failure::bad_input(format!("{who} is no member, and the history knows no former member of that name"))
        .hint(format!("the members are {}", members.join(", ")))
        .hint(message!("to add this node without replacing a member, use {}", runner!(Join).mentioned())))
}

/// Also reads a stopped member's own database.
pub fn read_snapshot(path: &Path) -> Result<HistoryReport, Failure> {
    let refuse = |why: &dyn std::fmt::Display| Failure::bad_input(format!("cannot use {}: {why}", path.display()));
    // Opening a pipe would wait for a writer.
    if !path.metadata().map_err(|error| refuse(&error))?.is_file() {
        return Err(refuse(&"it is not a file").hint("in a data directory, the database is member/snap/db"));
    }
    Snapshot::describe(path.to_owned(), 0).verify().map_err(Failure::bad_input)?;
    let file = File::open(path).map_err(|error| refuse(&error))?;
    Ok(HistoryReport::new(stored::read_history(&file).map_err(|error| refuse(&error))?, None))
}
