//! Measures plugins in several languages, beside what wasmtime alone takes to make an instance of the same component.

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
use wasmtime::component::{Component, InstancePre, Linker};
use wasmtime::{Engine, Store};

use super::{facts, micros};
use crate::stats::Spread;

/// The time that an instance without runner sees.
const CLOCK_MS: u64 = 1_700_000_000_000;

/// The figures of one plugin. Times are in microseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Language {
    /// The name of the component's file.
    pub(crate) name: String,
    /// The time for a new instance by wasmtime with its default settings, without any call.
    pub(crate) instance: Spread,
    /// The time for a decision by the plugin, in a fresh instance with every limit on.
    pub(crate) call: Spread,
    /// `call` divided by `instance` in the same round.
    pub(crate) call_by_instance: Spread,
}

/// Measures each of these promotion plugins `rounds` times. Compiling a large one takes half a minute.
pub(crate) async fn measure(components: &[PathBuf], cache: &Path, rounds: usize) -> Result<Vec<Language>> {
    let mut all = Vec::new();
    for component in components {
        let name = component.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        eprintln!("bench: {rounds} decisions by {name}");
        all.push(one(name, component, cache, rounds).await?);
    }
    Ok(all)
}

async fn one(name: String, component: &Path, cache: &Path, rounds: usize) -> Result<Language> {
    let bare = prepared(component).map_err(|error| anyhow!("wasmtime cannot load {}: {error:#}", component.display()))?;
    let config = PluginConfig::new(PluginSource { path: component.to_owned(), name: None });
    let plugins =
        Plugins::load(vec![config], Loading::new(Some(cache.to_owned()), Arc::new(NoCapabilities), Arc::new(NullSink)));
    plugins.ready().await.map_err(|problem| anyhow!(problem.message.plain()))?;
    let (view, candidate) = facts::view();
    let window: Arc<[Sample]> = facts::window().into();
    let (mut instances, mut calls) = (Vec::new(), Vec::new());
    // The first round has cold caches and does not count.
    for round in 0..=rounds {
        let began = Instant::now();
        let mut store = Store::new(bare.engine(), ());
        bare.instantiate(&mut store).map_err(|error| anyhow!("wasmtime cannot start {name}: {error:#}"))?;
        drop(store);
        let instance = micros(began);
        let began = Instant::now();
        let answers = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view, candidate, &window).await;
        let call = micros(began);
        ensure!(answers.len() == 1 && matches!(answers[0].result, Ok(Verdict::Approve)), "{name} said {answers:?}");
        if round > 0 {
            instances.push(instance);
            calls.push(call);
        }
    }
    let spread = |values: &[f64]| Spread::of(values.iter().copied()).context("at least one round");
    let call_by_instance = Spread::ratio(&calls, &instances).context("at least one round")?;
    Ok(Language { name, instance: spread(&instances)?, call: spread(&calls)?, call_by_instance })
}

/// Compiles the component, and links each of its imports to a function that fails, but for the clock and random bytes: Go
/// reads both at its start.
fn prepared(component: &Path) -> wasmtime::Result<InstancePre<()>> {
    let engine = Engine::default();
    let component = Component::from_file(&engine, component)?;
    let mut linker = Linker::new(&engine);
    linker.define_unknown_imports_as_traps(&component)?;
    linker.allow_shadowing(true);
    for (name, _) in component.component_type().imports(&engine) {
        if name.starts_with("runner:plugin/clock@") {
            linker.instance(name)?.func_wrap("now-ms", |_, (): ()| Ok((CLOCK_MS,)))?;
        } else if name.starts_with("runner:plugin/random@") {
            linker.instance(name)?.func_wrap("bytes", |_, (length,): (u32,)| Ok((vec![1_u8; length as usize],)))?;
        }
    }
    linker.instantiate_pre(&component)
}
