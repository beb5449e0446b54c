//! Finds out whether a node lacks the standing policy that the cluster's other nodes have.

use crate::cluster::history::ClusterHistory;
use crate::cluster::{Class, View};
use crate::code::Code;
use crate::pipeline::backoff::{Backoff, observed};
use crate::pipeline::run::Run;
use crate::terms::Step;
use crate::text::one_line;
use crate::{Failure, message, runner};

/// Anybody who can write to etcd chooses the path and the author of an entry.
const MAX_TEXT_CHARS: usize = 200;

/// Returns the refusal if this node has no standing policy, and an earlier change ran under one that can refuse. Looks once in a run.
pub(super) async fn find_objection(run: &mut Run, view: &View) -> Result<Option<Failure>, Failure> {
    if run.checks.has_sought_standing_policy || !run.policy().lacks_standing_policy {
        return Ok(None);
    }
    run.checks.has_sought_standing_policy = true;

    let doing = "cannot read from the cluster's history whether this node needs a policy file";
    let mut backoff = Backoff::new(Step::Check, run.plan.limits.timeouts.discover);
    let mut endpoints = view.endpoints();
    let history = loop {
        let endpoint = endpoints.first().cloned().unwrap_or_default();
        match ClusterHistory::read_until(&*run.services.cluster, &endpoint, ClusterHistory::tells_binding).await {
            Ok(history) => break history,
            Err(error) if error.class() == Class::Fatal => {
                let hint = format!("let this user read the keys below {}", ClusterHistory::PREFIX);
                return Ok(Some(Failure::refusal(Code::PolicyMissing, format!("{doing}: {error}")).hint(hint)));
            }
            Err(error) => backoff.wait_out(run, doing, &error).await?,
        }
        endpoints = observed(run, Step::Check).await?.endpoints();
    };

    let Some((policy, entry)) = history.find_binding() else { return Ok(None) };
    let file = one_line(&policy.file, MAX_TEXT_CHARS);
    let host = entry.author.as_ref().map_or("another node".to_owned(), |author| one_line(&author.host, MAX_TEXT_CHARS));
    let message =
        format!("the change at {:.0} ran under the policy {file} of {host}, and this node has no such file", entry.time);
    let refusal = Failure::refusal(Code::PolicyMissing, message)
        .hint(format!("copy {file} from {host} to this node, with the files that it names"))
        .hint("if a profile names that file under `paths.policy`, this node needs that profile, too")
        .hint(message!("if the nodes need no policy file any more, run {}", runner!(PolicyRequire, "--lift")));
    Ok(Some(refusal))
}
