//! The step replace: removes the member whose place the new one takes.
//!
//! A member that is down leaves before the new one is added: etcd refuses to add a member to three voters while one of
//! them is down, and if the new one failed as well, two of four would be lost. A member that is running leaves once its
//! successor is a verified voter, so the cluster never has fewer voters than before.
//!
//! If the successor is a learner that runs already, a member that is down leaves right before the promotion: when every
//! check has passed and the plugins have approved.

use std::sync::Arc;

use async_trait::async_trait;

use super::promote::approved_again;
use super::prove_node::{keep_open, wait_for_node};
use super::verify::Verify;
use super::{check, lock, policy};
use crate::Failure;
use crate::cluster::liveness::{surely_takes_part, takes_part};
use crate::cluster::{Member, View};
use crate::pipeline::absent::{Returns, listens};
use crate::pipeline::backoff::observed;
use crate::pipeline::checks::replacement::{describe_missing_member, describe_promoted_learner, find_taken_slot};
use crate::pipeline::journal::Record;
use crate::pipeline::plan::workflow::Initiator;
use crate::pipeline::removal::{Removal, While, makes_way, under_lock};
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::pipeline::{Services, departure};
use crate::terms::{Outcome, Step};

/// Removes a member that is down, right before the new one is added. There is no undo: a removed
/// member's data can never be used again.
pub(in crate::pipeline) struct ReplaceBeforeAdd;

/// Removes a voter that is down, right before a learner that runs already gets its vote.
pub(in crate::pipeline) struct ReplaceBeforePromotion {
    voter: Member,
    initiator: Initiator,
    returns: Returns,
}

/// Removes this member, whose successor is a verified voter. If that fails, a join can be resumed.
pub(in crate::pipeline) struct ReplaceLast(pub(in crate::pipeline) Member);

#[async_trait]
impl Action for ReplaceBeforeAdd {
    fn name(&self) -> Step {
        Step::Replace
    }

    fn is_wanted(&self, run: &Run) -> bool {
        run.workflow.leaves_first().is_some() && run.journal.state().before.is_none()
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let Some(old) = run.workflow.leaving_member().cloned() else { return Ok(String::new()) };
        if lock::ensure_held(run, self.name()).await? {
            check::again(run).await?;
        }
        policy::catch_up(run).await?;

        let view = observed(run, self.name()).await?;
        let Some(seen) = view.get(old.id) else { return explain_absence(run, &old) };
        if let Some(problem) = find_taken_slot(run, &view, &old) {
            return Err(problem.into_failure(Outcome::CheckRefused));
        }
        if old.voter() && takes_part(&*run.services.cluster, &view, seen).await {
            return Err(refuse_running(&old).hint("keep it; or run the command again, and it is removed after the join"));
        }

        run.record(Record::ReplaceIntended)?;
        remove_member(run, &old, While::Down { successor: None }).await
    }
}

impl ReplaceBeforePromotion {
    /// Begins to look for signs of the voter. Call it when the run begins: a voter that ran at any
    /// time since stays.
    pub(in crate::pipeline) fn begin(run: &Run, voter: Member, initiator: Initiator) -> Self {
        let others = run.plan.endpoints.iter().filter(|url| !voter.client_urls.contains(url));
        let returns = Returns::watch(Arc::clone(&run.services.cluster), others.cloned().collect(), voter.clone());
        Self { voter, initiator, returns }
    }

    /// Fails if the learner no longer needs the voter's place.
    fn check_place(&self, run: &Run, view: &View) -> Result<(), Failure> {
        let learner = run.journal.state().member().and_then(|id| view.get(id));
        if learner.is_some_and(|learner| learner.member.voter()) {
            return Err(describe_promoted_learner(run).into_failure(Outcome::CheckRefused));
        }
        let voters = view.voters().count();
        if self.initiator.max_voters().is_some_and(|max_voters| !makes_way(voters, max_voters)) {
            let text = format!("{} stays, as the cluster has {voters} voters", self.voter.label());
            return Err(Failure::new(Outcome::CheckRefused, text));
        }
        Ok(())
    }

