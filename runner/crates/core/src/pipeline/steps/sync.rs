//! The step sync: waits until the learner has caught up, the built-in gate is open, and every promotion plugin
//! approves.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::add_learner::removed_by_other;
use super::approval::Approval;
use super::look::{Seen, look};
use super::patience::{PUBLISHES_AGAIN, Patience, etcds_wait};
use super::time_left::TimeLeft;
use crate::cluster::remedy::Remedy;
use crate::cluster::{Member, MemberId, MemberMetrics};
use crate::code::Code;
use crate::event::{EventKind, Progress};
use crate::message::{Message, Only};
use crate::pipeline::backoff::Backoff;
use crate::pipeline::describe::read_metrics;
use crate::pipeline::findings::warn;
use crate::pipeline::gate::{GateDecision, Window};
use crate::pipeline::learner_link::LinkWatch;
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::quiet::{Quiet, Waits};
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::ports::{Launcher, Running};
use crate::terms::{Outcome, SilentLearner, Step};
use crate::{Failure, message};

/// Waits until the learner is ready for this role. There is nothing to undo.
pub(in crate::pipeline) struct Sync(pub(in crate::pipeline) JoinRole);

/// The shortest time between two reports of progress.
const TELL_EVERY: Duration = Duration::from_millis(100);
/// The time between two samples while the learner is far behind.
const FAR_INTERVAL: Duration = Duration::from_millis(500);
/// A learner that is far behind and needs longer than this is looked at less often.
const LONG: Duration = Duration::from_secs(2);
/// How long the leader may not answer until nobody knows whether the learner was steady meanwhile. In hours, it may once be
/// late.
const UNKNOWN: Duration = Duration::from_secs(5);
/// How long a learner that has caught up may be silent before that is reported, and the time between two such reports.
const SILENCE: Duration = Duration::from_secs(1);
/// How long a learner may wait for its name to be applied after it has applied all entries up to the name's: longer than it
/// takes to pass on the news inside the process. This holds for the first proposal of the name since the first start. A later one
/// may still be on its way.
const OVERLOOKED: Duration = Duration::from_millis(20);
/// How long a learner that has caught up may leave clients without an answer before it counts as silent, if its metrics do
/// not show what it waits for. Any other learner has served clients for about 100 ms by then
/// (`tests/e2e/tests/engine/silent_learner.rs`). An unnecessary restart costs as much time again.
const GRACE: Duration = Duration::from_millis(250);
/// How fast a restarted member reads its data, in bytes per second. With 353 MB in values of 1 KiB on two busy cores, it
/// took 3 to 4 s until it served: etcd then compares the data with the other members', too.
const RELOADED: f64 = 100e6;
/// The size of a database that takes about half a second to load, in bytes.
const LONG_TO_LOAD: u64 = 100_000_000;
/// The largest database that the voters may have to read for a restart, in bytes. A voter answers no requests meanwhile: with
/// 1 KiB values on two cores, 363 MB took 0.3 s, 702 MB 1.7 s, and 1.4 GB 9 s or more.
const LARGEST: u64 = 512 << 20;

#[async_trait]
impl Action for Sync {
    fn name(&self) -> Step {
        Step::Sync
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let mut watch = Watch::new(run);
        loop {
            run.check_interrupt()?;
            let Some(id) = run.journal.state().member() else {
                return Err(Failure::new(Outcome::RolledBack, "the member is not in the list"));
            };
            let cancel = run.cancel.clone();
            let seen = cancel.run_until_cancelled(look(run, id)).await.ok_or_else(Failure::interrupted)?;
            let seen = match seen {
                Ok(seen) => seen,
                Err(error) => {
                    watch.unknown.get_or_insert_with(Instant::now);
                    watch.troubled.wait_out(run, "cannot follow the learner's progress", &error).await?;
                    continue;
                }
            };
            watch.troubled.renew();
            if watch.unknown.take().is_some_and(|since| since.elapsed() > UNKNOWN.min(run.plan.limits.gate.stability)) {
                run.member.window = Window::default();
            }
            watch.tell_lost_lock(run);
            if seen.candidate.as_ref().is_some_and(|c| !c.learner) && voter(run, id).await? {
                return Ok("the member is already a voter".to_owned());
            }
            watch.count_keys(run, &seen).await;
            watch.tell(run, &seen);
            let lag = seen.sample.lag();
            run.member.window.push(seen.sample, &run.plan.limits.gate);
            match run.member.window.judge(&run.plan.limits.gate) {
                // The plugins decide on promotions.
                GateDecision::Open if self.0 == JoinRole::Standby => return Ok(watch.summary(lag)),
                GateDecision::Open => {
                    let asked = Instant::now();
                    if ask(run, id, &mut watch).await? {
                        return Ok(watch.summary(lag));
                    }
                    // Samples are taken even while a plugin asks for more time, because it judges them.
                    run.pause(run.plan.limits.gate.interval).await?;
                    watch.patience.leave_out(asked);
                }
                GateDecision::Closed { reason } => {
                    // The gate may be that of a stored policy, which can be deleted.
                    if run.policy().has_added_rules {
                        super::policy::follow(run, false).await;
                    }
                    watch.link.check(run, id, seen.waits_for_data(run.plan.limits.gate.max_lag)).await?;
                    watch.check_stall(run, &seen, &reason).await?;
                    watch.write_for(run, &seen, id).await;
                    watch.wake(run, &seen, id).await?;
                    watch.tell_silence(run, &seen);
                    let comes = seen.metrics.snapshot_in_flight == Some(true);
                    let long = watch.patience.waited() > LONG || (comes && watch.left.is_some_and(|left| left > LONG));
                    let far = long && lag > run.plan.limits.gate.max_lag.saturating_mul(20);
                    let near = run.member.window.next_sample(&run.plan.limits.gate);
                    let near = if watch.closed.is_some() { near.min(OVERLOOKED) } else { near };
                    pause_until_answer(run, if far { FAR_INTERVAL } else { near }).await?;
                }
            }
        }
    }
}

