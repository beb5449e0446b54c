//! One simulated world with a run in it: start the run, kill it, resume it, undo it, and judge what it leaves behind.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::policy::{SimulatedPolicy, Verdicts};
use crate::{Builder, By, Faults, Incident, Moment, MutationKind, Simulation};
use runner_core::cluster::{Cluster, Member, MemberId};
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::message::Message;
use runner_core::message::testing::WithoutFlags;
use runner_core::pipeline::{
    Conclusion, FromData, Interrupt, Journal, Operation, Pipeline, RunLimits, RunPlan, Services, Trial, start_from_data,
};
use runner_core::ports::{Backups, DataDir, Launcher as _, Platform};
use runner_core::terms::{Outcome, Severity};
use runner_core::workflow::{Initiator, Join, Promotion, Removal, RemovalCondition, Workflow};
use runner_core::{Failure, PluginFinding};

/// The etcd versions that are simulated.
pub const VERSIONS: [&str; 4] = ["3.4.23", "3.5.35", "3.6.16", "3.7.3"];

/// The joining machine's name.
pub const NODE: &str = "newcomer";

/// A simulated cluster, and the journal and events of a run on one machine.
pub struct World {
    /// The cluster.
    pub simulation: Simulation,
    journal: Arc<Mutex<Vec<u8>>>,
    events: Arc<Events>,
    verdicts: Arc<Verdicts>,
    monitors: Option<Arc<Verdicts>>,
    plan: RunPlan,
    workflow: Workflow,
    platform: Option<Arc<dyn Platform>>,
    backups: Option<Arc<dyn Backups>>,
    over: Option<ClusterWrapper>,
}

/// Wraps the cluster in another one, through which the runner reaches it.
pub type ClusterWrapper = Box<dyn Fn(Arc<dyn Cluster>) -> Arc<dyn Cluster> + Send + Sync>;

/// Every event that the runs have emitted.
#[derive(Default)]
pub struct Events(Mutex<Vec<Event>>);

/// The finding of a health check after the maintenance window has closed.
pub fn closed() -> PluginFinding {
    PluginFinding {
        severity: Severity::Error,
        code: "closed".to_owned(),
        message: "the window is closed".to_owned(),
        remedy: None,
        member: None,
    }
}

impl World {
    /// Returns the plugins, for a test that changes their answers during a run.
    pub fn share_verdicts(&self) -> Arc<Verdicts> {
        Arc::clone(&self.verdicts)
    }

    /// Does the same for the plugins in monitor mode, which the world has from then on.
    pub fn share_monitors(&mut self) -> Arc<Verdicts> {
        Arc::clone(self.monitors.get_or_insert_default())
    }

    /// Creates a world with this cluster and a newcomer with the default plan.
    pub fn new(builder: Builder) -> Self {
        let simulation = builder.build();
        let plan = RunPlan {
            run: "run-1".to_owned(),
            peer_urls: vec![simulation.peer_url(NODE)],
            client_urls: vec![simulation.client_url(NODE)],
            ..RunPlan::new(NODE.to_owned(), simulation.endpoints(), RunLimits::default())
        };
        Self::with(simulation, plan, Workflow::Join(Join::default()))
    }

    fn with(simulation: Simulation, plan: RunPlan, workflow: Workflow) -> Self {
        Self {
            simulation,
            journal: Arc::default(),
            events: Arc::default(),
            verdicts: Arc::default(),
            monitors: None,
            plan,
            workflow,
            platform: None,
            backups: None,
            over: None,
        }
    }

    /// Creates a world with a cluster of this version and size, and with these faults.
    pub fn of(version: &str, voters: usize, faults: Faults) -> Self {
        Self::new(Simulation::builder().version(version).voters(voters).write_rate(200).faults(faults).seed(7))
    }

    /// Another runner in the same world, with the same plan, the same workflow and a journal of its own.
    pub fn beside(&self, run: &str) -> Self {
        Self::with(self.simulation.clone(), RunPlan { run: run.to_owned(), ..self.plan.clone() }, self.workflow.clone())
    }

    /// Another runner in the same world, which is to remove this member.
    pub fn plan_removal(&self, member: Member, condition: RemovalCondition) -> Self {
        let mut world = self.beside("removal");
        world.choose_removal(member, condition);
        world
    }

    /// Makes the next run this workflow.
    pub fn choose(&mut self, workflow: Workflow) {
        self.workflow = workflow;
    }

    /// Makes the next run the promotion of the newcomer, in the place of a voter if one is given.
    pub fn choose_promotion(&mut self, lost_voter: Option<Member>, initiator: Initiator) {
        let learner_version = self.simulation.launcher(NODE).version();
        self.choose(Workflow::Promote(Promotion { learner_version, lost_voter, initiator }));
    }

