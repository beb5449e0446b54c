//! Reports a run to Kubernetes: Events on the Node, and the node's entry in the progress ConfigMap. This happens in the
//! background, so that neither a slow API nor a dead one holds up a join; only the end of the run waits for it, once
//! and not long.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::api::events::v1::Event as NodeEvent;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::{Api, ApiError, Names, ObjectChange, WarningLog};
pub use entry::ProgressEntry;
use run_progress::RunProgress;
use runner_core::clock;
use runner_core::event::{Event, EventSink};

mod entry;
mod events;
mod run_progress;

/// How many Events wait for an API that does not answer; beyond that, the oldest are dropped. A run makes five.
const QUEUE: usize = 16;

/// The shortest time between two writes: a step of some milliseconds is no news.
const BETWEEN: Duration = Duration::from_millis(300);

/// How soon a failed write is tried again.
const AGAIN: Duration = Duration::from_secs(5);

/// What it means if the API does not answer at the end of the run.
const NOT_TOLD: &str = "the end of the run could not be reported to Kubernetes";

/// Reports a run to Kubernetes. Takes the run's events, and drops only what is out of date.
pub(super) struct ProgressReporter {
    shared: Arc<Shared>,
    task: Mutex<Option<JoinHandle<()>>>,
    warnings: WarningLog,
}

struct Shared {
    inbox: Mutex<Inbox>,
    changed: Notify,
    node: String,
}

/// What is still to be written.
struct Inbox {
    events: VecDeque<NodeEvent>,
    progress: RunProgress,
    /// Whether the progress has changed since it was last written.
    news: bool,
    /// Whether the entry is, or may be, in the ConfigMap.
    written: bool,
    /// Set at the end of the run: whether it was left unfinished.
    end: Option<bool>,
}

/// The background task that writes, and what the API has refused it so far.
struct Writer {
    shared: Arc<Shared>,
    api: Arc<Api>,
    names: Names,
    warnings: WarningLog,
    events_refused: bool,
    progress_refused: bool,
}

impl ProgressReporter {
    /// Starts reporting a run. `resumed`: an earlier runner of this run may have left its entry.
    pub(super) fn start(api: Arc<Api>, names: Names, node: &str, run: &str, resumed: bool, warnings: WarningLog) -> Self {
        let inbox = Inbox {
            events: VecDeque::new(),
            progress: RunProgress::new(run, clock::now()),
            news: false,
            written: resumed,
            end: None,
        };
        let shared = Arc::new(Shared { inbox: Mutex::new(inbox), changed: Notify::new(), node: node.to_owned() });
        let writer = Writer {
            shared: Arc::clone(&shared),
            api,
            names,
            warnings: warnings.clone(),
            events_refused: false,
            progress_refused: false,
        };
        let task = Mutex::new(Some(tokio::spawn(writer.run())));
        Self { shared, task, warnings }
    }

    /// Writes what is left, for no longer than `time_limit`. `unfinished`: the node's entry stays, and says how the run
    /// was left.
    pub(super) async fn close(&self, unfinished: bool, time_limit: Duration) {
        self.shared.inbox.lock().end = Some(unfinished);
        self.shared.changed.notify_one();
        let task = self.task.lock().take();
        let Some(mut task) = task else { return };
        if timeout(time_limit, &mut task).await.is_err() {
            task.abort();
            let reason = format!("no answer within {}", humantime::format_duration(time_limit));
            self.warnings.api_error(NOT_TOLD, &ApiError::Unreachable { reason });
        }
    }
}

impl EventSink for ProgressReporter {
    fn emit(&self, event: Event) {
        let note = events::of(&event, &self.shared.node);
        let mut inbox = self.shared.inbox.lock();
        let news = inbox.progress.take(&event);
        inbox.news |= news;
        if let Some(note) = note {
            if inbox.events.len() == QUEUE {
                inbox.events.pop_front();
            }
            inbox.events.push_back(note);
        }
        drop(inbox);
        if news {
            self.shared.changed.notify_one();
        }
    }
}

impl Shared {
    fn ending(&self) -> bool {
        self.inbox.lock().end.is_some()
    }

    /// Waits for this time, or until the run ends.
    async fn pause(&self, time: Duration) {
        let ending = async {
            while !self.ending() {
                self.changed.notified().await;
            }
        };
        let _ = timeout(time, ending).await;
    }
}

