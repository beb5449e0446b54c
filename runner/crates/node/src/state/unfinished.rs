//! Finds the runs that wait for an operator.

use runner_core::pipeline::Failure;
use runner_recovery::Recovery;
use serde::Serialize;

use super::StateDir;

/// An unfinished run of this node.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    pub member: String,
    pub run: String,
    pub is_recovery: bool,
}

/// Returns this node's unfinished recoveries and the joins that no process is working on, and the errors of journals that cannot be read.
pub fn find_unfinished(folder: &StateDir) -> (Vec<Run>, Vec<Failure>) {
    let mut found = Vec::new();
    let mut unreadable = Vec::new();
    for name in folder.members() {
        match folder.member(&name).peek() {
            Ok(Some(seen)) if !seen.busy && seen.state.unfinished() => {
                found.extend(seen.state.begun.map(|(plan, _)| Run { member: name, run: plan.run, is_recovery: false }));
            }
            Ok(_) => {}
            Err(failure) => unreadable.push(failure),
        }
    }
    for name in folder.members_with_recoveries() {
        match Recovery::find_unfinished(folder.member(&name).folder()) {
            Ok(recovery) => found.extend(recovery.map(|it| Run { member: name, run: it.plan.run, is_recovery: true })),
            Err(failure) => unreadable.push(failure),
        }
    }
    (found, unreadable)
}
