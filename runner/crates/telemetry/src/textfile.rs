//! The metrics of one command, as a file for node_exporter's textfile collector.

use std::collections::BTreeMap;
use std::fs::{self};
use std::io::{self};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use runner_core::event::EventSink;
use runner_core::whole_file;

use crate::gauges::{Gauges, LastRunGauges, create_registry, encode};
use crate::timeline::{EndedStep, Observer, PluginCall, Timeline};

/// The series of a file with this name have no label for it.
const USUAL_FILE_NAME: &str = "runner.prom";

/// Adds up the steps and plugin calls of a command, and writes them at its end.
pub struct Textfile {
    path: PathBuf,
    totals: SharedTotals,
}

/// How a command has ended.
pub struct FinishedCommand<'a> {
    /// The command's name, such as `join`.
    pub name: &'a str,
    /// Its exit status.
    pub exit_status: u8,
    /// How long it took.
    pub duration: Duration,
}

#[derive(Clone, Default)]
struct SharedTotals(Arc<Mutex<Totals>>);

#[derive(Default)]
struct Totals {
    steps: BTreeMap<String, Duration>,
    /// The number of calls of each plugin, and their time.
    plugins: BTreeMap<String, (u32, Duration)>,
}

impl Textfile {
    /// Touches no file yet.
    pub fn new(path: PathBuf) -> Self {
        Self { path, totals: SharedTotals::default() }
    }

    /// Returns where it is written.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns a reader for the events of one run.
    pub fn create_sink(&self) -> Arc<dyn EventSink> {
        Arc::new(Timeline::new(self.totals.clone()))
    }

    /// Replaces the file in one step.
    ///
    /// # Errors
    ///
    /// Fails if its folder cannot be written to, or if something other than a file is in its place.
    pub fn write(&self, command: &FinishedCommand<'_>) -> io::Result<()> {
        // The rename would replace a device or a link itself.
        if fs::symlink_metadata(&self.path).is_ok_and(|found| !found.is_file()) {
            return Err(io::Error::other("it is not a regular file"));
        }
        // The draft's name does not end in `.prom`, so the collector does not read it.
        whole_file::write_public(&self.path, self.render(command).as_bytes())
    }

    fn render(&self, command: &FinishedCommand<'_>) -> String {
        let mut registry = create_registry();
        let last_run = LastRunGauges::register(&mut registry);
        let mut register = |name, help| Gauges::register(&mut registry, name, help);
        let step_time = register("last_run_step_duration_seconds", "How long each step of the latest run took");
        let plugin_calls = register("last_run_plugin_calls", "How often the latest run called each plugin");
        let plugin_time = register("last_run_plugin_duration_seconds", "How long those calls took together");

        // node_exporter serves only one of two equal series.
        let name = self.path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut common = vec![("operation", command.name.to_owned())];
        common.extend((name != USUAL_FILE_NAME).then_some(("file", name)));
        last_run.set(&common, command.exit_status, SystemTime::now(), command.duration);
        let totals = self.totals.0.lock();
        for (step, duration) in &totals.steps {
            step_time.set(&[common.clone(), vec![("step", step.clone())]].concat(), duration.as_secs_f64());
        }
        for (plugin, (calls, duration)) in &totals.plugins {
            let labels = [common.clone(), vec![("plugin", plugin.clone())]].concat();
            plugin_calls.set(&labels, *calls);
            plugin_time.set(&labels, duration.as_secs_f64());
        }
        encode(&registry)
    }
}

impl SharedTotals {}

impl Observer for SharedTotals {
    fn end_step(&mut self, step: &EndedStep) {
        *self.0.lock().steps.entry(step.name.clone()).or_default() += step.duration;
    }

    fn end_call(&mut self, call: &PluginCall) {
        let mut totals = self.0.lock();
        let (calls, duration) = totals.plugins.entry(call.plugin.clone()).or_default();
        *calls += 1;
        *duration += call.usage.wall;
    }
}
