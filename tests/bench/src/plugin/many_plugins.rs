//! Measures many plugins at once: what it costs to load them, and to put one sample to all of them.

use std::path::Path;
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

use super::{facts, micros};
use crate::stats::Spread;

/// The numbers of plugins that are measured.
const CROWDS: [usize; 3] = [1, 10, 100];

/// The figures for one number of plugins. Times are in microseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ManyPlugins {
    pub(crate) plugins: usize,
    /// The time until all of them are ready, with compiled code from the cache: engine, files, linking, one instance of
    /// each to compare types, and one to check settings.
    pub(crate) load: Spread,
    /// The time to put one sample to all of them.
    pub(crate) sample: Spread,
    /// How much the process grew while they were loaded and asked, in KiB: the maximum of all rounds.
    pub(crate) grown_kib: u64,
}

impl ManyPlugins {
    /// Returns the time to load, divided by the number of plugins: microseconds, by medians.
    pub(crate) fn load_each(&self) -> f64 {
        self.load.median / self.plugins as f64
    }

    /// Returns the time of a sample, divided by the number of plugins: microseconds, by medians.
    pub(crate) fn sample_each(&self) -> f64 {
        self.sample.median / self.plugins as f64
    }
}

/// Loads each number of plugins `rounds` times, in turns, and asks them `rounds` times after each load.
pub(crate) async fn measure(component: &Path, cache: &Path, rounds: usize) -> Result<Vec<ManyPlugins>> {
    let (view, candidate) = facts::view();
    let window: Arc<[Sample]> = facts::window().into();
    let mut loads = vec![Vec::new(); CROWDS.len()];
    let mut samples = vec![Vec::new(); CROWDS.len()];
    let mut grown = [0; CROWDS.len()];
    // The first round has cold caches and does not count.
    for round in 0..=rounds {
        for (i, count) in CROWDS.into_iter().enumerate() {
            let source = PluginSource { path: component.to_owned(), name: None };
            let config = |n| PluginConfig { name: format!("plugin-{n}"), ..PluginConfig::new(source.clone()) };
            let before = resident_kib()?;
            let began = Instant::now();
            let configs = (0..count).map(config).collect();
            let plugins =
                Plugins::load(configs, Loading::new(Some(cache.to_owned()), Arc::new(NoCapabilities), Arc::new(NullSink)));
            plugins.ready().await.map_err(|problem| anyhow!(problem.message.plain()))?;
            let load = micros(began);
            for _ in 0..rounds {
                let began = Instant::now();
                let answers = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view, candidate, &window).await;
                let sample = micros(began);
                let approved = answers.iter().filter(|a| matches!(a.result, Ok(Verdict::Approve))).count();
                ensure!(approved == count, "{approved} of {count} plugins approved");
                if round > 0 {
                    samples[i].push(sample);
                }
            }
            grown[i] = grown[i].max(resident_kib()?.saturating_sub(before));
            if round > 0 {
                loads[i].push(load);
            }
        }
    }
    let crowd = |(i, plugins)| {
        let spread = |values: &Vec<f64>| Spread::of(values.iter().copied()).context("at least one round");
        Ok(ManyPlugins { plugins, load: spread(&loads[i])?, sample: spread(&samples[i])?, grown_kib: grown[i] })
    };
    CROWDS.into_iter().enumerate().map(crowd).collect()
}

/// Returns the resident memory of this process, in KiB.
fn resident_kib() -> Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|l| l.strip_prefix("VmRSS:")).context("VmRSS in /proc/self/status")?;
    line.trim().trim_end_matches(" kB").parse().context("a number of kB")
}
