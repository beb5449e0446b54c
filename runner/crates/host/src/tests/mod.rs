//! Tests of the host with hand-written components, in the text format.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use runner_core::message::Message;
use runner_core::message::testing::WithoutFlags;
use tempfile::TempDir;

use super::{Limits, Loading, PluginConfig, PluginSource, Plugins};
use runner_config::capabilities::NoCapabilities;
use runner_core::Problem;
use runner_core::event::{Event, EventKind, EventSink, Usage};
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::{Answer, PluginFault};
use runner_core::terms::{FaultKind, Mode, Step};
use text::{notifier, plain};

mod again;
mod calls;
mod compiling;
mod keeping;
mod loading;
mod pooling;
mod text;
mod wasi;

/// An event sink that keeps the events.
#[derive(Default)]
struct Seen(Mutex<Vec<EventKind>>);

/// Component files for one test.
struct Files(TempDir);

impl EventSink<Message> for Seen {
    fn emit(&self, event: Event<Message>) {
        let event = event.render(&WithoutFlags);
        self.0.lock().unwrap().push(event.kind);
    }
}

impl Seen {
    /// Returns what the plugins logged, as `level: text`.
    fn log(&self) -> Vec<String> {
        let line = |e: &EventKind| match e {
            EventKind::PluginLog { level, message, .. } => Some(format!("{level}: {message}")),
            _ => None,
        };
        self.0.lock().unwrap().iter().filter_map(line).collect()
    }

    /// Returns the size of each large component that was compiled.
    fn list_compiled(&self) -> Vec<u64> {
        let get_size = |event: &EventKind| match event {
            EventKind::PluginCompiling { bytes, .. } => Some(*bytes),
            _ => None,
        };
        self.0.lock().unwrap().iter().filter_map(get_size).collect()
    }

    /// Returns the notes of the plugin that was loaded.
    fn notes(&self) -> Vec<String> {
        let notes = |e: &EventKind| match e {
            EventKind::PluginLoaded { notes, .. } => Some(notes.clone()),
            _ => None,
        };
        self.0.lock().unwrap().iter().find_map(notes).unwrap_or_default()
    }
}

impl Files {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, bytes: &[u8]) -> PathBuf {
        let path = self.0.path().join(name);
        std::fs::write(&path, bytes).unwrap();
        path
    }

    fn component(&self, name: &str, text: &str) -> PluginConfig {
        let path = self.write(&format!("{name}.wasm"), &wat::parse_str(text).unwrap_or_else(|e| panic!("{e}\n{text}")));
        PluginConfig::new(PluginSource { path, name: None })
    }

    /// Writes the same component with a MiB that no code needs.
    fn large_component(&self, name: &str, text: &str) -> PluginConfig {
        let config = self.component(name, text);
        let mut large = std::fs::read(&config.path).unwrap();
        // A custom section: id 0, its length in LEB128, an empty name.
        large.extend([0, 0x81, 0x80, 0x40, 0]);
        large.resize(large.len() + (1 << 20), 0);
        std::fs::write(&config.path, large).unwrap();
        config
    }
}

/// Sends one event to the plugins.
async fn notify(plugins: &Plugins) -> Vec<(Result<(), PluginFault>, Usage)> {
    let event = Event::now(EventKind::StepStarted { step: Step::Discover });
    let answers = plugins.notify(Mode::Enforce, &CallFacts::default(), &[event], None).await;
    answers.into_iter().map(|Answer { result, usage, .. }| (result, usage)).collect()
}

/// Loads one plugin and sends it one event.
async fn call(config: PluginConfig, sink: &Arc<Seen>) -> (Result<(), PluginFault>, Usage) {
    let plugins = Plugins::load(vec![config], Loading::new(None, Arc::new(NoCapabilities), sink.clone()));
    plugins.ready().await.unwrap();
    notify(&plugins).await.remove(0)
}

fn within(config: PluginConfig, limits: Limits) -> PluginConfig {
    PluginConfig { limits, ..config }
}
