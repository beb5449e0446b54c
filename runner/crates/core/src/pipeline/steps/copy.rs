//! The step copy: copies another member's database to this node, before the cluster is changed.
//!
//! This is the part of a join that takes long and may fail. If it fails, the cluster has not been touched.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use super::check;
use crate::cluster::{Cluster, MemberList};
use crate::event::{CopyProgress, Event, EventKind, EventSink};
use crate::human;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::backoff::observed;
use crate::pipeline::findings::warn;
use crate::pipeline::journal::Record;
use crate::pipeline::run::Run;
use crate::pipeline::seed::choice::{describe_missing_copy, is_initial_check_harmful, possible};
use crate::pipeline::seed::reach::{find_kept_entries, suggest_kept_entries, while_loading};
use crate::pipeline::seed::removal;
use crate::pipeline::step::{Action, Reversible, UndoError};
use crate::pipeline::{Copied, CopyError, DataDir, Failure, Identity, Seeder, Source};
use crate::runner;
use crate::terms::{Outcome, Seed, Step};

/// Makes the copy; the undo removes it.
pub(in crate::pipeline) struct Copy;

/// The shortest time between two reports of progress.
const TELL_EVERY: Duration = Duration::from_millis(100);
/// How often a copy is tried: with another member if there is one, and again if the members have changed meanwhile.
const TRIES: usize = 3;
/// How often to check during a copy whether it will still be useful.
const COUNT_EVERY: Duration = Duration::from_secs(1);
/// The number of entries that is enough to estimate how fast the cluster writes.
const TELLING: u64 = 250;
/// The rest of a copy may take this part less time than its rate so far says. To go on in vain costs the join some
/// seconds; to give up too early stalls the cluster's clients.
const UNCERTAINTY_DIVISOR: u64 = 3;
/// The pause between two tries: about as long as the fastest election takes.
const PAUSE: Duration = Duration::from_secs(1);
/// If a copy or a backup took longer than this, the cluster may have changed, and everything is checked again.
pub(super) const LONG: Duration = Duration::from_secs(5);

#[async_trait]
impl Action for Copy {
    fn name(&self) -> Step {
        Step::Copy
    }

    /// Whether a copy is to be made. That is only possible before the member is added: a member cannot start with a
    /// copy that was made after its add.
    fn is_wanted(&self, run: &Run) -> bool {
        let state = run.journal.state();
        let wanted = match run.plan.seed {
            Seed::Always => true,
            Seed::Auto => run.seed.is_chosen == Some(true),
            Seed::Never => false,
        };
        wanted && state.before.is_none() && !state.seed_failed
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let began = Instant::now();
        let view = observed(run, Step::Copy).await?;
        match run.adoption(&view.list()).await? {
            Adoption::Fresh => {}
            Adoption::Blocked(blocker) => {
                return Err(Failure::new(Outcome::CheckRefused, blocker.message).hint(blocker.remedy));
            }
            // The copy would contain the member's own add.
            Adoption::Adopt(_) | Adoption::Resume(_) | Adoption::Voter(_) => {
                return Ok("no copy is made: the member is already in the member list".to_owned());
            }
        }
        let summary = match made(run).await {
            Ok((copied, from)) => format!("{} from {from}", human::bytes(copied.bytes)),
            Err(failure) if run.plan.seed == Seed::Auto && failure.outcome != Outcome::Interrupted => {
                given_up(run, &failure).await
            }
            Err(failure) => return Err(failure),
        };
        // Without a copy, the leader's database still needs room, which this disk may not have.
        if began.elapsed() > LONG || run.seed.is_chosen == Some(false) {
            check::again(run).await?;
        }
        Ok(summary)
    }
}

#[async_trait]
impl Reversible for Copy {
    fn has_begun(&self, run: &Run) -> bool {
        run.journal.state().copy_intended.is_some()
    }

    async fn undo(&self, run: &mut Run) -> Result<Option<String>, UndoError> {
        let Some(before) = run.journal.state().copy_intended.clone() else { return Ok(None) };
        let Some(seeder) = run.services.seeder.clone() else { return Ok(None) };
        let discarded = seeder.discard(before == DataDir::Absent).await;
        let there = discarded.map_err(|problem| UndoError {
            error: format!("the copy could not be removed, and it holds every secret of the cluster: {}", problem.message),
            remedy: format!(
                "{}run {} again",
                problem.hints.iter().map(|hint| format!("{hint}; then ")).collect::<String>(),
                runner!("rollback")
            ),
        })?;
        run.seed.copy = None;
        Ok(Some(if there { "the copy is removed" } else { "no copy was left" }.to_owned()))
    }
}

