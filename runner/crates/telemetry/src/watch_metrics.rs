//! The page `/metrics` of a watcher.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
pub use prometheus_client::encoding::prometheus_text::CONTENT_TYPE;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use runner_core::cluster::AlarmKind;
use runner_core::event::EventSink;
use runner_core::policy::change::InitiatorKind;
use runner_core::terms::{Outcome, RunKind};
use runner_watch::{ClusterHealth, OldMemberCount, Overload, WatchEvent};
use tokio::time::Instant;

use crate::gauges::{Gauges, Labels, LastRunGauges, create_registry, encode};
use crate::timeline::{EndedStep, Observer, PluginCall, Timeline};

/// After how long a cluster's health is no longer shown. It is reported every few seconds while the cluster is watched.
const MAX_HEALTH_AGE: Duration = Duration::from_secs(30);

/// How long the first probes may take. Until then, a cluster that has not answered is not called unreachable.
const FIRST_PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// A step can wait for an approval for hours.
const STEP_BUCKETS: [f64; 10] = [0.01, 0.05, 0.25, 1.0, 5.0, 15.0, 60.0, 300.0, 1800.0, 14400.0];
const PLUGIN_BUCKETS: [f64; 8] = [0.001, 0.005, 0.025, 0.1, 0.5, 2.0, 10.0, 60.0];

const ALARMS: [(AlarmKind, &str); 3] =
    [(AlarmKind::Nospace, "nospace"), (AlarmKind::Corrupt, "corrupt"), (AlarmKind::Unknown, "unknown")];

type Histograms = Family<Labels, Histogram, fn() -> Histogram>;

/// The metrics of all clusters of a watcher.
pub struct WatchMetrics {
    version: &'static str,
    clusters: Mutex<BTreeMap<&'static str, ClusterState>>,
    runs: Family<Labels, Counter>,
    durations: Durations,
    overload: Overload,
}

/// These have no label for the cluster: a list may have a thousand.
#[derive(Clone)]
struct Durations {
    steps: Histograms,
    plugin_calls: Histograms,
}

#[derive(Default)]
struct ClusterState {
    added_at: Option<Instant>,
    health: Option<(ClusterHealth, Instant)>,
    wanted_voters: usize,
    /// In seconds since 1970.
    certificate_expiry: Option<i64>,
    is_blocked_by_policy: bool,
    has_unrecorded_change: Option<bool>,
    repairs: Vec<(InitiatorKind, bool)>,
    old_members: Option<OldMemberCount>,
    has_different_data: Option<bool>,
    run_began: Option<Instant>,
    last_run: Option<LastRun>,
}

struct LastRun {
    operation: RunKind,
    outcome: Outcome,
    ended_at: SystemTime,
    duration: Duration,
}

/// The gauges that depend on an answer of the cluster.
struct HealthGauges {
    voters: Gauges,
    healthy_voters: Gauges,
    lost_voters: Gauges,
    learners: Gauges,
    has_quorum: Gauges,
    alarm: Gauges,
    member_healthy: Gauges,
    member_lost: Gauges,
}

impl WatchMetrics {
    /// Creates the metrics of a program of this version.
    pub fn new(version: &'static str) -> Self {
        let durations = Durations {
            steps: Histograms::new_with_constructor(|| Histogram::new(STEP_BUCKETS)),
            plugin_calls: Histograms::new_with_constructor(|| Histogram::new(PLUGIN_BUCKETS)),
        };
        Self { version, clusters: Mutex::default(), runs: Family::default(), durations, overload: Overload::default() }
    }

    /// Returns where the watcher notes that it is too slow.
    pub fn get_overload(&self) -> &Overload {
        &self.overload
    }

    /// Takes the end of the watcher's client certificate in seconds since 1970, or `None` if it has none.
    pub fn set_certificate_expiry(&self, cluster: &'static str, expiry: Option<i64>) {
        self.clusters.lock().entry(cluster).or_default().certificate_expiry = expiry;
    }

