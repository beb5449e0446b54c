//! Warnings about Kubernetes, each emitted only once: the join goes on, and the same trouble may return a hundred
//! times.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use runner_core::code::Code;
use runner_core::message::Message;

use super::ApiError;
use runner_core::Finding;
use runner_core::event::{Event, EventSink};

/// Emits warnings to a run's event sink, each only once.
#[derive(Clone)]
pub struct WarningLog {
    sink: Arc<dyn EventSink<Message>>,
    told: Arc<Mutex<BTreeSet<String>>>,
}

impl WarningLog {
    /// Creates a log that emits its warnings to `sink`. This must not be the sink that writes to Kubernetes.
    pub fn new(sink: Arc<dyn EventSink<Message>>) -> Self {
        Self { sink, told: Arc::default() }
    }

    /// Emits a warning, unless the same one was emitted before.
    pub fn warn(&self, code: Code, message: String, remedy: Option<Message>) {
        let fresh = self.told.lock().insert(format!("{code}: {message}"));
        if fresh {
            let finding = Finding { remedy, ..Finding::warning(code, message) };
            self.sink.emit(Event::now(finding.to_event()));
        }
    }

    /// Emits a warning about an API error; `meaning` says what the error means for the run. That the API cannot be
    /// reached is said only once, whatever the request was.
    pub(crate) fn api_error(&self, meaning: &str, error: &ApiError) {
        if !(silent(error) && self.told(error)) {
            self.warn(error.code(), format!("{meaning}: {error}"), Some(error.hint()));
        }
    }

    /// Notes that the caller reports this error itself. Returns whether an unreachable API had been reported before.
    pub(super) fn told(&self, error: &ApiError) -> bool {
        silent(error) && !self.told.lock().insert("silent".to_owned())
    }
}

/// Whether the error means that no request can reach the API.
fn silent(error: &ApiError) -> bool {
    matches!(error, ApiError::Unreachable { .. } | ApiError::Unusable { .. } | ApiError::NoWay { .. })
}
