//! The state of one cluster's watcher, and the step that advances it.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use runner_core::cluster::{Member, MemberView};
use runner_core::pipeline::{Absent, Interrupt, RunLimits, RunPlan};
use runner_core::terms::{Outcome, RunKind};
use runner_core::workflow::{Initiator, Promotion, Removal, RemovalCondition};
use runner_core::{Failure, clock, human, message};
use tokio::sync::watch::Sender;
use tokio::time::{Instant, sleep, sleep_until};

use crate::observers::{self, Observer, Sighting, old_members};
use crate::obstacle::Obstacle;
use crate::policy::PolicyKeeper;
use crate::{ClusterAccess, CurrentPolicy, Look, PlannedRun, Task, WatchEvent, WatchHost, WatchSettings, Watcher};

/// How often the host connects anew. Connections outlive their certificates, and a new learner
/// needs a new connection.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// The same while the cluster cannot be read. It doubles up to its limit: each time loads the keys, and a list may have
/// hundreds of clusters that are away.
const MIN_UNREACHABLE_RECONNECT_INTERVAL: Duration = Duration::from_secs(2);
const MAX_UNREACHABLE_RECONNECT_INTERVAL: Duration = Duration::from_secs(30);

/// How often to ask for lost voters during a promotion.
const LOST_VOTER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long the watcher waits before it looks again for an old member that has kept it from a change.
const OLD_MEMBER_RETRY_DELAY: Duration = Duration::from_secs(10);

/// What the controller does next.
enum State {
    /// Read the cluster, and decide whether a member is to change.
    Look,
    /// Give this learner a vote, in the place of a lost voter if there is one.
    Promote { learner: Box<MemberView>, lost_voter: Option<Member>, approval_timeout: Duration },
    /// Remove this learner, which nobody has started.
    Evict(Member),
    /// Follow the policy until the next look is due.
    Wait(Instant),
}

struct Controller<'a, H: WatchHost> {
    host: &'a H,
    observer: &'a Observer<'a>,
    stop: &'a Interrupt,
    sighting: Sender<Sighting>,
    connection: ClusterAccess,
    connected_at: Instant,
    /// How long the connection is kept while the cluster cannot be read.
    unreachable_interval: Duration,
    policy: PolicyKeeper<'a, H>,
    /// The settings that the next three fields were made with.
    settings: WatchSettings,
    watcher: Watcher,
    unstarted: Option<Absent>,
    lost: Option<Absent>,
    /// Whether it was reported that the leader does not tell who is down.
    is_liveness_unknown: bool,
    /// Why the last promotion has not happened.
    last_obstacle: Option<Obstacle>,
}

/// Watches the cluster at these endpoints until the first signal of `stop`.
///
/// # Errors
///
/// Fails if a cluster with another id answers in the place of this one.
pub async fn watch<H: WatchHost>(
    host: &H,
    connection: ClusterAccess,
    endpoints: Vec<String>,
    policy: CurrentPolicy<H::Rules>,
    stop: &Interrupt,
) -> Result<(), Failure> {
    let sighting = Sender::new(Sighting::new(connection.clone(), endpoints.clone()));
    let observer = &Observer { sightings: sighting.subscribe(), report: &|event| host.report(event) };
    let mut policy = PolicyKeeper::new(host, observer, policy);
    Box::pin(policy.start(&*connection.cluster, &endpoints)).await;

    let observe = Box::pin(observers::observe(host, observer, policy.share()));
    let settings = policy.get().settings.clone();
    let mut controller = Controller {
        host,
        observer,
        stop,
        sighting,
        connection,
        connected_at: Instant::now(),
        unreachable_interval: MIN_UNREACHABLE_RECONNECT_INTERVAL,
        policy,
        watcher: Watcher::new(settings.wanted.clone(), endpoints).with_nodes(host.open_nodes()),
        settings,
        unstarted: None,
        lost: None,
        is_liveness_unknown: false,
        last_obstacle: None,
    };
    controller.apply_settings();
    let control = async {
        let mut state = State::Look;
        while !stop.undo.is_cancelled() {
            // The box lets a cluster take the memory of a run only while it has one.
            state = Box::pin(controller.step(state)).await?;
        }
        Ok(())
    };
    tokio::select! {
        biased;
        ended = control => ended,
        never = observe => match never {},
    }
}