    /// Takes what the watcher of this cluster reports.
    pub fn record(&self, cluster: &'static str, event: WatchEvent) {
        let mut clusters = self.clusters.lock();
        let state = clusters.entry(cluster).or_default();
        match event {
            WatchEvent::WantedVoters(voters) => {
                state.added_at.get_or_insert_with(Instant::now);
                state.wanted_voters = voters;
            }
            WatchEvent::Probed(health) => state.health = Some((health, Instant::now())),
            WatchEvent::OldMembers(count) => state.old_members = Some(count),
            WatchEvent::DataDiffers(differs) => state.has_different_data = Some(differs),
            WatchEvent::UnrecordedChange(has_change) => state.has_unrecorded_change = Some(has_change),
            WatchEvent::BlockedByPolicy(is_blocked) => state.is_blocked_by_policy = is_blocked,
            WatchEvent::Repairs(repairs) => state.repairs = repairs,
            WatchEvent::RunStarted => state.run_began = Some(Instant::now()),
            WatchEvent::RunEnded(operation, outcome) => {
                let labels = [("etcd_cluster", cluster), ("operation", operation.name()), ("outcome", outcome.name())];
                self.runs.get_or_create(&extend(&Vec::new(), labels)).inc();
                let duration = state.run_began.take().map(|began| began.elapsed()).unwrap_or_default();
                state.last_run = Some(LastRun { operation, outcome, ended_at: SystemTime::now(), duration });
            }
            WatchEvent::Message(_) | WatchEvent::Error(_) | WatchEvent::Ready(_) | WatchEvent::CanNotify(_) => {}
        }
    }

    /// Returns a reader for the events of one run.
    pub fn create_sink(&self) -> Arc<dyn EventSink> {
        Arc::new(Timeline::new(self.durations.clone()))
    }

    /// Returns the page. `is_ready` tells whether the watcher can act on a cluster.
    pub fn render(&self, is_ready: impl Fn(&str) -> bool) -> String {
        let mut registry = create_registry();
        let mut register = |name, help| Gauges::register(&mut registry, name, help);
        let build = register("build_info", "Always 1, with the program's version");
        let ready = register("watcher_ready", "Whether the watcher could read the cluster at its last look");
        let overloaded = register("watcher_overloaded", "Whether the watcher was too slow to look within the last minute");
        let reachable = register("cluster_reachable", "Whether any voter answers the watcher");
        let wanted = register("wanted_voters", "How many voters the cluster is to have");
        let blocked =
            register("watcher_blocked_by_policy", "Whether the watcher's policy is unusable, or not the required one");
        let repair_allowed =
            register("repair_allowed", "Whether the policy would let this initiator replace any one dead voter");
        let running = register("run_in_progress", "Whether a promotion or a removal is under way");
        let expiry = register("client_certificate_expiry_timestamp_seconds", "When the watcher's certificate for etcd ends");
        let old_left =
            register("old_members", "Members that a recovery has left behind, and whose nodes nobody has cleaned");
        let old_running = register("old_members_running", "Old members at whose addresses an etcd runs");
        let unrecorded = register("unrecorded_change", "Whether a change in the last hour may have got past the policy");
        let data_differs = register("data_differs", "Whether the voters have different revisions or member lists");
        let health_gauges = HealthGauges::register(&mut registry);
        let last_run = LastRunGauges::register(&mut registry);
        registry.register("runs", "Promotions and removals that have ended", self.runs.clone());
        registry.register("step_duration_seconds", "How long the steps of runs took", self.durations.steps.clone());
        registry.register(
            "plugin_call_duration_seconds",
            "How long plugins' calls took",
            self.durations.plugin_calls.clone(),
        );

        build.set(&vec![("version", self.version.to_owned())], 1);
        overloaded.set(&Vec::new(), self.overload.is_present());
        for (cluster, state) in self.clusters.lock().iter() {
            let labels = vec![("etcd_cluster", (*cluster).to_owned())];
            let health = state.health.as_ref().filter(|(health, at)| health.is_reachable && at.elapsed() < MAX_HEALTH_AGE);
            ready.set(&labels, is_ready(cluster));
            if state.health.is_some() || state.added_at.is_none_or(|at| at.elapsed() >= FIRST_PROBE_TIMEOUT) {
                reachable.set(&labels, health.is_some());
            }
            wanted.set(&labels, state.wanted_voters as f64);
            blocked.set(&labels, state.is_blocked_by_policy);
            for (initiator, is_allowed) in &state.repairs {
                repair_allowed.set(&[&labels[..], &[("initiator", initiator.to_string())]].concat(), *is_allowed);
            }
            running.set(&labels, state.run_began.is_some());
            if let Some(seconds) = state.certificate_expiry {
                expiry.set(&labels, seconds as f64);
            }
            if let Some(has_change) = state.has_unrecorded_change {
                unrecorded.set(&labels, has_change);
            }
            if let Some(differs) = state.has_different_data {
                data_differs.set(&labels, differs);
            }
            if let Some(count) = state.old_members {
                old_left.set(&labels, count.left as f64);
                old_running.set(&labels, count.running as f64);
            }
            if let Some((health, _)) = health {
                health_gauges.set(&labels, health);
            }
            if let Some(run) = &state.last_run {
                let labels = extend(&labels, [("operation", run.operation.name())]);
                last_run.set(&labels, run.outcome.exit_status(), run.ended_at, run.duration);
            }
        }
        encode(&registry)
    }
}

