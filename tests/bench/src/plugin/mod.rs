//! Measures one decision, which a plugin in a fresh instance and exec hooks that read JSON make in turns.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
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
use serde_json::{Value, json};

use crate::stats::Spread;
use webhook::Webhook;

pub(crate) mod languages;
pub(crate) mod many_plugins;
pub(crate) mod rules;

mod facts;
mod webhook;

/// The defaults of `steady-sync`: `maxLag`, `samples` and `forMs`.
const SETTINGS: (u64, usize, u64) = (100, 5, 200);
/// How many rounds pass between two decisions in Python. The interpreter is slow, and only measured for reference.
const PYTHON_EVERY: usize = 10;

/// The time of the decision, in microseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Decisions {
    /// By the plugin, in a fresh instance with all limits on.
    pub(crate) plugin: Spread,
    /// By a webhook on this machine, over a connection that stays open.
    pub(crate) webhook: Spread,
    /// The webhook's time divided by the plugin's in the same round.
    pub(crate) webhook_by_plugin: Spread,
    /// By a compiled program that does nothing else.
    pub(crate) hook: Spread,
    /// By python3, or `None` if it is not installed.
    pub(crate) python: Option<Spread>,
    /// The compiled hook's time divided by the plugin's in the same round.
    pub(crate) hook_by_plugin: Spread,
}

/// Measures `rounds` decisions by the plugin and by the exec hooks.
pub(crate) async fn measure(steady_sync: &Path, cache: &Path, hook: &Path, rounds: usize) -> Result<Decisions> {
    let config = PluginConfig::new(PluginSource { path: steady_sync.to_owned(), name: None });
    let plugins =
        Plugins::load(vec![config], Loading::new(Some(cache.to_owned()), Arc::new(NoCapabilities), Arc::new(NullSink)));
    plugins.ready().await.map_err(|problem| anyhow!(problem.message.plain()))?;
    let (view, candidate) = facts::view();
    let window: Arc<[Sample]> = facts::window().into();
    let python = python();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/src/plugin/hook.py");

    let mut webhook = Webhook::start(hook)?;
    let mut by_webhook = Vec::new();
    let (mut by_plugin, mut by_hook, mut by_python) = (Vec::new(), Vec::new(), Vec::new());
    // The first rounds have cold caches on both sides and do not count.
    for round in 0..rounds + 5 {
        let began = Instant::now();
        let answers = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view, candidate, &window).await;
        let plugin = micros(began);
        ensure!(answers.len() == 1 && matches!(answers[0].result, Ok(Verdict::Approve)), "the plugin said {answers:?}");
        let over_http = webhook.ask(&window)?;
        let compiled = ask(Command::new(hook), &window)?;
        let interpreted = match &python {
            Some(python) if round % PYTHON_EVERY == 0 => {
                let mut command = Command::new(python);
                command.args(["-S", "-E", script]);
                Some(ask(command, &window)?)
            }
            _ => None,
        };
        if round >= 5 {
            by_plugin.push(plugin);
            by_webhook.push(over_http);
            by_hook.push(compiled);
            by_python.extend(interpreted);
        }
    }
    let spread = |values: &[f64]| Spread::of(values.iter().copied()).context("at least one round");
    Ok(Decisions {
        plugin: spread(&by_plugin)?,
        webhook: spread(&by_webhook)?,
        webhook_by_plugin: Spread::ratio(&by_webhook, &by_plugin).context("at least one round")?,
        hook: spread(&by_hook)?,
        python: Spread::of(by_python),
        hook_by_plugin: Spread::ratio(&by_hook, &by_plugin).context("at least one round")?,
    })
}

/// Starts the hook, sends it the question, reads its answer and waits for its end. Returns the time in microseconds.
/// This includes writing the question, because an exec hook needs the facts as JSON.
fn ask(mut command: Command, window: &[Sample]) -> Result<f64> {
    let began = Instant::now();
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().context("the hook starts")?;
    let question = serde_json::to_vec(&question(window))?;
    child.stdin.take().context("its input")?.write_all(&question)?;
    let output = child.wait_with_output()?;
    let answer: Value = serde_json::from_slice(&output.stdout).context("the hook answers with JSON")?;
    let took = micros(began);
    ensure!(answer["verdict"] == "approve", "the hook said {answer}");
    Ok(took)
}

fn question(window: &[Sample]) -> Value {
    let (max_lag, samples, for_ms) = SETTINGS;
    let sample = |s: &Sample| {
        json!({
            "atMs": s.at.as_millisecond(), "leaderIndex": s.leader_index, "appliedIndex": s.applied_index,
            "leader": s.leader, "term": s.term, "reachable": s.reachable,
        })
    };
    let window: Vec<Value> = window.iter().map(sample).collect();
    json!({ "settings": { "maxLag": max_lag, "samples": samples, "forMs": for_ms }, "window": window })
}

/// Returns the Python interpreter itself, because a version manager may have put a slow script in its place.
fn python() -> Option<PathBuf> {
    let asked = Command::new("python3").args(["-S", "-E", "-c", "import sys; print(sys.executable)"]).output().ok()?;
    let path = PathBuf::from(String::from_utf8(asked.stdout).ok()?.trim());
    path.is_file().then_some(path)
}

fn micros(began: Instant) -> f64 {
    began.elapsed().as_secs_f64() * 1e6
}