    /// Fails if the voter may have been started since it was chosen, which may be minutes ago.
    async fn check_not_started(&self, run: &Run) -> Result<(), Failure> {
        // Only an operator may choose a voter whose etcd hangs.
        if self.initiator == Initiator::Operator && self.returns.was_listening() {
            return Ok(());
        }
        let label = self.voter.label();
        if listens(&*run.services.cluster, &self.voter).await {
            let text = format!("{label} may be starting: something listens at its peer port");
            return Err(Failure::new(Outcome::CheckRefused, text).hint("look at its etcd; if that hangs, stop it first"));
        }
        if self.returns.possible() {
            let text = format!("{label} may have been started since it was chosen, and stays");
            return Err(Failure::new(Outcome::CheckRefused, text));
        }
        Ok(())
    }
}

#[async_trait]
impl Action for ReplaceBeforePromotion {
    fn name(&self) -> Step {
        Step::Replace
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        if lock::ensure_held(run, self.name()).await? {
            approved_again(run).await?;
        }
        policy::catch_up(run).await?;
        check::no_objection(run).await?;

        let view = observed(run, self.name()).await?;
        let Some(seen) = view.get(self.voter.id) else { return explain_absence(run, &self.voter) };
        self.check_place(run, &view)?;
        self.check_not_started(run).await?;
        if surely_takes_part(&*run.services.cluster, &view, seen).await? {
            return Err(refuse_running(&self.voter));
        }

        let successor = run.journal.state().member().map(|id| run.candidate(id));
        run.record(Record::ReplaceIntended)?;
        remove_member(run, &self.voter, While::Down { successor }).await
    }
}

#[async_trait]
impl Action for ReplaceLast {
    fn name(&self) -> Step {
        Step::Replace
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let old = &self.0;
        let removal = async {
            // A resumed run has not asked for the lock yet. While others held it, the new voter may
            // have died or gone.
            if lock::ensure_held(run, self.name()).await? {
                Verify.run(run).await?;
                wait_for_node(run).await?;
            }
            let view = observed(run, self.name()).await?;
            if view.get(old.id).is_some_and(|seen| seen.healthy()) {
                departure::check(run, &view, old).await?;
            }
            let condition = run.journal.state().member().map_or(While::Chosen, |successor| While::Replaced { successor });
            remove_member(run, old, condition).await.map_err(|failure| match failure.outcome {
                // The cluster cannot do without the old member, which an operator must look into.
                Outcome::CheckRefused if !run.checks.is_unadmitted => failure.with_outcome(Outcome::Stuck),
                _ => failure,
            })
        };
        let removed: Result<String, Failure> = removal.await;
        removed.map_err(|failure| {
            keep_open(failure, &format!("{} is a voter, but {} was not removed", run.plan.name, old.label()))
        })
    }
}

/// Ends the step for a member that is no longer listed. That is a success only if an earlier
/// process of this run may have removed it.
fn explain_absence(run: &Run, old: &Member) -> Result<String, Failure> {
    match run.journal.state().replace_intended {
        true => Ok(summarize(old)),
        false => Err(describe_missing_member(run, old).into_failure(Outcome::CheckRefused)),
    }
}

/// Refuses to remove a voter of which the operator was told that it is down.
fn refuse_running(old: &Member) -> Failure {
    let text = format!("{} is running again, and must not leave before its successor has a vote", old.label());
    Failure::new(Outcome::CheckRefused, text)
}

/// Removes the member on this condition.
async fn remove_member(run: &mut Run, old: &Member, condition: While) -> Result<String, Failure> {
    run.check_interrupt()?;
    let view = observed(run, Step::Replace).await?;
    if view.get(old.id).is_none() {
        return Ok(summarize(old));
    }

    let Services { cluster, lock, .. } = run.services.clone();
    let cancel = run.cancel.clone();
    let mut requested = false;
    let removal = Removal { chosen: old, condition, cancel: &cancel };
    let ended = under_lock(&*cluster, Some(&*lock), &view, removal, run, &mut requested).await;
    run.view = None;
    match ended {
        Err(error) if error.outcome != Outcome::Overtaken => {
            let mut failure = crate::pipeline::findings::report(run, error);
            if requested {
                failure.message.push("; its removal was requested, and may still take effect");
            }
            Err(failure)
        }
        _ => Ok(summarize(old)),
    }
}

fn summarize(old: &Member) -> String {
    format!("{} is no longer a member", old.label())
}
