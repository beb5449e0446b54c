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
use super::{check, lock, verify};
use crate::Problem;
use crate::cluster::{Member, View};
use crate::pipeline::absent::{Returns, listens};
use crate::pipeline::adoption::Adoption;
use crate::pipeline::backoff::observed;
use crate::pipeline::journal::Record;
use crate::pipeline::liveness::{surely_takes_part, takes_part};
use crate::pipeline::removal::{While, makes_way, under_lock};
use crate::pipeline::run::Run;
use crate::pipeline::step::Reversible;
use crate::pipeline::{Failure, Finding, Purpose, Replaced};
use crate::terms::{Outcome, Severity, Step};

/// Removes a member that is down. There is no undo: a removed member's data can never be used again.
pub(in crate::pipeline) struct Replace(pub(in crate::pipeline) RightBefore);

/// The change that follows the removal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::pipeline) enum RightBefore {
    /// The new member is added.
    Add,
    /// A learner that runs already gets its vote.
    Promotion,
}

#[async_trait]
impl Reversible for Replace {
    fn name(&self) -> Step {
        Step::Replace
    }

    fn wanted(&self, run: &Run) -> bool {
        let promotes = run.plan.purpose == Purpose::Promotion;
        run.plan.replaces.as_ref().is_some_and(|old| old.first)
            && match self.0 {
                RightBefore::Add => !promotes && run.journal.state().before.is_none(),
                RightBefore::Promotion => promotes,
            }
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let Some(Replaced { member, .. }) = run.plan.replaces.clone() else { return Ok(String::new()) };
        if lock::ensure_held(run, self.name()).await? {
            match self.0 {
                RightBefore::Add => check::again(run).await?,
                RightBefore::Promotion => approved_again(run).await?,
            }
        }
        if self.0 == RightBefore::Promotion {
            check::no_objection(run).await?;
        }
        let view = observed(run, Step::Replace).await?;
        let Some(seen) = view.get(member.id) else {
            // An earlier process of this run may have removed it.
            let ours = run.journal.state().replace_intended;
            return if ours { Ok(gone(&member)) } else { Err(gone_already(run, &member).ends(Outcome::CheckRefused)) };
        };
        if let Some(problem) = taken_slot(run, &view, &member) {
            return Err(problem.ends(Outcome::CheckRefused));
        }
        if self.0 == RightBefore::Promotion {
            let (new, voters) = (run.journal.state().member().and_then(|id| view.get(id)), view.voters().count());
            if new.is_some_and(|new| new.member.voter()) {
                return Err(takes_no_place(run).ends(Outcome::CheckRefused));
            }
            if run.plan.most_voters.is_some_and(|most| !makes_way(voters, most)) {
                let text = format!("{} stays, as the cluster has {voters} voters", member.label());
                return Err(Failure::new(Outcome::CheckRefused, text));
            }
            // Only an operator may choose a voter whose etcd hangs. A watcher has a limit of voters.
            let is_chosen_as_hanging =
                run.plan.most_voters.is_none() && run.returns.as_ref().is_some_and(Returns::was_hanging);
            // It was down when it was chosen, which may be minutes ago.
            if !is_chosen_as_hanging && listens(&*run.services.cluster, &member).await {
                let text = format!("{} may be starting: something listens at its peer port", member.label());
                return Err(Failure::new(Outcome::CheckRefused, text).hint("look at its etcd; if that hangs, stop it first"));
            }
            if !is_chosen_as_hanging && run.returns.as_ref().is_some_and(Returns::possible) {
                let text = format!("{} may have been started since it was chosen, and stays", member.label());
                return Err(Failure::new(Outcome::CheckRefused, text));
            }
        }
        // The operator was told that it is down. A voter that runs may leave only after its successor has a vote.
        let runs = match self.0 {
            RightBefore::Add => member.voter() && takes_part(&*run.services.cluster, &view, seen).await,
            RightBefore::Promotion => surely_takes_part(&*run.services.cluster, &view, seen).await?,
        };
        if runs {
            let text = format!("{} is running again, and must not leave before its successor has a vote", member.label());
            let refused = Failure::new(Outcome::CheckRefused, text);
            return Err(match self.0 {
                RightBefore::Add => refused.hint("keep it; or run the command again, and it is removed after the join"),
                RightBefore::Promotion => refused,
            });
        }
        let successor = match self.0 {
            RightBefore::Add => None,
            RightBefore::Promotion => run.journal.state().member().map(|id| run.candidate(id)),
        };
        run.record(Record::ReplaceIntended)?;
        removed(run, &member, While::Down { successor }).await
    }
}

