//! The end of a run: what it is called, and who is told.

use super::journal::Record;
use super::outcome::{Conclusion, Failure};
use super::run::Run;
use super::step::{begin, finish};
use super::{Purpose, steps};
use crate::Problem;
use crate::event::{Event, EventKind};
use crate::terms::{Outcome, Step};
use crate::text::is_plain_name;

/// A run that has ended.
pub(super) struct Ended {
    pub(super) run: Run,
    /// Why it failed, or `None` if it succeeded.
    pub(super) failure: Option<Failure>,
    /// Whether nothing of it is left in the cluster or on this node.
    pub(super) undone: bool,
}

impl Ended {
    /// Writes the end to the journal, tells everybody, and returns how the run ended.
    pub(super) async fn conclude(mut self, was_undoing: bool, is_continued: bool) -> Conclusion {
        let lost = self.lost().await;
        let is_changed = lost.is_some() || self.has_changed(is_continued);
        let mut conclusion = self.conclusion(was_undoing, lost);
        conclusion.hints.extend(self.advise_on_old_node());
        let kept = conclusion.outcome == Outcome::Stuck || (conclusion.outcome == Outcome::Interrupted && !self.undone);
        if !kept && let Err(failure) = self.run.record(Record::Finished { outcome: conclusion.outcome }) {
            tracing::warn!("{}", failure.message);
        }
        let finished = Event::now(EventKind::RunFinished {
            outcome: conclusion.outcome,
            exit_status: conclusion.outcome.exit_status(),
            message: conclusion.message.clone(),
            hints: conclusion.hints.clone(),
            duration: self.run.started.elapsed(),
        });
        let began = begin(&mut self.run, Step::Announce);
        if !self.run.is_redundant {
            steps::announce(&mut self.run, &finished).await;
        }
        finish(&mut self.run, Step::Announce, began, String::new());
        if is_changed {
            self.run.services.sink.mark_changed();
        }
        self.run.services.sink.emit(finished);
        conclusion
    }

    /// Whether the run's member differs from how this process found it. Undoing the work of an
    /// earlier process is a change.
    fn has_changed(&self, is_continued: bool) -> bool {
        let state = self.run.journal.state();
        match &self.failure {
            _ if self.run.is_redundant => false,
            None => true,
            Some(failure) if self.run.plan.purpose.removes() => failure.outcome == Outcome::Stuck,
            Some(_) => state.before.is_some() && (is_continued || !self.undone),
        }
    }

    /// Returns what a printed command calls the run's member, or `None` if nothing safe is known.
    fn argument(&self) -> Option<String> {
        let plan = &self.run.plan;
        if is_plain_name(&plan.name) {
            return Some(plan.name.clone());
        }
        let listed = self.run.checked.as_ref().and_then(|list| list.by_peer_urls(&plan.peer_urls));
        self.run.journal.state().member().or(listed.map(|member| member.id)).map(|id| id.to_string())
    }

    /// Says what to do on the node of a member that has left. Its etcd is started again and again
    /// there, and without its data a first member's may found a second cluster.
    fn advise_on_old_node(&self) -> Option<String> {
        let old = &self.run.plan.replaces.as_ref()?.member;
        let has_left = self.failure.is_none() && !self.run.journal.state().replace_given_up;
        (has_left && old.started() && !old.has_peer_urls(&self.run.plan.peer_urls)).then(|| {
            format!(
                "run `runner leave` on the node of {}, also if it comes back later; if runner did not set it up, first take away what \
                 starts its etcd (kubeadm's manifest, a unit), and only then its data",
                old.label()
            )
        })
    }

    /// Says how a promotion has failed. Another one can follow at any time, so there is nothing to resume or to undo.
    fn without_promotion(&self, failure: &Failure, lost: Option<String>) -> Conclusion {
        let name = &self.run.plan.name;
        let mut text = match (self.run.journal.state().promoted, self.run.promotion_sent) {
            (true, _) => String::new(),
            (false, true) => format!("; the promotion of {name} was requested, and may still take effect"),
            (false, false) if lost.is_none() => "; nothing was changed".to_owned(),
            (false, false) => String::new(),
        };
        // Once the old voter has left, the learner gets its vote without it.
        let replaces = self.run.plan.replaces.as_ref().filter(|_| lost.is_none());
        let replaces = replaces.map(|old| format!(" --replace {}", old.member.id)).unwrap_or_default();
        text.extend(lost.map(|lost| format!("; {lost}")));
        let of_joins = ["runner resume", "runner rollback", "runner start"];
        let mut hints = failure.hints.clone();
        hints.retain(|hint| !of_joins.iter().any(|command| hint.contains(command)));
        // What a check refuses is not to be tried again as it is. A watcher tries again by itself, within limits and
        // exceptions that the command would not know.
        if failure.outcome != Outcome::CheckRefused && self.run.plan.most_voters.is_none() {
            hints.extend(self.argument().map(|learner| format!("`runner promote {learner}{replaces}` tries again")));
        }
        Conclusion { outcome: failure.outcome, problem: Problem { message: format!("{}{text}", failure.message), hints } }
    }