/// Continues without a copy, if the plan does not require one.
async fn given_up(run: &mut Run, failure: &Failure) -> String {
    run.seed.is_chosen = Some(false);
    warn(run, "copy-given-up", &describe_missing_copy(failure));
    removal::remove(run).await;
    "none".to_owned()
}

/// Returns how many entries were written since the copy, or 0 if the leader cannot be asked.
async fn age(run: &mut Run, copied: &Copied) -> u64 {
    let Ok(endpoint) = run.leader().await else { return 0 };
    let Ok(leader) = run.services.cluster.status(&endpoint).await else { return 0 };
    leader.raft_index.saturating_sub(copied.index)
}

/// Turns the copy into this member's initial data, if there is one that was made before the member was added. Otherwise
/// removes what may be left of a copy, and the member gets all data from the leader. Only the process that made a copy
/// uses it, and so only once: the initial data of a member that may have started is never replaced.
pub(super) async fn used(run: &mut Run, whose: Identity) -> Result<(), Failure> {
    let Some(seeder) = run.services.seeder.clone() else { return Ok(()) };
    let copied = run.seed.copy.take();
    let is_inherited = copied.is_none();
    let added = run.journal.state().added == Some(whose.member_id);
    let from_before = |copied: &Copied| copied.members.iter().all(|member| member.id != whose.member_id);
    let mut behind = 0;
    let mut kept = 0;
    if let Some((copied, began)) = copied.filter(|(copied, _)| added && from_before(copied)) {
        let written = age(run, &copied).await;
        kept = find_kept_entries(run).await;
        behind = written + while_loading(copied.bytes, written, began.elapsed());
        // The run may have waited for the lock since. If the plan leaves the choice to runner, a copy that would save
        // nothing is not used.
        if behind <= kept || run.plan.seed != Seed::Auto {
            return begins(run, &seeder, &copied, whose, written).await;
        }
    }
    if run.journal.state().seeded.is_some() {
        // An earlier process of this run wrote that, and may have been killed before the copy was complete.
        let (cluster_id, member_id) = (whose.cluster_id, whose.member_id);
        if run.services.launcher.data_dir().await.map_err(Failure::launch)? != (DataDir::Member { cluster_id, member_id }) {
            run.record(Record::Unseeded)?;
        }
    }
    let text = match seeder.discard(false).await {
        Ok(false) => return Ok(()),
        Ok(true) if behind > 0 => {
            format!(
                "the copy is too old and was removed: after loading it, the member would be about {behind} entries behind, and a leader \
                 keeps about {kept}; the leader sends the member all data instead"
            )
        }
        Ok(true) if is_inherited => {
            // A copy that waited for etcd's start is still here, so the data that the member has is not from it.
            if run.journal.state().seeded.is_some() {
                run.record(Record::Unseeded)?;
            }
            "the copy is not used and was removed: runner ended before the member had started with it; the leader sends the member all data instead".to_owned()
        }
        Ok(true) => {
            "the copy is not used and was removed: it was not made for this member; the leader sends the member all data instead".to_owned()
        }
        Err(problem) => {
            format!("an unused copy could not be removed, and it holds every secret of the cluster: {}", problem.message)
        }
    };
    warn(run, "copy-unused", &text);
    Ok(())
}

/// Turns the copy into this member's data. `written` is the number of entries that were written since the copy was
/// made.
async fn begins(
    run: &mut Run,
    seeder: &Arc<dyn Seeder>,
    copied: &Copied,
    whose: Identity,
    written: u64,
) -> Result<(), Failure> {
    let kept = find_kept_entries(run).await;
    if written > kept / 2 {
        let text = format!(
            "{written} entries were written since the copy was made, and a leader keeps about {kept} for members that are behind: it may \
             send its whole database anyway"
        );
        warn(run, "copy-old", &text);
    }
    run.record(Record::Seeded { index: copied.index, source: copied.source })?;
    let is_harmful = is_initial_check_harmful(run.services.launcher.etcd_compares(), copied.bytes);
    let skips_check = is_harmful && seeder.can_skip_initial_check().await;
    let finished = if skips_check { seeder.finish_at_start(&whose) } else { seeder.finish(&whose) };
    run.unless_interrupted(finished).await?.map_err(|problem| {
        run.seed.failure = Some(format!("the member cannot begin with its copy: {}", problem.message));
        problem.into_failure(Outcome::RolledBack)
    })
}

