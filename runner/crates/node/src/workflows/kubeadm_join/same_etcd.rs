//! Keeps a command for one etcd cluster from going on with an unfinished run in another.
//!
//! A run takes its endpoints from its journal, whatever the command and the node's files name by then.

use runner_core::cluster::{ClusterError, View};
use runner_core::pipeline::JournalState;
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};

use crate::host::Host;
use crate::workflows::join::Prepared;

/// Succeeds only if the command's endpoints are known to lead to the cluster of the unfinished run.
pub(super) async fn check(command: &Prepared, run: &JournalState, host: &dyn Host) -> Result<(), Failure> {
    let planned = run.begun.iter().flat_map(|begun| &begun.plan.endpoints);
    let mut known: Vec<String> = planned.chain(run.endpoints()).cloned().collect();
    known.sort();
    known.dedup();
    let named = &command.plan.endpoints;
    // Nothing is asked then, because the cluster may lack a quorum until the run goes on.
    if named.iter().any(|endpoint| known.contains(endpoint)) {
        return Ok(());
    }

    let cluster = command.setup.connect(host)?;
    let compare = async {
        let id = match &run.members {
            Some(list) => list.cluster_id,
            None => View::read(&*cluster, &known).await?.cluster_id,
        };
        Ok::<_, ClusterError>(View::read(&*cluster, named).await?.cluster_id == id)
    };
    let reason = match compare.await {
        Ok(true) => return Ok(()),
        Ok(false) => "which is another cluster".to_owned(),
        Err(error) => format!("which may be another cluster: {error}"),
    };

    let (known, named) = (known.join(", "), named.join(", "));
    let text =
        format!("this node has an unfinished run in the etcd at {known}, but this command leads to {named}, {reason}");
    let removal =
        run.member().map(|id| message!("{} on another node of that cluster, and then ", runner!(Remove, id).elsewhere()));
    Err(Failure::new(Outcome::Stuck, text)
        .hint(message!(
            "if this node still has the certificates of that run's cluster, repeat that run's command, or undo the run with {}",
            runner!(Rollback).without_endpoints()
        ))
        .hint(message!("if this node was reset since, run {}{} here", removal.unwrap_or_default(), runner!(Rollback, "--abandon").without_endpoints())))
}
