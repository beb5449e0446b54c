//! Lets the watcher of one cluster act through this node's connection and policy.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use runner_config::policy::Watch;
use runner_core::cluster::policy_keys::{PolicyKeys, StoredEntry};
use runner_core::cluster::{Cluster, NodeSource, View};
use runner_core::message::{Message, Renderer};
use runner_core::pipeline::{Interrupt, RunLimits};
use runner_core::policy::change::{ChangeKind, InitiatorKind, Occasion};
use runner_core::ports::PolicyEngine;
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem, message};
use runner_kubernetes::{KubernetesSettings, NodeReader};
use runner_policy::rehearsal::Stage;
use runner_policy::set::Files;
use runner_tls::pki;
use runner_watch::{
    ClusterAccess, CurrentPolicy, Overload, PlannedRun, RepairOutlook, Task, Wanted, WatchEvent, WatchHost as _,
    WatchSettings, watch,
};
use tokio::time::{sleep, timeout};

use super::managed_cluster::ManagedCluster;
use crate::connection::trust::Trust;
use crate::host::{Host, LockHolder};

/// How often a cluster is searched for that cannot be found.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// How often a watcher reports that it is ready while a run keeps it from looking at the cluster.
const READY_INTERVAL: Duration = Duration::from_secs(30);

/// One rehearsal at a time, so that a long list does not load all of its plugins at once.
static REHEARSAL_TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Shows what the watcher of one cluster does between its runs.
pub trait WatchReport: Sync {
    /// Returns the cluster's name if it is one of a list.
    fn get_name(&self) -> Option<&str>;

    /// Returns where all clusters note that the process is too slow.
    fn get_overload(&self) -> &Overload;

    /// Shows an event to the operator, in the log or in the metrics.
    fn report(&self, event: WatchEvent);

    /// Shows when the watcher's client certificate expires, or that this is not known.
    fn report_certificate_expiry(&self, expiry: Option<Timestamp>);
}

/// A cluster that is to be watched, under its first policy.
pub struct WatchedCluster {
    policy: CurrentPolicy<ManagedCluster>,
}

/// What the watcher's controller calls.
struct NodeWatcher<'a> {
    host: &'a dyn Host,
    report: &'a dyn WatchReport,
    outside_renderer: Arc<dyn Renderer>,
    trust: Trust,
    kubernetes: Option<KubernetesSettings>,
}

impl WatchedCluster {
    /// Fails if a watcher cannot work under the cluster's policy. Calls no server.
    pub fn new(cluster: ManagedCluster, report: &dyn WatchReport) -> Result<Self, Failure> {
        let policy = describe_policy(cluster)?;
        report.report(WatchEvent::WantedVoters(policy.settings.wanted.voters));
        Ok(Self { policy })
    }

    /// Watches until it is stopped.
    ///
    /// # Errors
    ///
    /// Fails if the arguments cannot be used, or if another cluster answers in the place of this one.
    pub async fn watch(self, stop: &Interrupt, report: &dyn WatchReport, host: &dyn Host) -> Result<(), Failure> {
        let mut policy = self.policy;
        let ManagedCluster { trust, kubernetes, .. } = &policy.rules;
        let watcher = NodeWatcher {
            host,
            report,
            outside_renderer: host.get_outside_renderer(),
            trust: trust.clone(),
            kubernetes: kubernetes.clone(),
        };
        let Some(connection) = stop.undo.run_until_cancelled(Box::pin(watcher.find(&mut policy.rules))).await else {
            return Ok(());
        };
        policy.rules.state.keep_components(&policy.rules.policies.sources.own, host.defaults());
        watch(&watcher, connection?, policy.rules.endpoints.clone(), policy, stop).await
    }
}