impl Writer {
    async fn run(mut self) {
        let shared = Arc::clone(&self.shared);
        while !shared.ending() {
            // Events first: they are few, and must not be lost if the run is killed.
            let told = self.write_notes().await;
            match (told, self.write_progress().await) {
                (Ok(()), Ok(true)) => shared.pause(BETWEEN).await,
                (Ok(()), Ok(false)) => shared.changed.notified().await,
                // Whether the failure matters is decided at the end.
                _ => shared.pause(AGAIN).await,
            }
        }
        self.api.try_anew();
        // The entry first: other controllers rely on it.
        let shown = self.write_progress().await.map(drop);
        let told = self.write_notes().await;
        if let Err(error) = shown.and(told) {
            self.warnings.api_error(NOT_TOLD, &error);
        }
    }

    /// Writes or removes the entry. Returns false if there is nothing to write.
    async fn write_progress(&mut self) -> Result<bool, ApiError> {
        let Some(value) = self.next_entry() else { return Ok(false) };
        let written = self.write_entry(value.as_deref()).await;
        if self.judge(&written, "the progress of the join is not shown in Kubernetes") {
            self.progress_refused = true;
            return Ok(false);
        }
        if written.is_err() {
            // The entry is written again later, unless there is a newer one by then.
            self.shared.inbox.lock().news = true;
        }
        written.map(|()| true)
    }

    /// Writes the Events that are waiting.
    async fn write_notes(&mut self) -> Result<(), ApiError> {
        while !self.events_refused {
            let note = self.shared.inbox.lock().events.pop_front();
            let Some(note) = note else { break };
            let written = match self.api.create(Some(events::NAMESPACE), &note).await {
                // An earlier try has arrived after all.
                Ok(_) | Err(ApiError::Conflict { .. }) => Ok(()),
                Err(error) => Err(error),
            };
            if self.judge(&written, "the join's Events cannot be written to Kubernetes") {
                self.events_refused = true;
            } else if written.is_err() {
                self.shared.inbox.lock().events.push_front(note);
                return written;
            }
        }
        Ok(())
    }

    /// What to write now, if anything: the entry's text, or an inner `None` to remove the entry.
    fn next_entry(&self) -> Option<Option<String>> {
        let mut inbox = self.shared.inbox.lock();
        if self.progress_refused {
            return None;
        }
        if inbox.end == Some(false) {
            // An entry that was never written need not be removed.
            return inbox.written.then_some(None);
        }
        if !std::mem::take(&mut inbox.news) {
            return None;
        }
        inbox.written = true;
        Some(Some(inbox.progress.text()))
    }

    /// Whether the API refuses for good. If so, warns at once.
    fn judge(&self, written: &Result<(), ApiError>, meaning: &str) -> bool {
        match written {
            Err(error) if !error.passing() => {
                self.warnings.api_error(meaning, error);
                true
            }
            _ => false,
        }
    }

    async fn write_entry(&self, value: Option<&str>) -> Result<(), ApiError> {
        match (self.patch_entry(value).await, value) {
            (Err(ApiError::NotFound { .. }), Some(value)) => match self.make_map(value).await {
                // Another node has created the ConfigMap first.
                Err(ApiError::Conflict { .. }) => self.patch_entry(Some(value)).await,
                made => made,
            },
            (Err(ApiError::NotFound { .. }), None) => Ok(()),
            (patched, _) => patched,
        }
    }

    /// Changes only this node's key, so that several nodes can write at once.
    async fn patch_entry(&self, value: Option<&str>) -> Result<(), ApiError> {
        let change = json!({ "data": { &self.shared.node: value.map_or(Value::Null, Value::from) } });
        let place = (Some(self.names.namespace.as_str()), self.names.progress.as_str());
        self.api.patch::<ConfigMap, _>(place.0, place.1, ObjectChange::Merge(change)).await.map(drop)
    }

    async fn make_map(&self, value: &str) -> Result<(), ApiError> {
        let map = ConfigMap {
            metadata: ObjectMeta {
                name: Some(self.names.progress.clone()),
                namespace: Some(self.names.namespace.clone()),
                ..ObjectMeta::default()
            },
            data: Some([(self.shared.node.clone(), value.to_owned())].into()),
            ..ConfigMap::default()
        };
        self.api.create(Some(&self.names.namespace), &map).await.map(drop)
    }
}