/// Pauses for this time, or until a starting learner gives its first answer: the gate's window begins with that answer.
async fn pause_until_answer(run: &mut Run, duration: Duration) -> Result<(), Failure> {
    let paused = tokio::time::timeout(duration, run.member.own_status.wait_for_answer());
    run.cancel.run_until_cancelled(paused).await.map(drop).ok_or_else(Failure::interrupted)
}

/// Whether the member is a voter according to the member list. Fails if it is no longer in the list.
async fn voter(run: &mut Run, id: MemberId) -> Result<bool, Failure> {
    match run.member_list().await {
        Ok(list) => list.get(id).map(|m| m.voter()).ok_or_else(|| removed_by_other(id)),
        Err(_) => Ok(false),
    }
}

/// Asks every promotion plugin if that is due, with a new observation of the whole cluster. Returns whether all approve.
async fn ask(run: &mut Run, id: MemberId, watch: &mut Watch) -> Result<bool, Failure> {
    if !watch.approval.is_due(run)? {
        if let Some(view) = run.view.clone() {
            read_metrics(run, &view).await;
        }
        return Ok(false);
    }
    let view = match run.observe().await {
        Ok(view) => view,
        Err(error) => {
            watch.unseen.wait_out(run, "cannot read the cluster", &error).await?;
            return Ok(false);
        }
    };
    watch.unseen.renew();
    watch.approval.ask(run, &view, id).await
}

/// The state that is kept between two samples.
struct Watch {
    patience: Patience,
    link: LinkWatch,
    /// The wait while the leader's status cannot be read.
    troubled: Backoff,
    /// Since when the leader has not answered.
    unknown: Option<Instant>,
    /// The wait while the observation for the plugins cannot be made.
    unseen: Backoff,
    approval: Approval,
    told: Option<Instant>,
    time_left: TimeLeft,
    /// Whether the leader was asked for the number of its keys.
    counted: bool,
    /// The last estimate of the time left.
    left: Option<Duration>,
    /// When it was last reported, or first seen, that the learner has all data but does not answer.
    silent: Option<Instant>,
    /// Since when the learner has had all data and has not served clients.
    closed: Option<Instant>,
    /// The leader's last entry when the sync began. The member's name was in the member list then, so it is not beyond that.
    named: Option<u64>,
    quiet: Quiet,
    /// Whether a restart was tried, which is done only once.
    woken: bool,
    /// Whether the learner was restarted.
    restarted: bool,
    /// Whether the loss of the lock was reported.
    lock_lost: bool,
}

impl Watch {
    fn new(run: &Run) -> Self {
        Self {
            patience: Patience::new(run.workflow.is_promotion()),
            link: LinkWatch::default(),
            troubled: Backoff::new(Step::Sync, run.plan.limits.timeouts.stall),
            unknown: None,
            unseen: Backoff::new(Step::Sync, run.plan.limits.timeouts.stall),
            approval: Approval::default(),
            told: None,
            time_left: TimeLeft::default(),
            counted: false,
            left: None,
            silent: None,
            closed: None,
            named: None,
            quiet: Quiet::default(),
            woken: false,
            restarted: false,
            lock_lost: false,
        }
    }

