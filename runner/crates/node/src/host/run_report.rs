//! What a run needs of the program that shows it.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use runner_core::event::EventSink;
use runner_core::message::{Message, Renderer};
use runner_core::pipeline::RunPlan;
use runner_host::Recorder;
use serde_json::Value;
use tokio::time::Instant;

use crate::connection::trust::Trust;
use crate::state::MemberState;

/// What a report needs to know of its run.
pub struct RunOutline<'a> {
    pub plan: &'a RunPlan,
    pub trust: &'a Trust,
    /// The folder for its record.
    pub state: &'a MemberState,
    /// The stored set-up of a join that an earlier process has begun.
    pub earlier_setup: Option<&'a Value>,
    /// Whether this node's policy has any rules.
    pub has_policy: bool,
}

/// Shows one run to the operator, and keeps its record.
pub trait RunReport: Send + Sync {
    /// Returns the receiver of the run's events.
    fn get_sink(&self) -> Arc<dyn EventSink<Message>>;

    /// Returns a receiver that also passes the events to a reader outside this node.
    fn add_outside_reader(&self, reader: Arc<dyn EventSink>) -> Arc<dyn EventSink<Message>>;

    /// Returns the renderer for the events that leave this node.
    fn get_outside_renderer(&self) -> Arc<dyn Renderer>;

    /// Returns how many warnings the operator has seen, also before the run began.
    fn get_warning_count(&self) -> Arc<AtomicUsize>;

    /// Returns when the command began to prepare the run.
    fn take_start_time(&self) -> Instant;

    /// Shows a warning about the run's files, which is no finding of the run.
    fn warn(&self, text: &str);

    /// Returns the recorder of the plugins' calls. Its file is created now if `has_plugins`, and otherwise at the first call.
    fn start_recording(&self, has_plugins: bool) -> Arc<dyn Recorder>;

    /// Adds this invocation's flags to a stored set-up, for the messages of a resumed run.
    fn store_flags(&self, setup: &mut Value);

    /// Waits until everything is shown.
    fn flush(&self);

    /// Flushes the output, writes the run's record, and completes the recording. Blocks while the disk is slow.
    fn close(&self);
}