/// Makes a copy, and returns it with the name of the member that it was made from. Tries one member after the other
/// until a copy has the same members, with the same roles, as the member list before or after it. If a copy has not,
/// the cluster's members disagree about themselves (etcd#19557, #20793, #20967). Later changes are in the log that
/// follows the copy, like the member's own add.
async fn made(run: &mut Run) -> Result<(Copied, String), Failure> {
    let Some(seeder) = run.services.seeder.clone() else {
        return Err(crate::pipeline::seed::choice::no_seeder());
    };
    if run.journal.state().copy_intended.is_none() {
        let data_dir = run.services.launcher.data_dir().await.map_err(Failure::launch)?;
        run.record(Record::CopyIntended { data_dir })?;
    }
    run.seed.copy = None;
    let kept = find_kept_entries(run).await;
    let mut tried = 0;
    loop {
        let view = observed(run, Step::Copy).await?;
        let source = possible(run, &view, tried)?;
        tried += 1;
        let began = Instant::now();
        make_room(run, &*seeder, &source).await?;
        let moved = match run.unless_interrupted(copy(run, &*seeder, &source, kept)).await? {
            Ok(copied) => {
                let after = observed(run, Step::Copy).await?.list();
                match disagreement(&copied, &view.list()).and_then(|_| disagreement(&copied, &after)) {
                    None => {
                        run.seed.copy = Some((copied.clone(), began));
                        return Ok((copied, source.name));
                    }
                    Some(moved) => CopyError { again: true, problem: crate::Problem::new(moved) },
                }
            }
            Err(error) => error,
        };
        if !moved.again || tried == TRIES {
            return Err(moved
                .problem
                .hint("a join without a copy may still work: --seed never")
                .into_failure(Outcome::RolledBack));
        }
        let reason = format!("copying again: {}", moved.problem.message);
        run.emit(EventKind::Waiting { step: Step::Copy, reason, left: None });
        run.pause(PAUSE).await?;
    }
}

async fn make_room(run: &Run, seeder: &dyn Seeder, source: &Source) -> Result<(), Failure> {
    // The disk space of an earlier copy may be needed.
    let removed = run.unless_interrupted(seeder.discard(false)).await?;
    removed.map_err(|problem| problem.into_failure(Outcome::RolledBack))?;
    let ready = run.unless_interrupted(seeder.preflight(source.db_size)).await?;
    ready.map_err(|problem| problem.into_failure(Outcome::CheckRefused))
}

async fn copy(run: &Run, seeder: &dyn Seeder, source: &Source, kept: u64) -> Result<Copied, CopyError> {
    let teller = Teller {
        sink: Arc::clone(&run.services.sink),
        from: source.name.clone(),
        began: Instant::now(),
        progress: Mutex::default(),
    };
    let tell = |bytes, total| teller.tell(bytes, total);
    let copying = seeder.copy(source, &tell);
    if run.plan.seed != Seed::Auto {
        return copying.await;
    }
    tokio::select! {
        biased;
        copied = copying => copied,
        why = overtaken(&*run.services.cluster, source, &teller, kept) => {
            Err(CopyError { again: false, problem: crate::Problem::new(why) })
        }
    }
}