/// Refuses a replacement that would replace nobody: if the member is gone already, or if this node is a voter.
pub(super) fn refused(run: &Run, view: &View, adoption: &Adoption) -> Option<Finding> {
    let old = &run.plan.replaces.as_ref()?.member;
    let state = run.journal.state();
    if state.replace_intended || state.member().is_some() {
        return None;
    }
    let (code, problem) = match adoption {
        Adoption::Voter(_) if run.plan.purpose == Purpose::Promotion => ("learner-is-a-voter", takes_no_place(run)),
        Adoption::Voter(_) => {
            let text = "this node's member is a voter already: the cluster would lose a voter and get no other";
            ("node-is-a-voter", Problem::new(text).hint("run the command on the node that is to join"))
        }
        _ if view.get(old.id).is_none() => ("replaced-member-gone", gone_already(run, old)),
        _ => (
            "learner-slot-taken",
            taken_slot(run, view, old).filter(|_| run.plan.replaces.as_ref().is_some_and(|old| old.first))?,
        ),
    };
    let (message, remedy) = (problem.message, problem.hints.into_iter().next());
    Some(Finding { severity: Severity::Error, code: code.to_owned(), message, remedy, member: None })
}

/// Removes a member whose successor is a verified voter.
///
/// # Errors
///
/// Fails if the member could not be removed. The run can then be resumed.
pub(in crate::pipeline) async fn replace_last(run: &mut Run, old: &Member) -> Result<String, Failure> {
    // A resumed run has not asked for the lock yet.
    let ended = match lock::ensure_held(run, Step::Replace).await {
        // While others held the lock, the new voter may have died or gone.
        Ok(true) => match verify(run).await {
            Ok(_) => removed(run, old, While::Chosen).await,
            Err(failure) => Err(failure),
        },
        Ok(false) => removed(run, old, While::Chosen).await,
        Err(failure) => Err(failure),
    };
    ended.map_err(|failure| {
        let outcome = if failure.outcome == Outcome::Interrupted { Outcome::Interrupted } else { Outcome::Stuck };
        let text = format!("{} is a voter, but {} was not removed: {}", run.plan.name, old.label(), failure.message);
        Failure::new(outcome, text)
    })
}

/// Removes the member on this condition.
async fn removed(run: &mut Run, old: &Member, condition: While) -> Result<String, Failure> {
    run.check_interrupt()?;
    let view = observed(run, Step::Replace).await?;
    if view.get(old.id).is_none() {
        return Ok(gone(old));
    }
    let (cluster, lock, mut requested) = (Arc::clone(&run.services.cluster), Arc::clone(&run.services.lock), false);
    let cancel = run.cancel.clone();
    let ended = under_lock(&*cluster, Some(&*lock), &view, old, condition, &cancel, &mut requested).await;
    run.view = None;
    match ended {
        Err(mut failure) if failure.outcome != Outcome::Overtaken => {
            if requested {
                failure.message.push_str("; its removal was requested, and may still take effect");
            }
            Err(failure)
        }
        _ => Ok(gone(old)),
    }
}

fn gone(member: &Member) -> String {
    format!("{} is no longer a member", member.label())
}

/// Returns which other learner takes the only place that etcd has for one, and would keep this node out after the old
/// member has left.
fn taken_slot(run: &Run, view: &View, old: &Member) -> Option<Problem> {
    if run.plan.purpose == Purpose::Promotion {
        return None;
    }
    let is_other_learner = |m: &Member| m.learner && m.id != old.id && !m.has_peer_urls(&run.plan.peer_urls);
    let learners: Vec<_> = view.members.iter().filter(|seen| is_other_learner(&seen.member)).collect();
    // etcd does not report its limit, but a new member starts only if its own limit has room.
    let limit = run.services.launcher.max_learners();
    let learner = learners.iter().max_by_key(|seen| seen.healthy()).filter(|_| learners.len() >= limit)?;

    let label = learner.member.label();
    let text = format!(
        "{label} is a learner, and this node's etcd would allow only {limit} (--max-learners), so it may not be added"
    );
    let way_on = if learner.healthy() && old.voter() {
        format!("`runner promote {} --replace {}` gives that learner the place", learner.member.argument(), old.id)
    } else {
        format!("if {label} is not needed any more, `runner remove {}` makes room", learner.member.id)
    };
    Some(
        Problem::new(text).hint(format!(
            "{way_on}; or, if the members allow more learners, give their limit: --etcd-arg=--max-learners=N"
        )),
    )
}

/// Says that the learner which was to take a lost voter's place was promoted by somebody else.
fn takes_no_place(run: &Run) -> Problem {
    Problem::new(format!("{} is a voter already, and takes nobody's place", run.plan.name))
}

fn gone_already(run: &Run, member: &Member) -> Problem {
    Problem::new(format!("somebody else has removed {} already", member.label())).hint(match run.plan.purpose {
        Purpose::Promotion => "if the cluster still needs a voter, promote the learner without --replace",
        _ => "if the cluster still needs a voter, `runner join` adds this node beside the other members",
    })
}
