//! How a workflow ends, and the sentences that several workflows use for that.

use crate::cluster::Member;
use crate::event::{EndDetails, EventKind};
use crate::message::Message;
use crate::pipeline::Conclusion;
use crate::pipeline::run::Run;
use crate::terms::Outcome;
use crate::text::is_plain_name;
use crate::{Failure, Problem, message, runner};

/// The end of a workflow.
pub(in crate::pipeline) struct Ending {
    pub conclusion: Conclusion,
    /// Whether a member differs from how this process found it.
    pub is_changed: bool,
    /// Whether the journal stays open for a resume or a rollback.
    pub stays_open: bool,
}

impl Ending {
    /// Ends a run that failed before its first step.
    pub(in crate::pipeline) fn without_change(mut failure: Failure) -> Self {
        failure.message.push("; nothing was changed");
        Self { conclusion: failure.conclude(), is_changed: false, stays_open: false }
    }

    /// Ends a run that has reached its goal. `departed` is a member that has left in it.
    pub(super) fn succeed(run: &Run, outcome: Outcome, message: impl Into<Message>, departed: Option<&Member>) -> Self {
        let message = message.into();
        let hints = departed.and_then(|old| advise_on_old_node(run, old)).into_iter().collect();
        Self { conclusion: Conclusion { outcome, problem: Problem { message, hints } }, is_changed: true, stays_open: false }
    }
}

/// Returns the last event of a run.
pub(in crate::pipeline) fn describe_end(run: &Run, conclusion: &Conclusion, is_changed: bool) -> EventKind<Message> {
    EventKind::RunFinished {
        outcome: conclusion.outcome,
        exit_status: conclusion.outcome.exit_status(),
        message: conclusion.message.clone(),
        hints: conclusion.hints.clone(),
        duration: run.started.elapsed(),
        details: EndDetails { changed: is_changed && !run.checks.is_redundant, ..EndDetails::default() },
    }
}

/// Returns what a printed command calls the run's member, or `None` if nothing safe is known.
pub(super) fn name_in_command(run: &Run) -> Option<String> {
    if is_plain_name(&run.plan.name) {
        return Some(run.plan.name.clone());
    }
    let listed = run.checks.members.as_ref().and_then(|list| list.by_peer_urls(&run.plan.peer_urls));
    run.journal.state().member().or(listed.map(|member| member.id)).map(|id| id.to_string())
}

/// For a run that has failed: says that the replaced member was removed all the same. Returns
/// `None` if it was not.
pub(super) async fn describe_loss(run: &mut Run) -> Option<String> {
    let old = run.workflow.leaving_member().filter(|_| run.journal.state().replace_intended)?.clone();
    match run.member_list().await {
        Ok(list) if list.get(old.id).is_some() => None,
        Ok(_) => Some(format!("{} is no longer a member", old.label())),
        Err(_) => Some(format!("{} may no longer be a member", old.label())),
    }
}

/// Says what to do on the node of a member that has left. Its etcd is started again and again
/// there, and without its data a first member's may found a second cluster.
fn advise_on_old_node(run: &Run, old: &Member) -> Option<Message> {
    if !old.started() || old.has_peer_urls(&run.plan.peer_urls) {
        return None;
    }
    // After a replacement under the same name, that name means the healthy successor.
    let node = if run.workflow.is_replacement() && old.name == run.plan.name {
        format!("the old node, {}, not on this one", old.peer_urls.join(" "))
    } else {
        format!("the node of {}", old.label())
    };
    Some(message!("next, run {} on {node}, as soon as that node is up", runner!(Leave).elsewhere()))
}