    /// Reports why the run is waiting although the learner has all data. Otherwise runner would seem to hang.
    fn tell_silence(&mut self, run: &mut Run, seen: &Seen) {
        let now = Instant::now();
        if seen.sample.reachable || seen.sample.lag() > run.plan.limits.gate.max_lag {
            self.silent = None;
        } else if now - *self.silent.get_or_insert(now) >= SILENCE {
            self.silent = Some(now);
            let reason = "the member has the data but does not serve clients yet; etcd takes up to 7 s for that".to_owned();
            run.emit(EventKind::Waiting { step: Step::Sync, reason: reason.into(), left: None });
        }
    }

    /// Reports once that the lock's lease has ended. Another run may hold the lock now, and this run queues again
    /// before the promotion.
    fn tell_lost_lock(&mut self, run: &mut Run) {
        if !self.lock_lost && run.services.lock.lost() {
            self.lock_lost = true;
            warn(
                run,
                Code::LockLost,
                "the join lock was lost: its lease has ended; runner queues for it again before the promotion",
            );
        }
    }

    /// Lets a learner go on that would otherwise wait until somebody writes.
    async fn write_for(&mut self, run: &mut Run, seen: &Seen, id: MemberId) {
        let waits = match &seen.candidate {
            Some(own) => Waits::by_status(Ok(own), seen.sample.leader_index, run.plan.limits.gate.max_lag),
            None if seen.silent => Waits::by_metrics(&seen.metrics, seen.sample.leader_index),
            None => Waits::No,
        };
        let cancel = run.cancel.clone();
        let writes = async {
            if self.quiet.is_due(waits, seen.sample.leader_index)
                && let Ok(leader) = run.leader().await
            {
                self.quiet.write_for(id, waits, &*run.services.cluster, &leader).await;
            }
        };
        cancel.run_until_cancelled(writes).await;
    }

    /// Restarts a learner that has all data but does not serve clients, so that it need not wait for the end of etcd's
    /// request timeout. A large database is loaded no sooner than that, so its member is left alone. This is tried only
    /// once. A failed restart ends the run, because its stop may still take effect when the member has a vote.
    async fn wake(&mut self, run: &mut Run, seen: &Seen, id: MemberId) -> Result<(), Failure> {
        let Some(launcher) = run.launcher.clone() else { return Ok(()) };
        let named = *self.named.get_or_insert(seen.sample.leader_index);
        let caught_up = seen.metrics.applied_index.is_some_and(|applied| applied >= named)
            && seen.metrics.snapshot_in_flight != Some(true)
            && seen.sample.lag() <= run.plan.limits.gate.max_lag;
        let possible = !self.woken
            && run.plan.limits.silent_learner == SilentLearner::Restart
            && !run.journal.state().was_running
            // A restarted member has its data compared with every voter's.
            && seen.leader.db_size <= LARGEST;
        // If it has seen that its name was applied, it is only slow.
        let only_slow = seen.metrics.proposals_pending == Some(0);
        let silent = seen.silent && caught_up && possible && !only_slow;
        let age = if silent { age(run, &*launcher).await } else { None };
        let Some(age) = age.filter(|age| pays_off(&*launcher, seen, *age)) else {
            self.closed = None;
            return Ok(());
        };
        let (now, election) = (Instant::now(), launcher.election_timeout());
        let first = run.member.is_first_start && age < PUBLISHES_AGAIN;
        let overlooked = first && seen.metrics.proposals_pending.is_some();
        let grace = if overlooked { OVERLOOKED } else { GRACE.max(election / 4) };
        if now - *self.closed.get_or_insert(now) < grace {
            return Ok(());
        }
        // The list must come from the quorum: a learner that has become a voter meanwhile must not be restarted,
        // because its vote would be missing.
        let Ok(list) = run.member_list().await else { return Ok(()) };
        if !list.get(id).is_some_and(|member| member.learner && member.started()) {
            return Ok(());
        }
        self.woken = true;
        let spec = run.member_spec(&list, id);
        self.restarted = launcher.restart(&spec).await.map_err(|error| {
            Failure::launch(error)
                .hint("runner could not restart the learner; to join without that restart, add --silent-learner wait")
        })?;
        if self.restarted {
            self.silent = None;
            self.patience.renew();
            let reason =
                "the member has the data but does not serve clients; restarted, because etcd would wait for up to 7 s";
            run.emit(EventKind::Waiting { step: Step::Sync, reason: reason.into(), left: None });
        }
        Ok(())
    }

    fn summary(&self, lag: u64) -> String {
        let restarted = if self.restarted { ", restarted once to cut etcd's wait" } else { "" };
        let entries = if lag == 1 { "entry" } else { "entries" };
        format!("{lag} {entries} behind{restarted}")
    }

