//! Connects the watcher's loop to one real cluster, to the terminal and to the probes.

use std::sync::Arc;
use std::time::Duration;

use runner_core::watch::{LoadNotifiers, WatchEvent, WatchHost, WatchSettings, WatchedPromotion, watch};
use runner_telemetry::WatchMetrics;
use tokio::time::sleep;

use super::Args;
use super::health::{Health, State};
use crate::cli::context::Context;
use crate::cli::promotions::Promotions;
use crate::cluster::Cluster;
use crate::cluster::etcd::{EtcdCluster, EtcdLock};
use crate::kubernetes::NodeReader;
use crate::pipeline::{Failure, Interrupt, JoinLock, JoinPlan, NodeSource, Outcome, Services, Wanted};
use crate::report::Printer;
use crate::terms::RunKind;
use crate::tls::pem;

/// How many records of promotions are kept. A learner that a plugin refuses for months makes one every ten minutes.
const RECORDS: usize = 100;

/// The usual number of voters.
const VOTERS: u16 = 3;

/// How often a cluster is searched for that cannot be found.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// A cluster, and what is to be done for it.
pub(super) struct Watched {
    context: Context,
    promotions: Promotions,
    settings: WatchSettings,
    health: Arc<Health>,
    metrics: Arc<WatchMetrics>,
}

/// A cluster that was found.
struct Host<'a> {
    watched: &'a Watched,
    client: Arc<EtcdCluster>,
}

impl Watched {
    /// Combines the arguments with the cluster's policy, which wins if it is the cluster's `own` in a list. Sends no
    /// request.
    pub(super) fn new(args: &Args, mut promotions: Promotions, own: bool, context: Context) -> Result<Self, Failure> {
        let wished = args.over(std::mem::take(&mut promotions.watch), own)?;
        let by_node = wished.members.iter().chain(&wished.except).find(|selector| selector.needs_node());
        if let Some(selector) = by_node.filter(|_| promotions.kubernetes.is_none()) {
            return Err(Failure::bad_input(format!("{selector} needs the Kubernetes API"))
                .hint("give this cluster's kubeconfig, or use the members' names"));
        }

        let settings = WatchSettings {
            wanted: Wanted {
                members: wished.members,
                except: wished.except,
                voters: usize::from(wished.voters.unwrap_or(VOTERS)),
                max_lag: promotions.limits.gate.max_lag,
                stall: promotions.limits.timeouts.stall,
            },
            remove_unstarted: wished.remove_unstarted.map(|time| time.0),
            replace_lost: wished.replace_lost.map(|time| time.0),
        };
        let health = Arc::new(Health::new(context.printer.cluster));
        let metrics = context.telemetry.watch.clone().expect("the command creates them first");
        metrics.add_cluster(health.cluster, settings.wanted.voters);
        Ok(Self { context, promotions, settings, health, metrics })
    }

    /// Returns what the probes see of this cluster.
    pub(super) fn health(&self) -> Arc<Health> {
        Arc::clone(&self.health)
    }

    /// Returns the printer of this cluster's messages.
    pub(super) fn printer(&self) -> Printer {
        self.context.printer
    }

    /// Watches until it is stopped.
    ///
    /// # Errors
    ///
    /// Fails if the arguments cannot be used, or if another cluster answers in the place of this one.
    pub(super) async fn watch(mut self, stop: Interrupt) -> Result<(), Failure> {
        let Some(client) = stop.undo.run_until_cancelled(Box::pin(self.find())).await else { return Ok(()) };
        let mut host = Host { watched: &self, client: client? };

        self.say(&self.settings.to_string());
        watch(&mut host, self.settings.clone(), self.promotions.endpoints.clone(), &stop, &|event| self.show(event)).await
    }