    /// Says that the replaced member was removed although the run has failed. Returns `None` if it was not.
    async fn lost(&mut self) -> Option<String> {
        self.failure.as_ref().filter(|_| self.run.journal.state().replace_intended)?;
        let old = self.run.plan.replaces.clone()?.member;
        match self.run.member_list().await {
            Ok(list) if list.get(old.id).is_some() => None,
            Ok(_) => Some(format!("{} is no longer a member", old.label())),
            Err(_) => Some(format!("{} may no longer be a member", old.label())),
        }
    }

    /// `lost` says what cannot be undone.
    fn conclusion(&self, was_undoing: bool, lost: Option<String>) -> Conclusion {
        let name = &self.run.plan.name;
        if self.run.plan.purpose.removes() {
            return match self.failure.clone() {
                Some(Failure { outcome, problem }) => Conclusion { outcome, problem },
                None => {
                    Conclusion { outcome: Outcome::Removed, problem: Problem::new(format!("{name} is no longer a member")) }
                }
            };
        }
        let touched = self.run.journal.state().before.is_some();
        let Some(failure) = &self.failure else {
            let standby = self.run.plan.purpose == Purpose::Standby && !self.run.journal.state().promoted;
            let (outcome, text) = match standby {
                true => (
                    Outcome::StandingBy,
                    format!(
                        "{name} is a learner and keeps up; `runner promote {}` gives it a vote",
                        self.argument().unwrap_or_default()
                    ),
                ),
                false => (
                    Outcome::Joined,
                    match &self.run.plan.replaces {
                        Some(old) if self.run.journal.state().replace_given_up => {
                            format!("{name} is a voter, and {} stays a member", old.member.label())
                        }
                        Some(old) => format!("{name} is a voter in the place of {}", old.member.label()),
                        None => format!("{name} is a voter"),
                    },
                ),
            };
            return Conclusion { outcome, problem: Problem::new(text) };
        };
        if self.run.plan.purpose == Purpose::Promotion {
            return self.without_promotion(failure, lost);
        }
        let (outcome, mut hints) = (failure.outcome, failure.hints.clone());
        if let Some(old) = self.run.leaves_last().filter(|_| self.run.journal.state().promoted) {
            hints.push(format!("`runner resume` also removes {}, and `runner rollback` keeps it", old.label()));
        }
        if lost.is_some() && self.undone {
            hints.push("`runner join` adds this node".to_owned());
        }
        let except = lost.as_ref().map(|lost| format!(", except that {lost}")).unwrap_or_default();
        let undone = match (touched, self.run.left.as_slice()) {
            (false, _) => format!("nothing was changed{except}"),
            (true, []) => format!("undone: the cluster is as it was{except}"),
            (true, left) => {
                format!("undone: the cluster is as it was{except}; left as it is on this node: {}", left.join("; "))
            }
        };
        let message = match outcome {
            Outcome::RolledBackOnRequest if was_undoing => format!("the undo had begun, and is finished: {undone}"),
            Outcome::RolledBackOnRequest => undone,
            Outcome::Interrupted if !self.undone => {
                let except = lost.map(|lost| format!("; {lost}")).unwrap_or_default();
                hints.push(match self.run.journal.state().promoted {
                    true => "continue it with `runner resume`".to_owned(),
                    false => "continue it with `runner resume`, or undo it with `runner rollback`".to_owned(),
                });
                format!("{}{except}; the run can be resumed", failure.message)
            }
            _ if self.undone && !matches!(outcome, Outcome::Stuck | Outcome::Overtaken) => {
                format!("{}; {undone}", failure.message)
            }
            _ => format!("{}{}", failure.message, lost.map(|lost| format!("; {lost}")).unwrap_or_default()),
        };
        Conclusion { outcome, problem: Problem { message, hints } }
    }
}
