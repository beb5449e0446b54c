//! What the built-in plugins say about themselves, and what the host makes of it. Each is loaded from a file, as a vendor's would be.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse, NoCapabilities};
use runner_config::grants::Grants;
use runner_core::cluster::metrics::{MetricQuery, Series};
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::message::Message;
use runner_core::policy::change::{Change, ChangeKind, Triggers};
use runner_core::policy::summary::PluginEntry;
use runner_harness::{Scratch, compiled_plugins};
use runner_host::{Builtin, Input, Loading, PluginConfig, PluginSource, Plugins, Role};
use serde_json::{Value, json};

/// Counts the warnings about doubtful rules.
#[derive(Default)]
struct Doubts(AtomicUsize);

impl EventSink<Message> for Doubts {
    fn emit(&self, event: Event<Message>) {
        if matches!(&event.kind, EventKind::Finding { code, .. } if code == "rule-doubtful") {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
}

fn copy_builtin(scratch: &Scratch, name: &str, settings: Value) -> PluginConfig {
    let builtin = Builtin::find(Path::new(&format!("builtin:{name}"))).unwrap();
    let path = scratch.write("own.wasm", builtin.component.0);
    PluginConfig { settings, ..PluginConfig::new(PluginSource { path, name: None }) }
}

/// `setting` is `modules` for a rule in Rego.
fn configure_rule(scratch: &Scratch, setting: &str, rule: &str) -> PluginConfig {
    if setting == "modules" {
        return copy_builtin(scratch, "rego", json!({ "modules": [format!("package etcd\n{rule}")] }));
    }
    let variables = json!([{ "name": "name", "expression": "'p99'" }]);
    copy_builtin(scratch, "cel-rules", json!({ setting: [{ "expression": rule }], "variables": variables }))
}

async fn load(config: PluginConfig) -> (Plugins, Arc<Doubts>) {
    let sink = Arc::new(Doubts::default());
    let plugins = Plugins::load(vec![config], Loading::new(compiled_plugins(), Arc::new(NoCapabilities), sink.clone()));
    plugins.ready().await.unwrap();
    (plugins, sink)
}

#[tokio::test]
async fn a_metric_that_can_never_be_read_is_a_mistake() {
    let scratch = Scratch::new();
    let series = Series { name: "fsync_seconds".to_owned(), labels: [].into() };
    let query =
        |quantile| MetricQuery { series: series.clone(), window: Duration::from_secs(10), quantile, is_awaited: true };
    for (setting, rule, mistakes, doubts) in [
        ("promotion", "candidate.metric('p99').quantile < 0.016", 0, 0),
        ("promotion", "candidate.metric('p99').quantile < 16.0 / 1000.0", 0, 0),
        ("promotion", "candidate.metric('p99').quantile * 1000.0 < 16", 0, 0),
        ("promotion", "candidate.metric(variables.name).quantile < 0.016", 0, 0),
        ("promotion", "candidate.metric('plain').rate > 16", 0, 0),
        ("promotion", "candidate.name != \"a.metric('p9')\"", 0, 0),
        ("checks", "cluster.members.all(m, m.metric('plain').value > 0)", 0, 0),
        ("modules", "# runner.metric(m, \"old\")\nwait if runner.metric(input.candidate, \"p99\").quantile > 0.016", 0, 0),
        ("promotion", "candidate.metric('p9').quantile < 0.016", 1, 0),
        ("promotion", "candidate.metric(\"plain\").quantile < 0.016", 1, 0),
        ("promotion", "candidate.metric('p99').quantile <= 16", 0, 1),
        ("promotion", "candidate.metric('p99').quantile <= 16u", 0, 1),
        ("checks", "cluster.members.all(m, m.metric('p99').quantile < 0.5)", 1, 0),
        ("modules", "wait if runner.metric(input.candidate, \"p9\").value > 1", 1, 0),
        ("modules", "wait if runner.metric(input.candidate, \"p99\").quantile > 16", 0, 1),
    ] {
        let mut config = configure_rule(&scratch, setting, rule);
        config.terms.metrics = [("p99".to_owned(), query(Some(0.99))), ("plain".to_owned(), query(None))].into();
        let (plugins, sink) = load(config).await;
        let found = plugins.wait_until_loaded(&Change::of_kind(ChangeKind::Join)).await.mistakes;
        assert_eq!((found.len(), sink.0.load(Ordering::Relaxed)), (mistakes, doubts), "{rule}: {found:?}");
    }
}

#[tokio::test]
async fn only_the_rules_count_and_not_their_comments_or_messages() {
    let scratch = Scratch::new();
    for (setting, rule, idle_role, reads_clock) in [
        ("checks", "newcomer.name != 'not now'", Role::Promotion, false),
        ("checks", "time.getHours() < 18", Role::Promotion, true),
        ("promotion", "now > 0", Role::HealthCheck, true),
        ("modules", "# no time to wait\ndeny contains \"wait for now\" if input.cluster.quorum > 9", Role::Promotion, false),
        ("modules", "# deny nothing\nwait if time.now_ns() < 1", Role::HealthCheck, true),
        ("modules", "import input.now as began\ndeny if began < 1", Role::Promotion, true),
    ] {
        let (plugins, _) = load(configure_rule(&scratch, setting, rule)).await;
        let description = plugins.find_description("own").await.unwrap();
        let idle_roles: Vec<Role> = Role::ALL.into_iter().filter(|role| description.is_idle(*role)).collect();
        assert_eq!((idle_roles, description.reads(Input::Clock)), (vec![idle_role], reads_clock), "{rule}");
    }
}

#[tokio::test]
async fn a_removal_skips_what_says_that_it_is_only_about_joins() {
    let scratch = Scratch::new();
    let guard = Triggers { guards_working_voters: true, ..Triggers::default() };
    let listed = Triggers { operations: Some(vec![ChangeKind::Remove]), ..Triggers::default() };
    let promotion_rule = json!({ "promotion": [{ "expression": "true" }] });
    for (name, settings, triggers, is_skipped) in [
        ("time-offset", json!({}), &guard, true),
        ("time-offset", json!({}), &listed, false),
        ("version-window", json!({}), &guard, false),
        ("cel-rules", json!({ "checks": [{ "expression": "true" }] }), &guard, false),
        ("cel-rules", promotion_rule.clone(), &guard, true),
        ("cel-rules", promotion_rule, &listed, true),
    ] {
        let mut config = copy_builtin(&scratch, name, settings);
        config.grants = serde_json::from_value(json!({ "probes": { "members": true } })).unwrap();
        let entry = PluginEntry { name: config.name.clone(), triggers: triggers.clone(), ..PluginEntry::default() };
        let plugins = load(config).await.0.with_entries(&[entry], Arc::default());
        let readiness = plugins.wait_until_loaded(&Change::of_kind(ChangeKind::Remove)).await;
        let counts = (readiness.skipped_plugins.len(), readiness.notes.len());
        assert_eq!(counts, (usize::from(is_skipped), usize::from(is_skipped)), "{name} with {triggers:?}");
    }
}

#[tokio::test]
async fn a_misspelt_check_beside_a_promotion_rule_stops_a_removal() {
    let rules = "wait if input.candidate.name == \"\"\ndenyRemoval contains \"no\" if input.cluster.quorum < 9";
    let scratch = Scratch::new();
    let triggers = Triggers { guards_working_voters: true, ..Triggers::default() };
    let entry = PluginEntry { name: "own".to_owned(), triggers, ..PluginEntry::default() };
    let plugins = load(configure_rule(&scratch, "modules", rules)).await.0.with_entries(&[entry], Arc::default());
    let readiness = plugins.wait_until_loaded(&Change::of_kind(ChangeKind::Remove)).await;
    assert!(readiness.mistakes[0].has_say && readiness.skipped_plugins.is_empty());
}

#[tokio::test]
async fn a_notifier_whose_secret_cannot_be_read_still_needs_its_alerts_repeated() {
    struct WithoutSecrets;

    #[async_trait]
    impl CapabilityProvider for WithoutSecrets {
        async fn answer(&self, _: &str, _: &Grants, _: &HostRequest, _: usize) -> Result<HostResponse, HostError> {
            Err(HostError::denied("nothing answers"))
        }

        async fn prepare(&self, _: &str, _: &Grants) -> Result<Vec<(String, String)>, HostError> {
            Err(HostError::denied("the secret cannot be read"))
        }
    }

    let scratch = Scratch::new();
    for (format, repeats_alerts) in [("alertmanager", true), ("slack", false)] {
        let mut config = copy_builtin(&scratch, "webhook", json!({ "format": format }));
        let grants = json!({ "http": [{ "hosts": ["alerts.example.com"] }], "secrets": { "url": { "file": "/none" } } });
        config.grants = serde_json::from_value(grants).unwrap();
        let loading = Loading::new(compiled_plugins(), Arc::new(WithoutSecrets), Arc::new(Doubts::default()));
        let readiness = Plugins::load(vec![config], loading).wait_until_loaded(&Change::default()).await;
        assert_eq!((readiness.unusable.len(), readiness.repeats_alerts), (1, repeats_alerts), "{format}");
    }
}

#[tokio::test]
async fn a_notifier_that_could_not_be_described_may_need_its_alerts_repeated() {
    let scratch = Scratch::new();
    // Without its grants, neither plugin is linked.
    for (name, repeats_alerts) in [("webhook", true), ("time-offset", false)] {
        let loading = Loading::new(compiled_plugins(), Arc::new(NoCapabilities), Arc::new(Doubts::default()));
        let plugins = Plugins::load(vec![copy_builtin(&scratch, name, json!({}))], loading);
        let readiness = plugins.wait_until_loaded(&Change::default()).await;
        assert_eq!((readiness.unusable.len(), readiness.repeats_alerts), (1, repeats_alerts), "{name}");
    }
}