    /// Asks the leader once how many keys it has, if they take the learner a while.
    async fn count_keys(&mut self, run: &mut Run, seen: &Seen) {
        // Not before the learner's etcd runs: it would be noticed later.
        let begun = seen.metrics.has_leader.is_some() && seen.sample.lag() > run.plan.limits.gate.max_lag;
        if self.counted || !begun || seen.leader.db_size < LONG_TO_LOAD {
            return;
        }
        self.counted = true;
        let cancel = run.cancel.clone();
        let asks = async {
            let leader = run.leader().await?;
            run.services.cluster.metrics(&leader).await
        };
        if let Some(Ok(MemberMetrics { keys: Some(keys), .. })) = cancel.run_until_cancelled(asks).await {
            self.time_left.set_keys(keys);
        }
    }

    fn tell(&mut self, run: &mut Run, seen: &Seen) {
        let now = Instant::now();
        let bytes = seen.count_arrived_bytes();
        if self.told.is_some_and(|at| now - at < TELL_EVERY) {
            return;
        }
        self.told = Some(now);
        let (applied, lag) = (seen.sample.applied_index, seen.sample.lag());
        let keys = seen.metrics.keys.unwrap_or(0);
        let (rate, left) = self.time_left.estimate(bytes, seen.leader.db_size, applied, lag, keys);
        self.left = left;
        run.emit(EventKind::SyncProgress(Progress {
            leader_index: seen.sample.leader_index,
            applied_index: applied,
            lag,
            bytes,
            bytes_total: seen.leader.db_size,
            rate,
            snapshot: seen.metrics.snapshot_in_flight.unwrap_or(false),
            eta: left.filter(|_| lag > run.plan.limits.gate.max_lag),
        }));
    }

    /// Fails if the learner has died, has made no progress for too long, or has used up the time for a database of this
    /// size.
    async fn check_stall(&mut self, run: &mut Run, seen: &Seen, reason: &str) -> Result<(), Failure> {
        if seen.candidate.is_none()
            && let Running::No { log } = run.read_running().await
        {
            return Err(Failure::stopped(&log));
        }
        let election = run.election_timeout();
        let Some(over) = self.patience.over(seen, &run.plan, election) else { return self.still_there(run).await };
        let mut failure = Failure::new(Outcome::TimedOut, format!("the learner does not catch up: {over}; {reason}"))
            .hint("look at the member's log, the network between it and the leader, and its disk");
        if let Some(launcher) = &run.launcher {
            failure.hints.extend(launcher.where_to_look().await);
        }
        let state = run.journal.state();
        let is_started_learner = |member: &Member| member.learner && member.started();
        let had_started = |id| state.before.as_ref().is_some_and(|(list, _)| list.get(id).is_some_and(is_started_learner));
        if let Some(id) = state.adopted.filter(|id| had_started(*id)) {
            failure = failure.hint(anew(id));
        }
        Err(failure)
    }

    /// Fails if the member is no longer in the list. The list is only read if there was no progress for two seconds.
    async fn still_there(&mut self, run: &mut Run) -> Result<(), Failure> {
        if self.patience.idle() < Duration::from_secs(2) {
            return Ok(());
        }
        match (run.journal.state().member(), run.member_list().await) {
            (Some(id), Ok(list)) if list.get(id).is_none() => Err(removed_by_other(id)),
            _ => Ok(()),
        }
    }
}

/// Returns how long the member that this run has started has been running, or `None` if this run has not started it.
async fn age(run: &Run, launcher: &dyn Launcher) -> Option<Duration> {
    let handed_over = run.member.started_at?.elapsed();
    // The kubelet starts it later.
    Some(launcher.age().await.unwrap_or(handed_over))
}

/// Whether a restart of a member of this age saves at least half of the time that etcd would still wait. The other members
/// read their data for it.
fn pays_off(launcher: &dyn Launcher, seen: &Seen, age: Duration) -> bool {
    let wait = etcds_wait(launcher.election_timeout()).as_secs_f64();
    let left = wait - age.as_secs_f64() % wait;
    let restart = (GRACE + launcher.restart_takes()).as_secs_f64() + seen.leader.db_size as f64 / RELOADED;
    left / 2.0 > restart
}

/// Returns the advice for a member that another operator or tool has started again without its log. The leader
/// continues from where that log ended, so etcd stops at every start (`tocommit(N) is out of range`), and is started
/// again each time.
fn anew(id: MemberId) -> Message {
    let remedy = Remedy::remove(id, Only::Learner);
    message!(
        "the member had started before this run: if its log says `tocommit(…) is out of range`, it has since lost its data, for example by \
         `kubeadm reset`, and never catches up; then, {}, stop its etcd on this node, move its data directory aside, wait for 5 s \
         and run the join again, which adds a new member",
        remedy
    )
}