    /// Makes the next run the removal of this member.
    pub fn choose_removal(&mut self, member: Member, condition: RemovalCondition) {
        self.plan.name = RunPlan::for_removal(&member, Vec::new(), RunLimits::default()).name;
        self.choose(Workflow::Remove(Removal { member, condition }));
    }

    /// The join of the next run.
    #[track_caller]
    pub fn join(&self) -> &Join {
        let Workflow::Join(join) = &self.workflow else { panic!("the next run is no join") };
        join
    }

    /// The join of the next run, to be changed before the run starts.
    #[track_caller]
    pub fn join_mut(&mut self) -> &mut Join {
        let Workflow::Join(join) = &mut self.workflow else { panic!("the next run is no join") };
        join
    }

    /// The member that is gone if the run succeeds.
    pub fn leaving_member(&self) -> Option<&Member> {
        self.workflow.leaving_member()
    }

    /// Lets this much time pass in the cluster. Outside of [`virtually`], it stands still.
    pub fn wait(&self, time: Duration) {
        virtually(async {
            self.simulation.elapsed();
            tokio::time::sleep(time).await;
            self.simulation.elapsed();
        });
    }

    /// The plan of the run.
    pub fn plan(&self) -> &RunPlan {
        &self.plan
    }

    /// The plan of the run, to be changed before the run starts.
    pub fn plan_mut(&mut self) -> &mut RunPlan {
        &mut self.plan
    }

    /// The answers of the plugins.
    pub fn verdicts(&self) -> &Verdicts {
        &self.verdicts
    }

    /// The answers of additional plugins in monitor mode.
    pub fn monitors(&mut self) -> &Verdicts {
        self.monitors.get_or_insert_default()
    }

    /// Sets Kubernetes' side of the run.
    pub fn with_platform(&mut self, platform: Arc<dyn Platform>) {
        self.platform = Some(platform);
    }

    /// Sets where the database is backed up before the members change.
    pub fn with_backups(&mut self, backups: Arc<dyn Backups>) {
        self.backups = Some(backups);
    }

    /// Lets the runner reach the cluster through this wrapper from now on.
    pub fn over(&mut self, over: ClusterWrapper) {
        self.over = Some(over);
    }

    /// The cluster as the runner reaches it.
    pub fn cluster(&self) -> Arc<dyn Cluster> {
        let cluster: Arc<dyn Cluster> = self.simulation.cluster();
        self.over.as_ref().map_or_else(|| cluster.clone(), |over| over(cluster.clone()))
    }

    /// The events so far, without the progress of the sync.
    pub fn events(&self) -> Vec<Event> {
        self.events.0.lock().unwrap().clone()
    }

    /// Runs the operation to its end. [`Operation::Join`] starts a new run of any workflow.
    pub async fn run(&self, operation: Operation) -> Conclusion {
        self.interruptible(operation, Interrupt::default()).await
    }

    /// Runs the operation to its end, which the interrupt may bring about earlier.
    pub async fn interruptible(&self, operation: Operation, interrupt: Interrupt) -> Conclusion {
        let pipeline = self.create_pipeline(interrupt);
        match (self.workflow.clone(), operation) {
            (Workflow::Join(join), _) => {
                let journal = Journal::in_memory(&self.journal).unwrap();
                pipeline.join(operation, join, self.simulation.launcher(NODE), journal, serde_json::Value::Null).await
            }
            (Workflow::Promote(promotion), Operation::Join) => pipeline.promote(promotion).await,
            (Workflow::Remove(removal), Operation::Join) => pipeline.remove(removal).await,
            (workflow, _) => panic!("{workflow:?} has no journal for {operation:?}"),
        }
    }

    /// `runner start`: starts the member from its data.
    pub async fn start(&self) -> Result<FromData, Failure> {
        let state = Journal::in_memory(&self.journal).unwrap().state().clone();
        start_from_data(&*self.simulation.launcher(NODE), &*self.cluster(), &self.plan, &state).await
    }

    /// `runner rollback --abandon`.
    pub fn abandon(&self) {
        let mut journal = Journal::in_memory(&self.journal).unwrap();
        runner_core::pipeline::close::abandon(&mut journal, NODE, |_| Ok(false), &drop).unwrap();
    }

    /// Judges the cluster for a worker that wants to join.
    pub async fn check_for_worker(&self) -> Conclusion {
        self.create_pipeline(Interrupt::default()).check(Trial::Worker, None).await
    }

