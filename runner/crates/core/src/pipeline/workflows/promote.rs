//! The promotion of a learner that runs already: `discover → check → lock → add-learner → sync →
//! (backup) → (replace) → promote → verify`.
//!
//! The learner is never added, started or stopped, so there is nothing to undo, and another
//! promotion can follow at any time.

use super::ending::{Ending, describe_loss, name_in_command};
use super::voter;
use crate::pipeline::Interrupt;
use crate::pipeline::plan::workflow::{Initiator, JoinRole, Promotion};
use crate::pipeline::run::Run;
use crate::pipeline::step::{Action, run_steps, undo_step};
use crate::pipeline::steps::{self, CheckFor, ReplaceBeforePromotion};
use crate::terms::Outcome;
use crate::{Failure, message, runner};

/// The steps before any member changes.
const PREPARATION: [&dyn Action; 6] = [
    &steps::Discover,
    &steps::Check(CheckFor::Member),
    &steps::Lock,
    &steps::AdoptLearner,
    &steps::Sync(JoinRole::Voter),
    &steps::BackupBefore::Promotion,
];

/// Promotes the plan's learner.
pub(in crate::pipeline) async fn run(run: &mut Run, promotion: Promotion, interrupt: &Interrupt) -> Ending {
    let initiator = promotion.initiator;
    if let Err(failure) = promote(run, promotion, interrupt).await {
        // The first signal must not keep the lock from being released, or the notifiers from hearing.
        run.cancel = interrupt.leave.clone();
        let _ = undo_step(run, &steps::Lock).await;
        return fail(run, failure, initiator).await;
    }
    match voter::settle(run).await {
        Ok(_) => voter::succeed(run),
        Err(failure) => fail(run, failure, initiator).await,
    }
}

async fn promote(run: &mut Run, promotion: Promotion, interrupt: &Interrupt) -> Result<(), Failure> {
    let Promotion { lost_voter, initiator, .. } = promotion;
    let replace = lost_voter.map(|lost| ReplaceBeforePromotion::begin(run, lost, initiator));
    run_steps(run, &PREPARATION).await?;

    if let Some(replace) = replace {
        run_steps(run, &[&replace]).await?;
        // The cluster needs the successor now, so only the second signal stops the promotion.
        run.cancel = interrupt.leave.clone();
    }
    run_steps(run, &[&steps::Promote { max_voters: initiator.max_voters() }]).await
}

async fn fail(run: &mut Run, mut failure: Failure, initiator: Initiator) -> Ending {
    let loss = describe_loss(run).await;
    let is_promoted = run.journal.state().promoted;
    let is_changed = is_promoted || loss.is_some();

    if run.member.promotion_sent && !is_promoted {
        failure.message.push(format!("; the promotion of {} was requested, and may still take effect", run.plan.name));
    } else if !is_changed {
        failure.message.push("; nothing was changed");
    }
    if let Some(loss) = &loss {
        failure.message.push(format!("; {loss}"));
    }

    // Do not suggest a retry after a failed check. A watcher retries by itself, within limits and
    // exceptions that the command would not know.
    if failure.outcome != Outcome::CheckRefused && initiator == Initiator::Operator {
        // Once the old voter has left, the learner gets its vote without it.
        let old = run.workflow.leaving_member().filter(|_| loss.is_none());
        let replace = old.iter().flat_map(|old| ["--replace".to_owned(), old.id.to_string()]);
        failure.hints.extend(
            name_in_command(run)
                .map(|learner| message!("{} tries again", runner!(Promote, learner).with_arguments(replace))),
        );
    }
    Ending { conclusion: failure.conclude(), is_changed, stays_open: false }
}