impl NodeWatcher<'_> {
    /// Finds the cluster and creates its client. Waits for an API server that is away. For a cluster of a list it also
    /// waits for usable certificates: one that has expired must not keep the watcher from all the other clusters.
    async fn find(&self, cluster: &mut ManagedCluster) -> Result<ClusterAccess, Failure> {
        let mut told = None;
        loop {
            // The client comes first, so that the metrics show an expired certificate in any case.
            let connection = self.connect();
            let mut problem = match cluster.find(self.host).await.and(connection) {
                Err(failure) if failure.outcome == Outcome::Unreachable || self.get_name().is_some() => failure.problem,
                found => return found,
            };
            self.report(WatchEvent::Ready(false));
            if told.replace(problem.message.clone()).as_ref() != Some(&problem.message) {
                // The hints name flags, which a list does not have.
                if self.get_name().is_some() {
                    problem.hints.clear();
                }
                problem.message.push("; trying again");
                self.report(WatchEvent::Error(problem));
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Reports the watcher as ready for as long as a run takes, which has its own time limits.
    async fn stay_ready_during<T>(&self, run: impl Future<Output = T>) -> T {
        let mut run = Box::pin(run);
        loop {
            self.report(WatchEvent::Ready(true));
            if let Ok(ended) = timeout(READY_INTERVAL, &mut run).await {
                return ended;
            }
        }
    }
}

impl runner_watch::WatchHost for NodeWatcher<'_> {
    type Rules = ManagedCluster;

    fn get_name(&self) -> Option<&str> {
        self.report.get_name()
    }

    fn get_overload(&self) -> &Overload {
        self.report.get_overload()
    }

    fn report(&self, event: WatchEvent) {
        self.report.report(event);
    }

    fn get_outside_renderer(&self) -> &dyn Renderer {
        &*self.outside_renderer
    }

    fn connect(&self) -> Result<ClusterAccess, Failure> {
        self.report.report_certificate_expiry(self.trust.cert.as_deref().and_then(|path| pki::end_of(path).ok()));
        let client = self.trust.connect(self.host)?;
        let nobody = LockHolder { prefix: Some(self.host.defaults().lock_prefix.clone()), ..LockHolder::default() };
        Ok(ClusterAccess {
            lock: self.host.get_backend().create_lock(&client, nobody),
            cluster: client.cluster.clone(),
            records: client.cluster,
            disconnect: Arc::new(move |url| client.etcd.disconnect(url)),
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
    ) -> Result<Option<CurrentPolicy<ManagedCluster>>, Failure> {
        let progress = |text: &str| self.host.report_progress(text);
        let files = if is_forced { Files::Read } else { Files::ReadIfChanged };
        let Some(today) = Box::pin(before.refresh(stored, files, &progress)).await? else { return Ok(None) };
        if today.policies.sources.own.policies != before.policies.sources.own.policies {
            let (own, site) = (&today.policies.sources.own, today.open_site(today.endpoints.clone(), self.host)?);
            Box::pin(own.try_loading(ChangeKind::Promote, &site, &self.host.defaults().distribution)).await?;
        }
        describe_policy(today).map(Some)
    }

    fn get_limits(&self, cluster: &ManagedCluster) -> RunLimits {
        cluster.get_limits()
    }

    async fn execute(&self, cluster: &ManagedCluster, run: PlannedRun) -> Result<Outcome, Failure> {
        let PlannedRun { plan, task, interrupt } = run;
        let execute = async {
            match task {
                Task::Promote(promotion, consent) => {
                    cluster.promote(&plan, promotion, Some(consent), || interrupt, self.host).await
                }
                Task::Remove(removal) => cluster.remove(&plan, removal, || interrupt, self.host).await,
            }
        };
        let ended = self.stay_ready_during(execute).await;
        cluster.state.prune_watcher_runs();
        ended
    }

    fn load_notifiers(&self, cluster: &ManagedCluster, occasion: Occasion) -> Result<Arc<dyn PolicyEngine>, Problem> {
        let site = cluster.open_site(cluster.endpoints.clone(), self.host);
        let loaded = site.and_then(|site| cluster.policies.load_notifiers(occasion, site, self.host.defaults()));
        Ok(Arc::new(loaded.map_err(|failure| failure.problem)?))
    }

    async fn rehearse(
        &self,
        cluster: &ManagedCluster,
        client: &dyn Cluster,
        view: &View,
        keys: &PolicyKeys,
    ) -> RepairOutlook {
        let _turn = REHEARSAL_TURN.lock().await;
        let stage = Stage { client, view, keys, set: &cluster.policies, is_quick: false, at: None };
        let rehearsal = stage.rehearse(|| cluster.open_site(view.endpoints(), self.host), self.host.defaults()).await;

        let answer = |initiator| Some((initiator, rehearsal.is_allowed(initiator)?));
        let refusals = rehearsal
            .describe_repairs()
            .into_iter()
            .filter(|(_, is_refused)| *is_refused)
            .map(|(text, _)| Message::from(text));
        let left_out = rehearsal.left_out.iter().map(|problem| message!("a plugin is left out: {}", problem.message));
        RepairOutlook {
            answers: [InitiatorKind::Operator, InitiatorKind::Watcher].into_iter().filter_map(answer).collect(),
            obstacles: refusals.chain(left_out).collect(),
            unusable: rehearsal.unusable.first().cloned(),
        }
    }
}

/// Returns the policy as the watcher needs it. Fails if this cluster's watcher cannot work under that policy.
fn describe_policy(cluster: ManagedCluster) -> Result<CurrentPolicy<ManagedCluster>, Failure> {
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
    Ok(CurrentPolicy {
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