    /// Finds the cluster and creates its client. Waits for an API server that is away. For a cluster of a list it also
    /// waits for usable certificates: one that has expired must not keep the watcher from all the other clusters.
    async fn find(&mut self) -> Result<Arc<EtcdCluster>, Failure> {
        let printer = self.printer();
        let mut told = None;
        loop {
            self.read_certificate_expiry();
            let failure = match self.promotions.find().await.and_then(|()| self.promotions.trust.cluster()) {
                Err(failure) if failure.outcome == Outcome::Unreachable || printer.cluster.is_some() => failure,
                found => return found,
            };
            self.health.set(State::Unreachable);
            if told.as_ref() != Some(&failure.message) {
                // The hints name flags, which a list does not have.
                let hints = if printer.cluster.is_some() { &[] } else { failure.hints.as_slice() };
                printer.print_error(&format!("{}; trying again", failure.message), hints);
                told = Some(failure.problem.message);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Shows in the metrics when the client certificate ends, also if it has.
    fn read_certificate_expiry(&self) {
        let expiry = self.promotions.trust.cert.as_deref().and_then(|path| {
            let chain = pem::certificates(path).ok()?;
            Some(pem::parse(chain.first()?, path).ok()?.validity().not_after.timestamp())
        });
        self.metrics.set_certificate_expiry(self.health.cluster, expiry);
    }

    fn show(&self, event: WatchEvent) {
        match event {
            WatchEvent::Looked { is_reachable: true } => self.health.set(State::Watching),
            WatchEvent::Looked { is_reachable: false } => self.health.set(State::Unreachable),
            WatchEvent::Probed(health) => self.metrics.set_health(self.health.cluster, health),
            WatchEvent::PromotionFailed { endpoints } if self.printer().cluster.is_some() => {
                self.say(&format!(
                    "any command for this cluster needs its certificates and --endpoints {}",
                    endpoints.join(",")
                ));
            }
            WatchEvent::PromotionFailed { .. } => {}
            WatchEvent::Message(text) => self.say(&text),
        }
    }

    /// Prints one line. Names and errors in it come from the cluster.
    fn say(&self, text: &str) {
        let printer = self.printer();
        printer.say(&printer.stderr.style.clean(&self.context.commands.complete(text)));
    }

    /// Waits for a run. One that cannot even begin does not end the watcher either.
    async fn await_run(&self, operation: RunKind, run: impl Future<Output = Result<Outcome, Failure>>) -> Outcome {
        self.metrics.begin_run(self.health.cluster);
        let ended = self.health.during(run).await;
        self.promotions.state.keep_records(RECORDS);
        let outcome = ended.unwrap_or_else(|failure| {
            self.printer().print_error(&failure.message, &failure.hints);
            failure.outcome
        });
        self.metrics.end_run(self.health.cluster, operation, outcome);
        outcome
    }
}

impl WatchHost for Host<'_> {
    fn cluster(&self) -> Arc<dyn Cluster> {
        self.client.clone()
    }

    fn lock(&self) -> Arc<dyn JoinLock> {
        let lock = EtcdLock::new(Arc::clone(&self.client), String::new(), String::new());
        Arc::new(lock.with_prefix(self.watched.context.defaults.lock_prefix.clone()))
    }

    fn nodes(&self) -> Option<Arc<dyn NodeSource>> {
        let settings = self.watched.promotions.kubernetes.as_ref()?;
        Some(Arc::new(NodeReader::new(settings.kubeconfig.clone())))
    }

    fn voter_notifiers(&self) -> Option<LoadNotifiers> {
        self.watched.promotions.voter_notifiers(&self.watched.context)
    }

    fn reconnect(&mut self) {
        self.watched.read_certificate_expiry();
        if let Ok(client) = self.watched.promotions.trust.cluster() {
            self.client = client;
        }
    }

    fn new_plan(&mut self) -> JoinPlan {
        self.watched.promotions.new_plan()
    }

    async fn promote(&mut self, promotion: WatchedPromotion) -> Outcome {
        let WatchedPromotion { plan, learner_version, consent, interrupt } = promotion;
        let begins = |services: &mut Services| {
            services.platform = Some(consent);
            interrupt
        };
        let Watched { promotions, context, .. } = self.watched;
        self.watched.await_run(RunKind::Promote, promotions.promote(plan, learner_version, begins, context)).await
    }

    async fn remove(&mut self, plan: JoinPlan, interrupt: Interrupt) -> Outcome {
        let Watched { promotions, context, .. } = self.watched;
        self.watched.await_run(RunKind::Remove, promotions.remove(plan, interrupt, context)).await
    }
}
