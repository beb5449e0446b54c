//! Measures a decision by a rule in CEL and in Rego. The components take turns, so that two builds can be compared.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context, Result, anyhow, ensure};
use runner_config::capabilities::NoCapabilities;
use runner_core::event::NullSink;
use runner_core::message::testing::Plain as _;
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::{Sample, Verdict};
use runner_core::terms::Mode;
use runner_host::{Loading, PluginConfig, PluginSource, Plugins};
use serde::Serialize;
use serde_json::json;

use super::{facts, micros};
use crate::stats::Spread;

const BUILT_IN: [&str; 2] = ["cel-rules.wasm", "rego.wasm"];

const CEL_RULE: &str = "window.size() >= 5 && window.newest(5).all(s, s.lag <= 100) && candidate.name.matches('.*')";
const REGO_RULE: &str = r#"package main
wait if count(input.window) < 5
wait if { some s in array.slice(input.window, count(input.window) - 5, count(input.window)); s.lag > 100 }
wait if not regex.match(".*", input.candidate.name)"#;

/// How many modules are loaded, each with one rule.
const MODULE_COUNTS: [usize; 3] = [100, 400, 1600];
const LOADING_ROUNDS: usize = 5;

/// The time of a call of one component, in microseconds.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct RuleCall {
    pub(crate) name: String,
    pub(crate) time: Spread,
}

/// Measures the built-in components and the further ones `rounds` times.
pub(crate) async fn measure(further: &[PathBuf], cache: &Path, rounds: usize) -> Result<Vec<RuleCall>> {
    let built_in = BUILT_IN.map(|name| runner_harness::repository().join("plugins/builtin").join(name));
    let mut all = Vec::new();
    for path in built_in.iter().chain(further) {
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let mut config = PluginConfig::new(PluginSource { path: path.clone(), name: None });
        config.settings = if name.contains("rego") {
            json!({ "modules": [REGO_RULE] })
        } else {
            json!({ "promotion": [{ "expression": CEL_RULE }] })
        };
        let plugins =
            Plugins::load(vec![config], Loading::new(Some(cache.to_owned()), Arc::new(NoCapabilities), Arc::new(NullSink)));
        plugins.ready().await.map_err(|problem| anyhow!(problem.message.plain()))?;
        all.push((name, plugins, Vec::new()));
    }
    let (view, candidate) = facts::view();
    let window: Arc<[Sample]> = facts::window().into();
    for _ in 0..=rounds {
        for (name, plugins, times) in &mut all {
            let began = Instant::now();
            let answers = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view, candidate, &window).await;
            times.push(micros(began));
            ensure!(answers.len() == 1 && matches!(answers[0].result, Ok(Verdict::Approve)), "{name} said {answers:?}");
        }
    }
    // The first round has cold caches and does not count.
    let sum_up = |(name, _, times): (_, _, Vec<f64>)| Some(RuleCall { name, time: Spread::of(times.into_iter().skip(1))? });
    all.into_iter().map(sum_up).collect::<Option<_>>().context("at least one round")
}

/// Measures how the time to load the built-in Rego plugin grows with the number of modules.
pub(crate) async fn measure_loading(cache: &Path) -> Result<Vec<RuleCall>> {
    let mut all = Vec::new();
    for count in MODULE_COUNTS {
        let write_module = |n| format!("package main\ndeny_{n} contains \"no\" if input.newcomer.name == \"cp-{n}\"");
        let mut config = PluginConfig::new(PluginSource { path: "builtin:rego".into(), name: None });
        config.settings = json!({ "modules": Vec::from_iter((0..count).map(write_module)) });
        config.limits.cpu = config.limits.wall;
        let mut times = Vec::new();
        for _ in 0..LOADING_ROUNDS {
            let began = Instant::now();
            let plugins = Plugins::load(
                vec![config.clone()],
                Loading::new(Some(cache.to_owned()), Arc::new(NoCapabilities), Arc::new(NullSink)),
            );
            plugins.ready().await.map_err(|problem| anyhow!(problem.message.plain()))?;
            times.push(micros(began));
        }
        all.extend(Spread::of(times).map(|time| RuleCall { name: format!("rego, loading {count} modules"), time }));
    }
    Ok(all)
}