/// Watches the cluster's writes during a copy. Returns, with the reason, as soon as it is clear that more entries will
/// be written until the member has loaded the copy than a leader keeps.
async fn overtaken(cluster: &dyn Cluster, source: &Source, teller: &Teller, kept: u64) -> String {
    let mut first = None;
    let mut under_way = None;
    loop {
        // If the source does not answer, the copy itself deals with that.
        if let Ok(status) = cluster.status(&source.endpoint).await {
            let written = status.raft_index.saturating_sub(*first.get_or_insert(status.raft_index));
            let Progress { bytes, total, .. } = *teller.progress();
            // The time until the first bytes says nothing about the rate.
            let (written_before, bytes_before) =
                if bytes == 0 { (0, 0) } else { *under_way.get_or_insert((written, bytes)) };
            let still_written = u128::from(written.saturating_sub(written_before)) * u128::from(total.saturating_sub(bytes));
            let still_written = still_written.checked_div(u128::from(bytes.saturating_sub(bytes_before))).unwrap_or(0);
            let still_written = u64::try_from(still_written).unwrap_or(u64::MAX);
            let loading = while_loading(total, written, teller.began.elapsed());
            let behind = written.saturating_add(still_written).saturating_add(loading);
            if written > TELLING && behind - still_written / UNCERTAINTY_DIVISOR > kept {
                let came = human::bytes_of(bytes, total);
                return format!(
                    "{written} entries were written while {came} came from {}: after loading the copy, the member would be about {behind} \
                     entries behind, and a leader keeps {kept}; {}",
                    source.name,
                    suggest_kept_entries(behind)
                );
            }
        }
        tokio::time::sleep(COUNT_EVERY).await;
    }
}

/// Reports the progress of a copy.
struct Teller {
    sink: Arc<dyn EventSink>,
    from: String,
    began: Instant,
    progress: Mutex<Progress>,
}

/// The progress of a copy, and when it was last reported.
#[derive(Default)]
struct Progress {
    bytes: u64,
    total: u64,
    told: Option<Instant>,
}

impl Teller {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock()
    }

    fn tell(&self, bytes: u64, bytes_total: u64) {
        let now = Instant::now();
        let mut progress = self.progress();
        (progress.bytes, progress.total) = (bytes, bytes_total);
        if bytes < bytes_total && progress.told.is_some_and(|at| now - at < TELL_EVERY) {
            return;
        }
        progress.told = Some(now);
        let seconds = (now - self.began).as_secs_f64();
        let rate = if seconds > 0.0 { bytes as f64 / seconds } else { 0.0 };
        // Not known if nothing has arrived yet, or if the time is too long for a duration.
        let eta = Duration::try_from_secs_f64(bytes_total.saturating_sub(bytes) as f64 / rate).ok();
        self.sink.emit(Event::now(EventKind::CopyProgress(CopyProgress {
            from: self.from.clone(),
            bytes,
            bytes_total,
            rate,
            eta,
        })));
    }
}

/// Returns how the members in the copy and their roles differ from those in the list, or `None` if they do not.
fn disagreement(copied: &Copied, list: &MemberList) -> Option<String> {
    for member in &list.members {
        match copied.members.iter().find(|copied| copied.id == member.id) {
            Some(copied) if copied.learner == member.learner => {}
            Some(_) => {
                return Some(format!(
                    "{} ({}) has a different role in the copy than in the member list",
                    member.label(),
                    member.id
                ));
            }
            None => return Some(format!("{} ({}) is in the member list but not in the copy", member.label(), member.id)),
        }
    }
    let gone = copied.members.iter().find(|copied| list.get(copied.id).is_none())?;
    Some(format!("{} ({}) is in the copy but not in the member list", gone.label(), gone.id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Member, MemberId};

    fn member(id: u64, learner: bool) -> Member {
        let urls = vec![format!("http://{id}:1")];
        Member { id: MemberId(id), name: format!("n{id}"), peer_urls: urls.clone(), client_urls: urls, learner }
    }

    #[test]
    fn a_copy_is_of_the_members_that_there_are() {
        let copied =
            Copied { source: MemberId(1), index: 9, term: 2, members: vec![member(1, false), member(2, true)], bytes: 1 };
        let told = |members: Vec<Member>| disagreement(&copied, &MemberList { cluster_id: 1, members });
        assert_eq!(told(vec![member(2, true), member(1, false)]), None);
        assert!(told(vec![member(1, false), member(2, false)]).unwrap().contains("role"));
        assert!(told(vec![member(1, false)]).unwrap().contains("in the copy but not in the member list"));
        assert!(
            told(vec![member(1, false), member(2, true), member(3, true)])
                .unwrap()
                .contains("in the member list but not in the copy")
        );
    }
}
