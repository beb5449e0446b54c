//! Connects the watcher to one real cluster, to the terminal and to the probes.

use std::sync::Arc;
use std::time::Duration;

use runner_config::clusters::ClusterEntry;
use runner_config::policy::Watch;
use runner_core::Problem;
use runner_core::change::{ChangeKind, InitiatorKind, Occasion};
use runner_core::cluster::{Cluster, View};
use runner_core::pipeline::{Failure, Interrupt, NodeSource, Outcome, PolicyEngine, RunLimits};
use runner_core::policy_keys::{PolicyKeys, StoredEntry};
use runner_etcd::EtcdLock;
use runner_kubernetes::{KubernetesSettings, NodeReader};
use runner_node::setup::trust::Trust;
use runner_node::workflows::managed_cluster::ManagedCluster;
use runner_policy::rehearsal::Stage;
use runner_policy::set::Files;
use runner_report::Printer;
use runner_telemetry::WatchMetrics;
use runner_tls::pki;
use runner_watch::{Connection, Host, Overload, Policy, Rehearsal, Run, Task, Wanted, WatchEvent, WatchSettings, watch};
use tokio::time::sleep;

use super::Args;
use super::health::{Health, State};
use crate::cli::args::store::progress;
use crate::cli::invocation::context::Context;
use crate::cli::wiring::policy_status::describe_repairs;

/// How often a cluster is searched for that cannot be found.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// One rehearsal at a time, so that a long list does not load all of its plugins at once.
static REHEARSAL_TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// A cluster that is to be watched, and its first policy.
pub(super) struct Watched {
    pub(super) host: ClusterHost,
    policy: Policy<ManagedCluster>,
}

pub(super) struct ClusterHost {
    context: Context,
    trust: Trust,
    kubernetes: Option<KubernetesSettings>,
    pub(super) health: Arc<Health>,
    metrics: Arc<WatchMetrics>,
}

impl Watched {
    /// Reads the policy of the only cluster, or of this entry of a list. Sends no request.
    pub(super) fn new(args: &Args, entry: Option<&ClusterEntry>, context: Context) -> Result<Self, Failure> {
        let mut promotion = args.promotion.clone();
        promotion.watch = Some(args.to_flags(entry.is_some_and(|entry| entry.policy.is_some())));
        let cluster = match entry {
            Some(entry) => promotion.prepare_entry(entry, &context)?,
            None => promotion.prepare(&context)?,
        };
        let host = ClusterHost {
            trust: cluster.trust.clone(),
            kubernetes: cluster.kubernetes.clone(),
            health: Arc::new(Health::new(context.printer.cluster)),
            metrics: context.telemetry.watch.clone().expect("the command creates them first"),
            context,
        };
        let policy = describe_policy(cluster)?;
        host.report(WatchEvent::WantedVoters(policy.settings.wanted.voters));
        Ok(Self { host, policy })
    }

    /// Watches until it is stopped.
    ///
    /// # Errors
    ///
    /// Fails if the arguments cannot be used, or if another cluster answers in the place of this one.
    pub(super) async fn watch(self, stop: Interrupt) -> Result<(), Failure> {
        let Self { host, mut policy } = self;
        let Some(connection) = stop.undo.run_until_cancelled(Box::pin(host.find(&mut policy.rules))).await else {
            return Ok(());
        };
        watch(&host, connection?, policy.rules.endpoints.clone(), policy, &stop).await
    }
}

impl ClusterHost {
    pub(super) fn get_printer(&self) -> Printer {
        self.context.printer
    }

    /// Finds the cluster and creates its client. Waits for an API server that is away. For a cluster of a list it also
    /// waits for usable certificates: one that has expired must not keep the watcher from all the other clusters.
    async fn find(&self, cluster: &mut ManagedCluster) -> Result<Connection, Failure> {
        let mut told = None;
        loop {
            // The client comes first, so that the metrics show an expired certificate in any case.
            let connection = self.connect();
            let mut problem = match cluster.find().await.and(connection) {
                Err(failure) if failure.outcome == Outcome::Unreachable || self.get_name().is_some() => failure.problem,
                found => return found,
            };
            self.report(WatchEvent::Ready(false));
            if told.replace(problem.message.clone()).as_ref() != Some(&problem.message) {
                // The hints name flags, which a list does not have.
                if self.get_name().is_some() {
                    problem.hints.clear();
                }
                problem.message.push_str("; trying again");
                self.report(WatchEvent::Error(problem));
            }
            sleep(RETRY_DELAY).await;
        }
    }
}

impl Host for ClusterHost {
    type Rules = ManagedCluster;

    fn get_name(&self) -> Option<&str> {
        self.context.printer.cluster
    }

    fn get_overload(&self) -> &Overload {
        self.metrics.get_overload()
    }

    fn report(&self, event: WatchEvent) {
        let Context { printer, commands, .. } = &self.context;
        match event {
            WatchEvent::Message(text) => printer.say(&printer.stderr.style.clean(&commands.complete(&text))),
            WatchEvent::Error(problem) => printer.print_error(&problem.message, &problem.hints),
            WatchEvent::Ready(true) => self.health.set(State::Watching),
            WatchEvent::Ready(false) => self.health.set(State::Unreachable),
            event => self.metrics.record(self.health.cluster, event),
        }
    }

