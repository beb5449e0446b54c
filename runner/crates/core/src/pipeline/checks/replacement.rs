//! Refuses a replacement that would cost the cluster a member and give it none.

use crate::cluster::{Member, View};
use crate::code::Code;
use crate::message::Message;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::plan::workflow::Workflow;
use crate::pipeline::run::Run;
use crate::ports::DEFAULT_MAX_LEARNERS;
use crate::{Finding, Problem, message, runner};

/// Returns the refusal, if the old member is gone already, the new one is a voter already, or etcd
/// has no room for the new one.
pub(in crate::pipeline) fn check(run: &Run, view: &View, adoption: &Adoption) -> Option<Finding> {
    let old = run.workflow.leaving_member()?;
    let state = run.journal.state();
    if state.replace_intended || state.member().is_some() {
        return None;
    }

    let (code, problem) = match (&run.workflow, adoption) {
        (Workflow::Promote(_), Adoption::Voter(_)) => (Code::LearnerIsAVoter, describe_promoted_learner(run)),
        (_, Adoption::Voter(_)) => {
            let text = "this node's member is a voter already: the cluster would lose a voter and get no other";
            (Code::NodeIsAVoter, Problem::new(text).hint("run the command on the node that is to join"))
        }
        _ if view.get(old.id).is_none() => (Code::ReplacedMemberGone, describe_missing_member(run, old)),
        (Workflow::Join(_), _) if run.workflow.leaves_first().is_some() => {
            (Code::LearnerSlotTaken, find_taken_slot(run, view, old)?)
        }
        _ => return None,
    };
    let remedy = problem.hints.into_iter().next();
    Some(Finding { remedy, ..Finding::error(code, problem.message) })
}

/// Returns which other learner takes the only place that etcd has for one, and would keep this node out after the old
/// member has left.
pub(in crate::pipeline) fn find_taken_slot(run: &Run, view: &View, old: &Member) -> Option<Problem> {
    let is_other_learner = |m: &Member| m.learner && m.id != old.id && !m.has_peer_urls(&run.plan.peer_urls);
    let learners: Vec<_> = view.members.iter().filter(|seen| is_other_learner(&seen.member)).collect();
    // etcd does not report its limit, but a new member starts only if its own limit has room.
    let limit = match &run.launcher {
        Some(launcher) => launcher.max_learners(),
        None => DEFAULT_MAX_LEARNERS,
    };
    let learner = learners.iter().max_by_key(|seen| seen.healthy()).filter(|_| learners.len() >= limit)?;

    let label = learner.member.label();
    let text = format!(
        "{label} is a learner, and this node's etcd would allow only {limit} (--max-learners), so it may not be added"
    );
    let way_on = if learner.healthy() && old.voter() {
        message!("{} gives that learner the place", runner!(Promote, learner.member.argument(), "--replace", old.id))
    } else {
        message!("if {label} is not needed any more, {} makes room", runner!(Remove, learner.member.id))
    };
    Some(
        Problem::new(text).hint(message!(
            "{}; or, if the members allow more learners, give their limit: --etcd-arg=--max-learners=N",
            way_on
        )),
    )
}

/// Says that the learner which was to take a lost voter's place was promoted by somebody else.
pub(in crate::pipeline) fn describe_promoted_learner(run: &Run) -> Problem {
    Problem::new(format!("{} is a voter already, and takes nobody's place", run.plan.name))
}

/// Says that the member which was to leave was removed by somebody else.
pub(in crate::pipeline) fn describe_missing_member(run: &Run, member: &Member) -> Problem {
    Problem::new(format!("somebody else has removed {} already", member.label())).hint(match run.workflow {
        Workflow::Promote(_) => Message::from("if the cluster still needs a voter, promote the learner without --replace"),
        _ => message!("if the cluster still needs a voter, {} adds this node beside the other members", runner!(Join)),
    })
}