impl HealthGauges {
    fn register(registry: &mut Registry) -> Self {
        let mut register = |name, help| Gauges::register(registry, name, help);
        Self {
            voters: register("voters", "Voters in the member list"),
            healthy_voters: register("healthy_voters", "Voters that know a leader and apply new entries"),
            lost_voters: register("lost_voters", "Voters that show no sign of life"),
            learners: register("learners", "Learners in the member list"),
            has_quorum: register("has_quorum", "Whether most voters are alive and have a leader"),
            alarm: register("etcd_alarm", "Whether this alarm is raised"),
            member_healthy: register("member_healthy", "Whether the member knows a leader and applies new entries"),
            member_lost: register("member_lost", "Whether the voter shows no sign of life"),
        }
    }

    fn set(&self, cluster: &Labels, health: &ClusterHealth) {
        let voters = || health.members.iter().filter(|seen| seen.member.voter());
        self.voters.set(cluster, voters().count() as f64);
        self.healthy_voters.set(cluster, voters().filter(|voter| voter.is_healthy).count() as f64);
        self.lost_voters.set(cluster, voters().filter(|voter| voter.is_lost).count() as f64);
        self.learners.set(cluster, (health.members.len() - voters().count()) as f64);
        self.has_quorum.set(cluster, health.has_quorum);
        for (kind, name) in ALARMS {
            self.alarm.set(&extend(cluster, [("alarm", name)]), health.alarms.contains(&kind));
        }

        for seen in &health.members {
            let member = &seen.member;
            // Two members can have the same name.
            let labels = extend(cluster, [("member", &member.label()), ("member_id", &member.id.to_string())]);
            let role = if member.voter() { "voter" } else { "learner" };
            self.member_healthy.set(&extend(&labels, [("role", role)]), seen.is_healthy);
            if member.voter() {
                self.member_lost.set(&labels, seen.is_lost);
            }
        }
    }
}

impl Observer for Durations {
    fn end_step(&mut self, step: &EndedStep) {
        self.steps.get_or_create(&vec![("step", step.name.clone())]).observe(step.duration.as_secs_f64());
    }

    fn end_call(&mut self, call: &PluginCall) {
        let labels = vec![("plugin", call.plugin.clone()), ("verdict", call.verdict.name().to_owned())];
        self.plugin_calls.get_or_create(&labels).observe(call.usage.wall.as_secs_f64());
    }
}

fn extend<const N: usize>(labels: &Labels, more: [(&'static str, &str); N]) -> Labels {
    labels.iter().cloned().chain(more.map(|(name, value)| (name, value.to_owned()))).collect()
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::{Member, MemberId};
    use runner_watch::MemberHealth;

    use super::*;

    fn make_health(names: &[&str]) -> ClusterHealth {
        let members = names.iter().zip(1..).map(|(name, id)| {
            let name = (*name).to_owned();
            let member = Member { id: MemberId(id), name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
            MemberHealth { member, is_healthy: true, is_lost: false }
        });
        ClusterHealth { members: members.collect(), is_reachable: true, has_quorum: true, alarms: vec![AlarmKind::Nospace] }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_is_not_unreachable_before_it_could_answer() {
        let metrics = WatchMetrics::new("1");
        metrics.record("a", WatchEvent::WantedVoters(3));
        assert!(!metrics.render(|_| true).contains("runner_cluster_reachable{"));

        tokio::time::sleep(FIRST_PROBE_TIMEOUT).await;
        metrics.record("a", WatchEvent::WantedVoters(5));
        assert!(metrics.render(|_| true).contains(r#"runner_cluster_reachable{etcd_cluster="a"} 0"#));
    }

    #[tokio::test(start_paused = true)]
    async fn series_end_with_their_member_and_with_the_news_of_their_cluster() {
        let metrics = WatchMetrics::new("1");
        metrics.record("a", WatchEvent::Probed(make_health(&["stays", "\"} 7 leaves"])));
        metrics.record("b", WatchEvent::Probed(make_health(&["other"])));
        let page = metrics.render(|_| true);
        assert!(page.contains(r#"runner_member_lost{etcd_cluster="a",member="\"} 7 leaves",member_id="2"} 0"#), "{page}");
        assert!(page.contains(r#"runner_etcd_alarm{etcd_cluster="b",alarm="nospace"} 1"#), "{page}");

        tokio::time::sleep(MAX_HEALTH_AGE).await;
        metrics.record("a", WatchEvent::Probed(make_health(&["stays"])));
        let page = metrics.render(|_| true);
        assert!(page.contains("stays") && !page.contains("leaves"), "{page}");
        assert!(page.contains(r#"runner_cluster_reachable{etcd_cluster="b"} 0"#), "{page}");
        assert!(!page.contains(r#"runner_has_quorum{etcd_cluster="b"}"#), "{page}");
    }
}
