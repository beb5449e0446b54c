//! Checks on a member that started with a copy: whether it makes progress beyond the copy, and whether its data is the
//! same as that of the other members.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use crate::cluster::{MemberId, MemberView, Result as ClusterResult, View};
use crate::event::EventKind;
use crate::human;
use crate::pipeline::findings::warn;
use crate::pipeline::run::Run;
use crate::pipeline::seed::choice::{LARGEST, proved};
use crate::pipeline::seed::standstill::Standstill;
use crate::pipeline::{Comparison, DataDir, Failure};
use crate::runner;
use crate::terms::{Outcome, Step};

/// How often a comparison is tried until there is a result, and the pause between two tries: a member reads all of its
/// data for each.
const COMPARISONS: usize = 5;
const PAUSE: Duration = Duration::from_secs(1);

/// How long a voter may answer no requests because of a comparison: about as long as an election takes, which every
/// client of etcd must be able to bear.
const UNANSWERED: Duration = Duration::from_secs(2);

/// Notes whether the member makes progress beyond its copy. `reached` is the last entry that it knows to be committed or
/// has applied, if known, and `led` says whether it hears from a leader. `excused` says whether there is a reason to
/// stand still: a snapshot is on its way, or the cluster itself makes no progress.
///
/// # Errors
///
/// Fails if the member has stood still at the end of its copy for too long. It must then be removed, and added again
/// without a copy. Never fails once its promotion was requested.
pub(super) fn goes_on(run: &mut Run, reached: Option<u64>, led: bool, excused: bool) -> Result<(), Failure> {
    let state = run.journal.state();
    let Some((index, _)) = state.seeded.filter(|_| !run.seed.has_moved) else { return Ok(()) };
    // The member's own add comes after everything in the copy, so there is always a further entry. A member whose copy
    // does not fit never learns that it is committed.
    run.seed.has_moved = reached.is_some_and(|reached| reached > index);
    if run.seed.has_moved || reached.is_none() || excused || state.promote_intended {
        run.seed.standstill = None;
        return Ok(());
    }
    let now = Instant::now();
    let still = run.seed.standstill.get_or_insert_with(|| Standstill::begin(now));
    still.look(now, led);
    let Some(lasted) = still.too_long(run.services.launcher.election_timeout()) else { return Ok(()) };
    let seconds = lasted.as_secs_f64();
    let text = format!("the member makes no progress beyond its copy: it has been at entry {index} for {seconds:.1} s");
    run.seed.failure = Some(text.clone());
    Err(Failure::new(Outcome::RolledBack, text))
}

/// Whether the member started with a copy and was not seen to make progress beyond it yet, so that it needs a closer
/// look.
pub(super) fn awaited(run: &Run) -> bool {
    run.journal.state().seeded.is_some() && !run.seed.has_moved
}

/// The result of a comparison, and how long it took.
type Answer = (ClusterResult<Comparison>, Duration);

/// Compares the member's data with another member's, in the background and once in a run.
#[derive(Default)]
pub(super) struct Comparing {
    asked: Option<(String, AbortOnDropHandle<Answer>)>,
    /// The result of the comparison, until it is processed.
    answer: Option<Answer>,
    again: Option<Instant>,
    times: usize,
    /// The voter that has the same data, and how long the comparison with it took.
    same: Option<(String, Duration)>,
}

impl Comparing {
    /// Starts a comparison, unless one is done or in progress, or would cost the cluster too much.
    pub(super) fn begin(&mut self, run: &mut Run, db_size: u64) {
        let state = run.journal.state();
        let source = state.seeded.map(|(_, source)| source);
        // A member that was taken over with its data may have started with a copy, too: there is no way to tell.
        let taken_over = state.adopted.is_some() && matches!(run.data_dir_before(), Some(DataDir::Member { .. }));
        let copied = state.seeded.is_some() || (taken_over && proved(run.services.launcher.version()));
        // etcd may compare the data too, but then it skips each voter that is slow or was compacted since the copy
        // (`server/etcdserver/corrupt.go`), and does not say so.
        if !copied || state.seed_failed {
            run.seed.is_compared = true;
        }
        if run.seed.is_compared || self.asked.is_some() || self.again.is_some_and(|at| Instant::now() < at) {
            return;
        }
        let Some(seeder) = run.services.seeder.clone() else {
            run.seed.is_compared = true;
            return;
        };
        // After an election there is none; the next sample brings a new one.
        let Some(view) = run.view.as_ref().map(|view| run.staying(view)) else { return };
        let (name, endpoint) = match others(&view, source, db_size) {
            Ok(others) if !others.is_empty() => others[self.times % others.len()].clone(),
            Ok(_) => return self.later(run, "another voter", "no other voter is healthy"),
            Err(name) => {
                let why = format!("{name} would not answer requests while it reads {}", human::bytes(db_size));
                return uncompared(run, &name, &why);
            }
        };
        let own = run.plan.peer_urls.first().cloned().unwrap_or_default();
        let task = tokio::spawn(async move {
            let began = Instant::now();
            (seeder.compare(&own, &endpoint, UNANSWERED).await, began.elapsed())
        });
        self.asked = Some((name, AbortOnDropHandle::new(task)));
    }

    /// Whether a comparison is in progress, during which a member may be silent.
    pub(super) fn under_way(&self) -> bool {
        self.asked.is_some()
    }

    /// Says with whom the data was compared, and for how long. Empty if it was not compared.
    pub(super) fn summary(&self) -> String {
        let Some((name, took)) = &self.same else { return String::new() };
        format!(", same data as {name} (compared in {})", human::duration(*took))
    }