    fn create_pipeline(&self, interrupt: Interrupt) -> Pipeline {
        let services = Services {
            cluster: self.cluster(),
            backups: self.backups.clone(),
            lock: self.simulation.lock(&self.plan.run, NODE),
            policy: SimulatedPolicy::start(&self.verdicts, self.monitors.as_ref(), self.plan.limits.gate),
            outside_renderer: Arc::new(WithoutFlags),
            first_seen_file: None,
            shown_warnings: Arc::default(),
            platform: self.platform.clone(),
            sink: self.events.clone(),
        };
        Pipeline { plan: self.plan.clone(), services, interrupt, started: tokio::time::Instant::now() }
    }

    /// Runs the operation, and kills the runner in its k-th call. Returns `None` if the runner died.
    pub async fn run_until_crash(&self, operation: Operation, k: u64, moment: Moment) -> Option<Conclusion> {
        self.simulation.run_until_crash(k, moment, self.run(operation)).await
    }

    /// Whether the journal holds a run that has not ended.
    pub fn unfinished(&self) -> bool {
        Journal::in_memory(&self.journal).unwrap().state().unfinished()
    }

    /// Deletes the journal, as if the state folder were gone: the next run knows nothing of this one.
    pub fn forget_the_run(&self) {
        self.journal.lock().unwrap().clear();
    }

    /// Removes the journal's last record, as if the runner had died just before it wrote the end of the run.
    pub fn forget_the_end(&self) {
        let mut lines = self.journal.lock().unwrap();
        let end = lines[..lines.len() - 1].iter().rposition(|b| *b == b'\n').map_or(0, |at| at + 1);
        lines.truncate(end);
    }

    /// The journal, the calls and the history, for the message of a failed test.
    pub fn story(&self) -> String {
        let journal = String::from_utf8_lossy(&self.journal.lock().unwrap()).into_owned();
        let calls: Vec<String> = self
            .simulation
            .trace()
            .iter()
            .map(|c| format!("{:?} {} {:?} {} {:?}", c.at, c.number, c.op, c.endpoint, c.error))
            .collect();
        let history: Vec<String> = self.simulation.history().iter().map(|(at, what)| format!("{at:?} {what}")).collect();
        format!("journal:\n{journal}\ncalls:\n{}\nhistory:\n{}", calls.join("\n"), history.join("\n"))
    }

    /// Ends all faults: this is when an operator (or systemd) would run `resume`.
    pub fn heal(&self) {
        for incident in [Incident::Accept, Incident::Show, Incident::Heal, Incident::CatchUpRate(50_000), Incident::Disarm] {
            self.simulation.incident(incident);
        }
        for voter in 1..=self.plan.endpoints.len() {
            self.simulation.incident(Incident::Restart(self.simulation.voter(voter)));
        }
    }

    /// Repairs the cluster and runs `resume`, as an operator would, until there is nothing to resume.
    pub async fn mend(&self) {
        for _ in 0..3 {
            self.heal();
            tokio::time::sleep(Duration::from_secs(30)).await;
            if !self.unfinished() {
                break;
            }
            self.run(Operation::Resume).await;
        }
    }

    /// Checks every change of the voters that the runner made, by whichever command, and what the cluster's history claims.
    pub fn check_changes(&self) -> Result<(), String> {
        self.simulation.judge_history()?;
        self.simulation.harms().into_iter().next().map_or(Ok(()), Err)
    }

    /// Checks that nobody was harmed, and that the cluster's history is true.
    pub fn others_are_whole(&self) -> Result<(), String> {
        self.simulation.judge_history()?;
        self.check_nobody_is_harmed()
    }

    /// Checks that the run left everything of others alone, however it ended: no member that was there before is gone,
    /// no member was removed that the run had not added, and the run never had two learners at once. The member that the
    /// run replaces may be gone.
    pub fn check_nobody_is_harmed(&self) -> Result<(), String> {
        self.simulation.harms().into_iter().next().map_or(Ok(()), Err)?;
        let (now, before) = (self.simulation.members(), self.simulation.baseline());
        let replaced = |id| self.leaving_member().is_some_and(|old| old.id == id);
        if let Some(lost) = before.members.iter().find(|m| now.get(m.id).is_none() && !replaced(m.id)) {
            return Err(format!("a member that was there before is gone: {lost:?}"));
        }
        let removed = self.simulation.removed();
        if let Some(id) = removed.iter().find(|id| !self.simulation.added().contains(id) && !replaced(**id)) {
            return Err(format!("removed {id}, which it had not added"));
        }
        if let Some(id) = self.voters_of_others_removed().first() {
            return Err(format!("removed {id}, which somebody else had made a voter"));
        }
        for (node, id) in self.simulation.rejoined() {
            let its = DataDir::Member { cluster_id: now.cluster_id, member_id: id };
            if !now.get(id).is_some_and(|m| m.voter()) {
                return Err(format!("{id}, which others had put on {node}, is no voter any more"));
            }
            if self.simulation.data_dir(&node) != its || !self.simulation.runs(&node) {
                return Err(format!("{id}, which others had put on {node}, has lost its data or its process"));
            }
        }
        self.never_two_learners()
    }

