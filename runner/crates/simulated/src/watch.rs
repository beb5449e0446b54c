//! Runs the watcher in a simulated world.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use runner_core::cluster::policy_keys::{PolicyKeys, StoredEntry};
use runner_core::cluster::requirement::{AppliedPolicy, PolicyId};
use runner_core::cluster::{Cluster, NodeSource, View};
use runner_core::message::Renderer;
use runner_core::message::testing::{Plain as _, WithoutFlags};
use runner_core::pipeline::{Conclusion, Interrupt, Operation, RunLimits, RunPlan};
use runner_core::policy::change::Occasion;
use runner_core::ports::PolicyEngine;
use runner_core::terms::Outcome;
use runner_core::workflow::Workflow;
use runner_core::{Failure, Problem};
use runner_watch::{
    ClusterAccess, CurrentPolicy, Overload, PlannedRun, RepairOutlook, Task, WatchEvent, WatchHost, WatchSettings, watch,
};
use tokio::time::sleep;

use crate::policy::{SimulatedPolicy, Verdicts};
use crate::world::World;

/// The settings in a watcher's policy file, or why that file cannot be used. A test may change them at any time.
pub type PolicyFile = Mutex<Result<WatchSettings, Failure>>;

/// What a watcher has done.
#[derive(Debug, Default)]
pub struct WatchLog {
    /// Its messages, without those that only repeat its settings.
    pub said: Vec<String>,
    /// Its other events.
    pub events: Vec<WatchEvent>,
    /// The alerts that its notifiers have got, each with its subject and its outcome.
    pub alerts: Vec<(String, Outcome)>,
    /// How each of its runs ended.
    pub runs: Vec<Conclusion>,
    /// Why it gave up, if it did.
    pub failure: Option<Failure>,
}

impl WatchLog {
    /// Whether one of its runs has given a vote.
    pub fn has_promoted(&self) -> bool {
        self.runs.iter().any(|run| run.outcome == Outcome::Joined)
    }
}

struct SimulatedHost<'a> {
    world: tokio::sync::Mutex<&'a mut World>,
    connection: ClusterAccess,
    nodes: Option<Arc<dyn NodeSource>>,
    file: &'a PolicyFile,
    /// The notifier for lost voters, and the one for alerts.
    notifiers: (Arc<Verdicts>, Arc<Verdicts>),
    overload: Overload,
    /// The limits of every run. A run's own plan may have shorter ones.
    limits: RunLimits,
    stop: Interrupt,
    log: Mutex<WatchLog>,
}

/// Watches until a learner was promoted, or for this long. The limits are those of the world's plan.
pub async fn watch_until_promotion(
    world: &mut World,
    settings: WatchSettings,
    nodes: Option<Arc<dyn NodeSource>>,
    duration: Duration,
) -> WatchLog {
    watch_with_file(world, &Mutex::new(Ok(settings)), nodes, duration).await
}

/// Does the same under a policy file that the test changes meanwhile.
pub async fn watch_with_file(
    world: &mut World,
    file: &PolicyFile,
    nodes: Option<Arc<dyn NodeSource>>,
    duration: Duration,
) -> WatchLog {
    let endpoints = world.simulation.endpoints();
    let host = SimulatedHost {
        connection: ClusterAccess {
            cluster: world.cluster(),
            records: world.simulation.cluster(),
            lock: world.simulation.lock("watcher", "watcher"),
            disconnect: Arc::new(|_| {}),
        },
        nodes,
        file,
        notifiers: (world.share_verdicts(), Arc::default()),
        overload: Overload::default(),
        limits: world.plan().limits,
        stop: Interrupt::default(),
        log: Mutex::default(),
        world: world.into(),
    };

    let stop_in_time = async {
        sleep(duration).await;
        host.stop.undo.cancel();
        std::future::pending().await
    };
    let ended = tokio::select! {
        biased;
        never = stop_in_time => never,
        ended = watch(&host, host.connection.clone(), endpoints, host.read_policy().unwrap(), &host.stop) => ended,
    };
    let alerts = host.notifiers.1.endings.lock().unwrap().clone();
    WatchLog { failure: ended.err(), alerts, ..host.log.into_inner().unwrap() }
}

impl SimulatedHost<'_> {
    fn read_policy(&self) -> Result<CurrentPolicy<()>, Failure> {
        let settings = self.file.lock().unwrap().clone()?;
        let own = vec![AppliedPolicy::new(PolicyId::new("file".to_owned(), format!("{settings:?}")), "policy.yaml".into())];
        Ok(CurrentPolicy { settings, own, stored: Vec::new(), unusable: Vec::new(), has_own_rules: false, rules: () })
    }
}

impl WatchHost for SimulatedHost<'_> {
    type Rules = ();

    fn get_name(&self) -> Option<&str> {
        None
    }

    fn get_overload(&self) -> &Overload {
        &self.overload
    }

    fn report(&self, event: WatchEvent) {
        let mut log = self.log.lock().unwrap();
        match event {
            WatchEvent::Message(text)
                if self.file.lock().unwrap().as_ref().is_ok_and(|it| it.to_string() == text.plain()) => {}
            WatchEvent::Message(text) => log.said.push(text.plain()),
            // Most events repeat every few seconds.
            event => {
                let is_same_kind = |other: &&WatchEvent| std::mem::discriminant(*other) == std::mem::discriminant(&event);
                if log.events.iter().rfind(is_same_kind) != Some(&event) {
                    log.events.push(event);
                }
            }
        }
    }

    fn get_outside_renderer(&self) -> &dyn Renderer {
        &WithoutFlags
    }

    fn connect(&self) -> Result<ClusterAccess, Failure> {
        Ok(self.connection.clone())
    }

    fn open_nodes(&self) -> Option<Arc<dyn NodeSource>> {
        self.nodes.clone()
    }

    async fn refresh_policy(
        &self,
        (): &(),
        _stored: &[StoredEntry],
        _is_forced: bool,
    ) -> Result<Option<CurrentPolicy<()>>, Failure> {
        self.read_policy().map(Some)
    }

    fn get_limits(&self, (): &()) -> RunLimits {
        self.limits
    }

    async fn execute(&self, (): &(), run: PlannedRun) -> Result<Outcome, Failure> {
        let mut world = self.world.lock().await;
        match run.task {
            Task::Promote(promotion, consent) => {
                world.with_platform(consent);
                world.choose(Workflow::Promote(promotion));
            }
            Task::Remove(removal) => world.choose(Workflow::Remove(removal)),
        }
        world.forget_the_run();
        *world.plan_mut() = RunPlan { run: format!("watch-{}", self.log.lock().unwrap().runs.len() + 1), ..run.plan };
        let conclusion = world.interruptible(Operation::Join, run.interrupt).await;
        let outcome = conclusion.outcome;
        self.log.lock().unwrap().runs.push(conclusion);
        if outcome == Outcome::Joined {
            self.stop.undo.cancel();
        }
        Ok(outcome)
    }

    fn load_notifiers(&self, (): &(), occasion: Occasion) -> Result<Arc<dyn PolicyEngine>, Problem> {
        let (of_world, for_alerts) = &self.notifiers;
        let is_for_world = occasion == Occasion::Voters && of_world.triggers.lock().unwrap().is_told(occasion, None);
        Ok(SimulatedPolicy::start(if is_for_world { of_world } else { for_alerts }, None, self.limits.gate))
    }

    async fn rehearse(&self, (): &(), _cluster: &dyn Cluster, _view: &View, _keys: &PolicyKeys) -> RepairOutlook {
        RepairOutlook::default()
    }
}