    /// Waits for the result of a comparison in progress, for no longer than `limit`. Without one, waits for the whole
    /// `limit`.
    pub(super) async fn answered_within(&mut self, limit: Duration) {
        let Some((_, task)) = self.asked.as_mut().filter(|_| self.answer.is_none()) else { return sleep(limit).await };
        if let Ok(answer) = timeout(limit, task).await {
            self.answer = Some(answer.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())));
        }
    }

    /// Plans another try, with the next voter. Gives up after [`COMPARISONS`] tries.
    fn later(&mut self, run: &mut Run, name: &str, why: &str) {
        self.times += 1;
        if self.times >= COMPARISONS {
            return uncompared(run, name, why);
        }
        // Other voters may be healthy by the next try.
        (run.view, self.again) = (None, Some(Instant::now() + PAUSE));
        let reason = format!("the member's data could not be compared with that of {name} yet: {why}");
        run.emit(EventKind::Waiting { step: Step::Sync, reason, left: None });
    }

    /// Whether the comparison is settled: the data is the same, or will not be compared any more.
    ///
    /// # Errors
    ///
    /// Fails if the data differs.
    pub(super) async fn settled(&mut self, run: &mut Run) -> Result<bool, Failure> {
        if self.asked.as_ref().is_some_and(|(_, task)| task.is_finished()) {
            self.answered_within(Duration::ZERO).await;
        }
        let Some((answer, duration)) = self.answer.take() else { return Ok(run.seed.is_compared) };
        let name = self.asked.take().map(|(name, _)| name).unwrap_or_default();
        match answer {
            Ok(Comparison::Same { revision }) => {
                run.seed.is_compared = true;
                self.same = Some((name.clone(), duration));
                run.emit(EventKind::DataCompared { with: name, revision, duration });
            }
            Ok(Comparison::TooLong) => {
                uncompared(
                    run,
                    &name,
                    &format!("{name} would not answer requests for more than {} s", UNANSWERED.as_secs()),
                );
            }
            Ok(Comparison::Differs { revision }) => return Err(differs(&name, revision)),
            Ok(Comparison::Later(why)) => self.later(run, &name, &why),
            Err(error) => self.later(run, &name, &error.to_string()),
        }
        Ok(run.seed.is_compared)
    }
}

/// Returns the voters to compare with, by name and endpoint. They are healthy, and the voter that was copied is not
/// among them unless it is the only one: its data is the same as the member's, right or wrong. Followers come before
/// the leader, because every write waits for the leader. A follower takes part in writes while it reads
/// (`etcdserver/raft.go`).
///
/// # Errors
///
/// Fails with the name of a healthy voter if there is too much data to read.
fn others(view: &View, source: Option<MemberId>, db_size: u64) -> Result<Vec<(String, String)>, String> {
    let leads = |m: &MemberView| view.leader == Some(m.member.id);
    let alone = view.voters().count() == 1;
    let tells = |m: &&MemberView| m.healthy() && m.endpoint.is_some() && (alone || source != Some(m.member.id));
    let mut well: Vec<_> = view.voters().filter(tells).collect();
    well.sort_by_key(|m| leads(m));
    match well.first() {
        Some(first) if db_size > LARGEST => Err(first.member.label()),
        _ => Ok(well.into_iter().filter_map(|m| Some((m.member.label(), m.endpoint.clone()?))).collect()),
    }
}

/// Continues without a comparison, and reports that.
fn uncompared(run: &mut Run, name: &str, why: &str) {
    run.seed.is_compared = true;
    let text = format!(
        "the member's data was not compared with that of {name}: {why}; etcd compares it when the member is next started, unless its \
         InitialCorruptCheck is off"
    );
    warn(run, "not-compared", &text);
}

fn differs(name: &str, revision: i64) -> Failure {
    Failure::new(Outcome::RolledBack, format!("the member's data differs from that of {name} at revision {revision}"))
        .hint(format!(
            "compare all members: `etcdctl endpoint hashkv --cluster --rev={revision} --command-timeout=60s`, before that revision is compacted; \
             writes wait while the leader reads its data"
        ))
        .hint(
            format!("if the members differ, one is corrupt: stop the etcd of the one that differs from the majority, and then {} it. With \
             only two members, remove neither until you know which one is right", runner!("replace")),
        )
        .hint("if the members agree, check this node's disk and memory")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pipeline::seed::choice::tests::{view, voter};

    #[test]
    fn whoever_was_not_copied_from_is_compared_with_and_a_follower_before_the_leader() {
        let asked = |voters: u64, source: u64, db_size: u64| -> Result<Vec<_>, String> {
            let seen = view((1..=voters).map(|id| voter(id, "3.7.3")).collect());
            Ok(others(&seen, Some(MemberId(source)), db_size)?.into_iter().map(|(name, _)| name).collect())
        };
        let some = |names: &[&str]| Ok(names.iter().map(|name| (*name).to_owned()).collect());
        assert_eq!(asked(3, 2, 512 << 20), some(&["n3", "n1"]));
        assert_eq!(asked(3, 2, 513 << 20), Err("n3".to_owned()));
        assert_eq!(asked(2, 2, 512 << 20), some(&["n1"]));
        assert_eq!(asked(2, 2, 513 << 20), Err("n1".to_owned()));
        assert_eq!(asked(1, 1, 512 << 20), some(&["n1"]));
        assert_eq!(asked(1, 1, 513 << 20), Err("n1".to_owned()));
        assert_eq!(asked(0, 1, 1), some(&[]));
    }
}