    /// Members that another operator promoted and the runner removed.
    fn voters_of_others_removed(&self) -> Vec<MemberId> {
        let changes = self.simulation.mutations();
        let by_others =
            |id| changes.iter().any(|m| m.id == id && m.kind == MutationKind::Promoted && m.by == By::OtherOperator);
        let removed = changes.iter().filter(|m| m.kind == MutationKind::Removed && m.by == By::Runner).map(|m| m.id);
        removed.filter(|id| by_others(*id)).collect()
    }

    /// Judges what is left: the member is promoted, or everything is as it was before; nothing between. Returns whether
    /// it is promoted.
    pub fn judge(&self) -> Result<bool, String> {
        let (now, before) = (self.simulation.members(), self.simulation.baseline());
        self.others_are_whole()?;
        let rivals: Vec<MemberId> = now
            .members
            .iter()
            .map(|m| m.id)
            .filter(|id| before.get(*id).is_none() && !self.simulation.added().contains(id))
            .collect();
        let ours: Vec<_> = now.members.iter().filter(|m| before.get(m.id).is_none() && !rivals.contains(&m.id)).collect();
        match ours.as_slice() {
            [] => {}
            [member] if member.voter() => return Ok(true),
            others => return Err(format!("left between: {others:?}")),
        }
        if self.taken_away() || !self.simulation.rejoined().is_empty() {
            return Ok(false);
        }
        if self.simulation.runs(NODE) {
            return Err("the member's etcd still runs".to_owned());
        }
        match self.simulation.data_dir(NODE) {
            DataDir::Absent => {}
            left => return Err(format!("the data directory is left: {left:?}")),
        }
        match self.simulation.lock_holder() {
            Some(holder) if holder == self.plan.run => Err("the lock is still held".to_owned()),
            _ => Ok(false),
        }
    }

    /// Checks that the cluster never had more than one learner that the runner added.
    fn never_two_learners(&self) -> Result<(), String> {
        let mut learners: Vec<MemberId> = Vec::new();
        for change in self.simulation.mutations() {
            match change.kind {
                MutationKind::Added if change.by == By::Runner => learners.push(change.id),
                MutationKind::Added => {}
                MutationKind::Promoted | MutationKind::Removed => learners.retain(|id| *id != change.id),
            }
            if learners.len() > 1 {
                return Err(format!("two learners of ours at once: {learners:?}"));
            }
        }
        Ok(())
    }

    /// Whether another operator removed our member after it had become a voter: its data is then for that operator to
    /// deal with.
    fn taken_away(&self) -> bool {
        let changes = self.simulation.mutations();
        let promoted = |id| changes.iter().any(|m| m.kind == MutationKind::Promoted && m.id == id);
        changes.iter().any(|m| m.kind == MutationKind::Removed && m.by == By::OtherOperator && promoted(m.id))
    }

    /// As [`judge`](Self::judge), but panics with the whole story if something is wrong.
    #[track_caller]
    pub fn must_be_whole(&self, context: &str) -> bool {
        self.judge().unwrap_or_else(|what| panic!("{context}: {what}\n{}", self.story()))
    }

    /// Panics unless the conclusion says what is true of the cluster.
    #[track_caller]
    pub fn must_tell_the_truth(&self, conclusion: &Conclusion, context: &str) {
        let promoted = self.must_be_whole(context);
        let said = conclusion.outcome == Outcome::Joined;
        assert_eq!(said, promoted, "{context}: said {conclusion:?}\n{}", self.story());
    }
}

impl EventSink<Message> for Events {
    fn emit(&self, event: Event<Message>) {
        let event = event.render(&WithoutFlags);
        if !matches!(event.kind, EventKind::SyncProgress(_)) {
            self.0.lock().unwrap().push(event);
        }
    }
}

/// Runs a test in virtual time.
pub fn virtually<T>(test: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        // No simulated run may take longer than a day: that would be a hang.
        tokio::time::timeout(Duration::from_secs(24 * 3600), test).await.expect("hangs")
    })
}