    fn connect(&self) -> Result<Connection, Failure> {
        let expiry = self.trust.cert.as_deref().and_then(|path| pki::end_of(path).ok());
        self.metrics.set_certificate_expiry(self.health.cluster, expiry.map(|end| end.as_second()));
        let client = self.trust.cluster()?;
        let lock = EtcdLock::new(client.clone(), String::new(), String::new());
        Ok(Connection {
            cluster: client.clone(),
            records: client.clone(),
            lock: Arc::new(lock.with_prefix(self.context.defaults.lock_prefix.clone())),
            disconnect: Arc::new(move |url| client.disconnect(url)),
        })
    }

    fn open_nodes(&self) -> Option<Arc<dyn NodeSource>> {
        Some(Arc::new(NodeReader::new(self.kubernetes.clone()?.kubeconfig)))
    }

    async fn refresh_policy(
        &self,
        before: &ManagedCluster,
        stored: &[StoredEntry],
        is_forced: bool,
    ) -> Result<Option<Policy<ManagedCluster>>, Failure> {
        let files = if is_forced { Files::Read } else { Files::ReadIfChanged };
        let Some(today) = Box::pin(before.refresh(stored, files, &progress(&self.context))).await? else { return Ok(None) };
        if today.policies.sources.own.policies != before.policies.sources.own.policies {
            let (own, site) = (&today.policies.sources.own, today.open_site(today.endpoints.clone())?);
            Box::pin(own.try_loading(ChangeKind::Promote, &site, &self.context.defaults.distribution)).await?;
        }
        describe_policy(today).map(Some)
    }

    fn get_limits(&self, cluster: &ManagedCluster) -> RunLimits {
        cluster.get_limits()
    }

    async fn execute(&self, cluster: &ManagedCluster, run: Run) -> Result<Outcome, Failure> {
        let Run { plan, task, interrupt } = run;
        let execute = async {
            match task {
                Task::Promote(promotion, consent) => {
                    cluster.promote(&plan, promotion, Some(consent), || interrupt, &self.context).await
                }
                Task::Remove(removal) => cluster.remove(&plan, removal, || interrupt, &self.context).await,
            }
        };
        let ended = self.health.during(execute).await;
        cluster.state.prune_watcher_runs();
        ended
    }

    fn load_notifiers(&self, cluster: &ManagedCluster, occasion: Occasion) -> Result<Arc<dyn PolicyEngine>, Problem> {
        let site = cluster.open_site(cluster.endpoints.clone());
        let loaded = site.and_then(|site| cluster.policies.load_notifiers(occasion, site, &self.context.defaults));
        Ok(Arc::new(loaded.map_err(|failure| failure.problem)?))
    }

    async fn rehearse(&self, cluster: &ManagedCluster, client: &dyn Cluster, view: &View, keys: &PolicyKeys) -> Rehearsal {
        let _turn = REHEARSAL_TURN.lock().await;
        let stage = Stage { client, view, keys, set: &cluster.policies, is_quick: false, at: None };
        let rehearsal = stage.rehearse(|| cluster.open_site(view.endpoints()), &self.context.defaults).await;

        let answer = |initiator| Some((initiator, rehearsal.is_allowed(initiator)?));
        let refusals = describe_repairs(&rehearsal).into_iter().filter(|(_, is_refused)| *is_refused).map(|(text, _)| text);
        let left_out = rehearsal.left_out.iter().map(|problem| format!("a plugin is left out: {}", problem.message));
        Rehearsal {
            answers: [InitiatorKind::Operator, InitiatorKind::Watcher].into_iter().filter_map(answer).collect(),
            obstacles: refusals.chain(left_out).collect(),
            unusable: rehearsal.unusable.first().cloned(),
        }
    }
}

/// Returns the policy as the watcher needs it. Fails if this cluster's watcher cannot work under that policy.
fn describe_policy(cluster: ManagedCluster) -> Result<Policy<ManagedCluster>, Failure> {
    let set = &cluster.policies;
    set.check_watchable(cluster.kubernetes.is_some())?;
    let watch = set.watch.clone();
    let wanted = Wanted {
        members: watch.members,
        except: watch.except,
        voters: usize::from(watch.voters.unwrap_or(Watch::USUAL_VOTERS)),
        max_lag: set.limits.gate.max_lag,
        stall: set.limits.timeouts.stall,
    };
    Ok(Policy {
        settings: WatchSettings {
            wanted,
            remove_unstarted: watch.remove_unstarted.map(|time| time.0),
            replace_lost: watch.replace_lost.map(|time| time.0),
        },
        own: set.sources.own.policies.clone(),
        stored: set.of_cluster.policies.clone(),
        unusable: set.unusable.clone(),
        has_own_rules: cluster.has_policy(),
        rules: cluster,
    })
}