impl<H: WatchHost> Controller<'_, H> {
    /// Does what the state says, and returns the next state. A signal ends a look or a wait at once. A run ends by itself.
    async fn step(&mut self, state: State) -> Result<State, Failure> {
        let stopped = &self.stop.undo;
        match state {
            State::Look => stopped.run_until_cancelled(self.look()).await.unwrap_or(Ok(State::Look)),
            State::Wait(until) => Ok(stopped.run_until_cancelled(self.wait(until)).await.unwrap_or(State::Look)),
            State::Promote { learner, lost_voter, approval_timeout } => {
                Ok(Box::pin(self.promote(&learner, lost_voter, approval_timeout)).await)
            }
            State::Evict(learner) => Ok(Box::pin(self.evict(learner)).await),
        }
    }

    async fn look(&mut self) -> Result<State, Failure> {
        if self.policy.take_change() {
            self.watcher.forget_failures();
        }
        if self.policy.get().settings != self.settings {
            self.settings = self.policy.get().settings.clone();
            self.apply_settings();
        }
        let ClusterAccess { cluster, lock, .. } = &self.connection;
        let look = self.watcher.observe(&**cluster, &**lock, &|text| self.observer.say(text)).await;
        let is_ready = !matches!(look, Look::Unreachable);
        self.host.report(WatchEvent::Ready(is_ready));
        self.maintain_connection(is_ready);
        self.share_sighting(&look);

        Ok(match look {
            Look::Ready { learner, think, in_place_of } => {
                State::Promote { learner, lost_voter: in_place_of, approval_timeout: think }
            }
            Look::Nothing => self.find_absent().await.map_or_else(|| self.pause(), State::Evict),
            Look::Unreachable => self.pause(),
            Look::OtherCluster(error) => {
                let failure = Failure::cluster("the cluster was replaced by another one", &error);
                return Err(failure.hint("after a restore by hand, stop the old members, and restart the watcher"));
            }
        })
    }

    async fn wait(&mut self, until: Instant) -> State {
        if until <= self.policy.next_poll {
            sleep_until(until).await;
            return State::Look;
        }
        if Box::pin(self.policy.poll()).await { State::Look } else { State::Wait(until) }
    }

    fn pause(&self) -> State {
        State::Wait(Instant::now() + self.watcher.pause())
    }

    /// Makes the settings apply. Every member that is down gets its whole time again.
    fn apply_settings(&mut self) {
        self.observer.say(self.settings.to_string());
        self.host.report(WatchEvent::WantedVoters(self.settings.wanted.voters));
        self.watcher.set_wanted(self.settings.wanted.clone());
        self.unstarted = self.settings.remove_unstarted.map(Absent::new);
        self.lost = self.settings.replace_lost.map(Absent::new);
    }

    /// Connects anew when that is due, and closes the connections that a quiet cluster does not need.
    fn maintain_connection(&mut self, is_ready: bool) {
        let interval = if is_ready { RECONNECT_INTERVAL } else { self.unreachable_interval };
        if self.connected_at.elapsed() >= interval {
            // If the certificates cannot be read, the present client stays.
            if let Ok(connection) = self.host.connect() {
                self.connection = connection;
            }
            self.connected_at = Instant::now();
            self.unreachable_interval = MAX_UNREACHABLE_RECONNECT_INTERVAL.min(2 * self.unreachable_interval);
        }
        if !is_ready {
            return;
        }
        self.unreachable_interval = MIN_UNREACHABLE_RECONNECT_INTERVAL;
        // A quiet cluster is rarely asked at its load balancer's address, and connections are most of a watcher's memory.
        if self.watcher.list().learners().next().is_none() {
            for url in &self.watcher.list_all_endpoints()[self.watcher.endpoints().len()..] {
                (self.connection.disconnect)(url);
            }
        }
    }

    fn share_sighting(&self, look: &Look) {
        let watcher = &self.watcher;
        let is_read = matches!(look, Look::Nothing | Look::Ready { .. });
        let find_obstacle = |voter: &Member| {
            (voter.id, watcher.find_obstacle(voter, look, self.lost.as_ref(), &self.settings, self.last_obstacle.as_ref()))
        };
        self.sighting.send_replace(Sighting {
            connection: self.connection.clone(),
            endpoints: watcher.list_all_endpoints(),
            voter_endpoints: if is_read { watcher.endpoints().to_vec() } else { Vec::new() },
            list: watcher.get_answering_list().clone(),
            seen_at: clock::today(),
            obstacles: watcher.list().voters().map(find_obstacle).collect(),
            setback: watcher.get_setback(),
        });
    }

    /// Looks for members that nobody runs, as far as the settings ask for that. Returns a learner that is to be removed.
    async fn find_absent(&mut self) -> Option<Member> {
        let cluster = &*self.connection.cluster;
        let watcher = &mut self.watcher;

        let mut learner = None;
        if let Some(unstarted) = &mut self.unstarted {
            learner = Box::pin(unstarted.find(cluster, watcher.endpoints(), watcher.list(), &watcher.unstarted())).await;
        }
        if let Some(lost) = &mut self.lost {
            Box::pin(watcher.find_lost(lost, cluster, &|text| self.observer.say(text))).await;
        }

        let trouble = self.unstarted.iter().chain(&self.lost).find_map(Absent::trouble);
        if let Some(error) = trouble
            && !self.is_liveness_unknown
        {
            self.observer
                .say(format!("cannot tell which members are down, and removes none until the leader tells: {error}"));
        }
        self.is_liveness_unknown = trouble.is_some();
        learner
    }

    async fn promote(&mut self, learner: &MemberView, lost_voter: Option<Member>, approval_timeout: Duration) -> State {
        if let Some(next) = self.postpone_change().await {
            return next;
        }
        let label = learner.member.label();
        let consent = Arc::new(self.watcher.consent(&learner.member, lost_voter.as_ref()));
        let initiator = Initiator::Watcher { max_voters: self.settings.wanted.voters };
        let mut limits = self.get_limits();
        limits.timeouts.approval = limits.timeouts.approval.min(approval_timeout);
        let plan = RunPlan::for_promotion(learner, self.list_endpoints(), limits);
        let run = self.prepare_run(plan, Task::Promote(Promotion::new(learner, lost_voter, initiator), consent));
        let interrupted = run.interrupt.undo.clone();
        let outcome = self.execute(run).await;

        // The lost voter may have come back meanwhile.
        self.watcher.doubt_lost();
        if outcome != Outcome::Joined && !interrupted.is_cancelled() {
            if self.host.get_name().is_some() {
                let endpoints = self.watcher.endpoints().join(",");
                self.observer
                    .say(format!("any command for this cluster needs its certificates and --endpoints {endpoints}"));
            }
            let delay = self.watcher.failed(learner.member.id);
            self.observer.say(format!("trying {label} again in {}", human::duration(delay)));
            self.last_obstacle = Some(Obstacle::PromotionFailed(label, outcome));
        }
        self.pause()
    }

    async fn evict(&mut self, learner: Member) -> State {
        if let Some(next) = self.postpone_change().await {
            return next;
        }
        // If the learner cannot be removed, it gets its whole time again.
        if let Some(unstarted) = &mut self.unstarted {
            unstarted.forgive(learner.id);
        }
        self.observer.say(format!("removing the learner {}, which nobody has started", learner.label()));
        let plan = RunPlan::for_removal(&learner, self.list_endpoints(), self.get_limits());
        let removal = Removal { member: learner, condition: RemovalCondition::StillAbsent };
        let run = self.prepare_run(plan, Task::Remove(removal));
        self.execute(run).await;
        self.pause()
    }

    /// Reads the policy again, and looks for old members. Returns the next state if the change must not start now.
    async fn postpone_change(&mut self) -> Option<State> {
        if self.policy.prepare_run().await {
            return Some(State::Look);
        }
        let before = self.last_obstacle.take();
        let Some(name) = old_members::find_one_running(&*self.connection.records, self.watcher.endpoints()).await else {
            self.last_obstacle = before.filter(|obstacle| matches!(obstacle, Obstacle::PromotionFailed(..)));
            return None;
        };
        let obstacle = Obstacle::OldMemberRuns(name);
        if before.as_ref() != Some(&obstacle) {
            self.observer.say(message!("the watcher changes nothing: {}", obstacle.describe()));
        }
        self.last_obstacle = Some(obstacle);
        self.watcher.doubt_lost();
        Some(State::Wait(Instant::now() + OLD_MEMBER_RETRY_DELAY))
    }

    fn get_limits(&self) -> RunLimits {
        self.host.get_limits(&self.policy.get().rules)
    }

    /// Returns today's endpoints. Over the years, all given ones may be replaced.
    fn list_endpoints(&self) -> Vec<String> {
        self.watcher.endpoints().to_vec()
    }

    fn prepare_run(&self, plan: RunPlan, task: Task) -> PlannedRun {
        let interrupt = Interrupt { undo: self.stop.undo.child_token(), leave: self.stop.leave.child_token() };
        PlannedRun { plan, task, interrupt }
    }

    /// Executes the run. Meanwhile follows the policy, the Nodes' consent and the lost voters.
    async fn execute(&mut self, run: PlannedRun) -> Outcome {
        self.host.report(WatchEvent::RunStarted);
        let (policy, policy_error) = (self.policy.get(), self.policy.get_error());
        let undo = run.interrupt.undo.clone();
        let (kind, consent, has_lost_voter) = match &run.task {
            Task::Promote(promotion, consent) => {
                (RunKind::Promote, Some(Arc::clone(consent)), promotion.lost_voter.is_some())
            }
            Task::Remove(_) => (RunKind::Remove, None, false),
        };
        let unless = if has_lost_voter { ", unless the lost voter has left already" } else { "" };
        let execute = async {
            match policy_error {
                Some(failure) => Err(failure),
                None => self.host.execute(&policy.rules, run).await,
            }
        };
        let follow_consent = async {
            if let Some(consent) = consent {
                let why = consent.withdrawn().await;
                undo.cancel();
                self.observer.say(message!("interrupting the promotion{unless}: {}", why));
            }
            pending().await
        };
        // A run also obeys the rules that it began with, and could wait for a deleted one for hours.
        let follow_policy = async {
            loop {
                self.policy.poll().await;
                let today = self.policy.get();
                if today.own != policy.own || today.settings != policy.settings {
                    undo.cancel();
                }
            }
        };
        // A voter that comes back meanwhile is no longer lost, also for the next try.
        let follow_voters = async {
            let Some(lost) = &mut self.lost else { return pending().await };
            let watcher = &self.watcher;
            loop {
                lost.find(&*self.connection.cluster, watcher.endpoints(), watcher.list(), &watcher.replaceable()).await;
                sleep(LOST_VOTER_POLL_INTERVAL).await;
            }
        };
        let ended = tokio::select! {
            biased;
            never = follow_consent => never,
            never = follow_policy => never,
            never = follow_voters => never,
            ended = execute => ended,
        };

        let outcome = ended.unwrap_or_else(|failure| {
            self.host.report(WatchEvent::Error(failure.problem));
            failure.outcome
        });
        self.host.report(WatchEvent::RunEnded(kind, outcome));
        outcome
    }
}
