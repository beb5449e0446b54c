//! The second part of the step verify: the new voter's node works, so that the voter that it replaces may leave.

use async_trait::async_trait;

use super::verify::Verify;
use super::{lock, policy};
use crate::cluster::Member;
use crate::pipeline::backoff::{Backoff, observed};
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::terms::{Outcome, Step};
use crate::{Failure, Problem, message, runner};

/// Waits until the node works that takes the place of this member's node. There is nothing to undo.
pub(in crate::pipeline) struct ProveNode<'a>(pub(in crate::pipeline) &'a Member);

#[async_trait]
impl Action for ProveNode<'_> {
    fn name(&self) -> Step {
        Step::Verify
    }

    fn is_wanted(&self, run: &Run) -> bool {
        run.successor().is_some()
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let (old, new) = (self.0.label(), run.plan.name.clone());
        let proof = async {
            // The proof must not grow old in the lock's queue.
            if lock::ensure_held(run, self.name()).await? {
                Verify.run(run).await?;
            }
            let view = observed(run, self.name()).await?;
            let Some(seen) = view.get(self.0.id) else { return Ok(format!("{old} has already left")) };
            let is_down = seen.status.is_err();
            policy::confirm(run, &view).await?;

            let waited = wait_for_node(run).await;
            waited.map_err(|failure| match is_down {
                true => failure.hint(message!("if {old} is permanently down, run {}", runner!(Remove, self.0.id))),
                false => failure,
            })?;
            Ok(format!("the node {new} works"))
        };
        let proved: Result<String, Failure> = proof.await;
        proved.map_err(|failure| keep_open(failure, &format!("{new} is a voter, but {old} stays a member")))
    }
}

/// Returns when the node works. Does nothing in a run that owes no proof of its node.
pub(super) async fn wait_for_node(run: &mut Run) -> Result<(), Failure> {
    let Some(node) = run.successor() else { return Ok(()) };
    let mut backoff = Backoff::new(Step::Verify, node.timeout());
    while let Some(Problem { message, hints }) = node.advance(&run.cancel).await? {
        backoff.wait(run, &message).await.map_err(|mut failure| {
            if failure.outcome == Outcome::TimedOut {
                failure.hints = hints;
            }
            failure
        })?;
    }
    Ok(())
}

pub(in crate::pipeline) fn is_refusal(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::CheckRefused | Outcome::PluginRefused | Outcome::PluginFailed)
}

/// Turns a failure after the promotion into one that the operator can resume. A refusal stays one.
pub(in crate::pipeline) fn keep_open(failure: Failure, state: &str) -> Failure {
    let outcome = match failure.outcome {
        kept if kept == Outcome::Interrupted || is_refusal(kept) => kept,
        _ => Outcome::Stuck,
    };
    Problem { message: message!("{state}: {}", failure.message), hints: failure.problem.hints }.into_failure(outcome)
}
