//! Puts what only this node knows of its own member into the causes: why its etcd has exited, and the way on from here.

use super::{Cause, Diagnosis, Known};
use crate::cluster::View;
use crate::cluster::remedy::suggest_join;
use crate::code::Code;
use crate::message::{Message, Place};
use crate::terms::Severity;
use crate::{message, runner};

/// This node's etcd, which does not run.
#[derive(Clone, Debug)]
pub struct StoppedMember {
    /// The line of its log with which etcd has given up.
    pub fatal_line: Option<String>,
    /// Where its log is.
    pub log: String,
}

/// Rewrites the causes that are about this node's member.
pub(super) fn explain(known: &Known, diagnosis: &mut Diagnosis) {
    let Diagnosis { causes, view, has_quorum, .. } = diagnosis;
    let working = view.as_ref().filter(|_| *has_quorum == Some(true));
    for cause in causes.iter_mut() {
        let is_own = known.own.is_some() && cause.member == known.own;
        match (cause.code, &known.stopped, working) {
            // That fault has the true way on.
            (Code::MemberDown, ..) if is_own && known.has_fatal_fault() => cause.next_steps.clear(),
            // An etcd that exits at each start may be running just now.
            (Code::MemberDown, stopped, Some(view)) if is_own && known.manages_own => {
                if let Some(stopped) = stopped {
                    cause.message = stopped.describe().into();
                }
                let start = advise_start(stopped.as_ref().map_or("etcd's log", |stopped| &stopped.log));
                cause.next_steps = vec![start, message!("if its data is damaged, {}", advise_rejoin(view))];
            }
            (Code::MemberDown, ..) if is_own => address_this_node(cause),
            (Code::QuorumLost, Some(stopped), _) => cause.message.push(format!("; {}", stopped.describe())),
            (Code::DatabaseDamaged, _, Some(view)) => cause.next_steps = vec![advise_rejoin(view)],
            _ => {}
        }
    }
    // That nobody answers only follows from this node's own fault.
    if view.is_none() {
        causes.sort_by_key(|cause| cause.code == Code::ClusterUnreachable);
    }
}

impl StoppedMember {
    /// Explains a cluster in which nobody answers.
    pub(super) fn explain_silence(&self, known: &Known) -> Cause {
        let is_alone = known.list.as_ref().is_some_and(|list| list.members.len() == 1);
        let (recover, start) = (runner!(Recover), runner!(Start).elsewhere());
        if is_alone {
            return Cause::new(Severity::Error, Code::ClusterUnreachable, self.describe())
                .then(advise_start(&self.log))
                .then(message!("if its data is damaged, run {}", recover));
        }
        Cause::new(Severity::Error, Code::ClusterUnreachable, format!("no member answers, and {}", self.describe()))
            .then(advise_start(&self.log))
            .then(message!(
                "start the other members, too: {} on each node; if they run, pass their URLs as --endpoints",
                start
            ))
            .then(message!("only if this node's data is damaged, and no other member has its data: run {}", recover))
    }

    fn describe(&self) -> String {
        match &self.fatal_line {
            Some(line) => format!("etcd has exited on this node: {line}"),
            None => "etcd is not running on this node".to_owned(),
        }
    }
}

fn advise_start(log: &str) -> Message {
    message!("fix any cause that {log} shows, and run {}", runner!(Start))
}

fn advise_rejoin(view: &View) -> Message {
    message!("run {}, and then join this node again: {}", runner!(Leave), suggest_join(view))
}

/// Gives the commands this node's flags, except those that are for a new node.
fn address_this_node(cause: &mut Cause) {
    for command in cause.next_steps.iter_mut().flat_map(Message::commands_mut) {
        if command.place == Place::Elsewhere {
            command.place = Place::Here;
        }
    }
}
