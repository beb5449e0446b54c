//! The last message of a join.

use crate::cluster::Member;
use crate::message::Message;
use crate::pipeline::Conclusion;
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::run::Run;
use crate::pipeline::steps::is_refusal;
use crate::pipeline::workflows::ending::{Ending, describe_loss, name_in_command};
use crate::pipeline::workflows::voter;
use crate::terms::Outcome;
use crate::{Failure, Problem, message, runner};

/// How far a join has come.
pub(super) enum JoinEnd {
    /// The member has its role.
    Done,
    /// The member is a voter, and the member that it replaces stays until the run is resumed.
    Paused,
    /// It failed, and nothing of it is left in the cluster or on this node.
    Undone(Failure),
    /// It failed, and what it has done is left as it is.
    Left(Failure),
}

/// Which of a run's processes this is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Process {
    First,
    Later {
        /// Whether it was asked to go on, and found an undo that had begun.
        resumes_undo: bool,
    },
}

impl JoinEnd {
    pub(super) async fn describe(self, run: &mut Run, process: Process) -> Ending {
        match self {
            Self::Done if run.workflow.is_join_as(JoinRole::Standby) && !run.journal.state().promoted => {
                describe_standby(run)
            }
            Self::Done => voter::succeed(run),
            Self::Paused => describe_pause(run),
            Self::Undone(failure) => describe_undone(run, failure, process).await,
            Self::Left(failure) => describe_left(run, failure).await,
        }
    }
}

fn describe_standby(run: &Run) -> Ending {
    let message = message!(
        "{} is a learner and keeps up; {} gives it a vote",
        run.plan.name,
        runner!(Promote, name_in_command(run).unwrap_or_default())
    );
    Ending::succeed(run, Outcome::StandingBy, message, run.workflow.leaving_member())
}

fn describe_pause(run: &Run) -> Ending {
    let old = run.leaves_last().map(Member::label).unwrap_or_default();
    let message = format!("paused: {} is a voter and its node works; {old} is still a member", run.plan.name);
    let mut problem =
        Problem::new(message).hint(format!("now move the cluster's endpoint away from {old}, and drain that node"));
    problem.hints.push(message!("then run {}, which proves this node again and removes {old}", runner!(Resume)));
    problem.hints.extend(offer_undo(run, &old));
    Ending { conclusion: Conclusion { outcome: Outcome::Joined, problem }, is_changed: true, stays_open: true }
}

async fn describe_undone(run: &mut Run, mut failure: Failure, process: Process) -> Ending {
    let loss = describe_loss(run).await;
    let had_added = run.journal.state().before.is_some();

    let mut undone = if had_added { "undone: the cluster is as it was" } else { "nothing was changed" }.to_owned();
    undone.extend(loss.iter().map(|loss| format!(", except that {loss}")));
    if had_added && !run.reports.left_on_node.is_empty() {
        undone.push_str(&format!("; left as it is on this node: {}", run.reports.left_on_node.join("; ")));
    }
    match failure.outcome {
        Outcome::RolledBackOnRequest if process == (Process::Later { resumes_undo: true }) => {
            failure.message = message!("the undo had begun, and is finished: {undone}");
        }
        Outcome::RolledBackOnRequest => failure.message = undone.into(),
        _ => failure.message.push(format!("; {undone}")),
    }
    if run.successor().is_some() && run.journal.state().promote_intended {
        let name = &run.plan.name;
        failure.hints.push(message!("unless this node joins again, run `kubeadm reset` on it, and delete the Node {name}"));
    }
    if loss.is_some() {
        failure.hints.push(message!("{} adds this node", runner!(Join)));
    }

    // Undoing the work of an earlier process is a change.
    let is_changed = loss.is_some() || (had_added && process != Process::First);
    Ending { conclusion: failure.conclude(), is_changed, stays_open: false }
}

async fn describe_left(run: &mut Run, mut failure: Failure) -> Ending {
    let loss = describe_loss(run).await;
    let state = run.journal.state();
    if super::is_held_by_todays_policy(run, &failure) {
        failure.message.push("; the run stays as it is");
        failure.hints.push(message!(
            "{} asks again, and takes --policy and --override-policy; {} undoes the join",
            runner!(Resume),
            runner!(Rollback)
        ));
        return Ending { conclusion: failure.conclude(), is_changed: false, stays_open: true };
    }

    if let Some(loss) = &loss {
        failure.message.push(format!("; {loss}"));
    }
    failure.hints.extend(offer_removal(run));
    let owes_removal = state.promoted && run.successor().is_some();
    if failure.outcome == Outcome::Interrupted && !owes_removal {
        failure.message.push("; the run can be resumed");
        failure.hints.push(match state.promoted {
            true => message!("continue it with {}", runner!(Resume)),
            false => message!("continue it with {}, or undo it with {}", runner!(Resume), runner!(Rollback)),
        });
    }

    let is_changed = loss.is_some() || state.before.is_some();
    let is_refused = run.leaves_last().is_some() && is_refusal(failure.outcome);
    let stays_open = is_refused || matches!(failure.outcome, Outcome::Stuck | Outcome::Interrupted);
    Ending { conclusion: failure.conclude(), is_changed, stays_open }
}

/// Says what becomes of a replaced member that is still there although its successor votes.
fn offer_removal(run: &Run) -> Vec<Message> {
    let state = run.journal.state();
    let Some(old) = run.leaves_last().filter(|_| state.promoted).map(Member::label) else { return Vec::new() };
    let Some(node) = run.successor() else {
        return vec![message!("{} also removes {old}, and {} keeps it", runner!(Resume), runner!(Rollback))];
    };
    if state.undo_intended {
        return Vec::new();
    }
    let then = if node.pauses() { "pauses".to_owned() } else { format!("removes {old}") };
    let repetition =
        message!("after fixing the cause, {}; that proves this node again, and then {then}", node.advise_repetition());
    [vec![repetition], offer_undo(run, &old)].concat()
}

fn offer_undo(run: &Run, old: &str) -> Vec<Message> {
    let mut hints = vec![message!(
        "to keep {old} and take this node out, run {}; do not `kubeadm reset` this node before that",
        runner!(Rollback)
    )];
    if run.view.as_ref().is_some_and(|view| view.voters().count() == 2) {
        hints.push("until then the cluster has two voters, and stops if either node is switched off".into());
    }
    hints
}
