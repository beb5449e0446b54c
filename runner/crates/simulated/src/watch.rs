//! Runs the loop of `runner watch` in a simulated world.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use runner_core::change::Occasion;
use runner_core::cluster::Cluster;
use runner_core::pipeline::{Conclusion, Failure, Interrupt, JoinLock, JoinPlan, NodeSource, Operation, Outcome};
use runner_core::watch::{LoadNotifiers, WatchEvent, WatchHost, WatchSettings, WatchedPromotion, watch};
use tokio::time::sleep;

use crate::world::World;

/// What a watcher has done.
#[derive(Debug, Default)]
pub struct WatchLog {
    /// Its messages.
    pub said: Vec<String>,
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

struct Host<'a> {
    world: &'a mut World,
    nodes: Option<Arc<dyn NodeSource>>,
    /// The limits of every run. A run's own plan may have shorter ones.
    base: JoinPlan,
    stop: &'a Interrupt,
    runs: Vec<Conclusion>,
}

/// Watches until a learner was promoted, or for this long. The limits are those of the world's plan.
pub async fn watch_until_promotion(
    world: &mut World,
    settings: WatchSettings,
    nodes: Option<Arc<dyn NodeSource>>,
    duration: Duration,
) -> WatchLog {
    let stop = Interrupt::default();
    let said = Mutex::new(Vec::new());
    let report = |event| {
        if let WatchEvent::Message(text) = event {
            said.lock().unwrap().push(text);
        }
    };
    let endpoints = world.simulation.endpoints();
    let base = JoinPlan { peer_urls: Vec::new(), client_urls: Vec::new(), ..world.plan().clone() };
    let mut host = Host { world, nodes, base, stop: &stop, runs: Vec::new() };

    let stop_in_time = async {
        sleep(duration).await;
        stop.undo.cancel();
        std::future::pending().await
    };
    let ended = tokio::select! {
        biased;
        never = stop_in_time => never,
        ended = watch(&mut host, settings, endpoints, &stop, &report) => ended,
    };
    WatchLog { said: said.into_inner().unwrap(), runs: host.runs, failure: ended.err() }
}

impl Host<'_> {
    async fn execute(&mut self, plan: JoinPlan, interrupt: Interrupt) -> Outcome {
        self.world.forget_the_run();
        *self.world.plan_mut() = plan;
        let conclusion = self.world.interruptible(Operation::Join, interrupt).await;
        let outcome = conclusion.outcome;
        self.runs.push(conclusion);
        outcome
    }
}

impl WatchHost for Host<'_> {
    fn cluster(&self) -> Arc<dyn Cluster> {
        self.world.cluster()
    }

    fn lock(&self) -> Arc<dyn JoinLock> {
        self.world.simulation.lock("watcher", "watcher")
    }

    fn nodes(&self) -> Option<Arc<dyn NodeSource>> {
        self.nodes.clone()
    }

    fn voter_notifiers(&self) -> Option<LoadNotifiers> {
        let policy = self.world.policy();
        policy.is_told(Occasion::Voters).then(|| Box::new(move || Ok(Arc::clone(&policy))) as LoadNotifiers)
    }

    /// A simulated cluster has no certificates.
    fn reconnect(&mut self) {}

    fn new_plan(&mut self) -> JoinPlan {
        JoinPlan { run: format!("watch-{}", self.runs.len() + 1), ..self.base.clone() }
    }

    async fn promote(&mut self, promotion: WatchedPromotion) -> Outcome {
        self.world.with_platform(promotion.consent);
        let outcome = self.execute(promotion.plan, promotion.interrupt).await;
        if outcome == Outcome::Joined {
            self.stop.undo.cancel();
        }
        outcome
    }

    async fn remove(&mut self, plan: JoinPlan, interrupt: Interrupt) -> Outcome {
        self.execute(plan, interrupt).await
    }
}
