//! Prometheus metrics and OpenTelemetry spans of runs and of the watcher.
//!
//! All of it is made from a run's events. None of it holds a message, a reason or a setting: only fixed words, numbers,
//! and the names of clusters, members and plugins.

pub use exporter::Warn;
pub use textfile::{FinishedCommand, Textfile};
pub use traces::Traces;
pub use watch_metrics::{CONTENT_TYPE, WatchMetrics};

mod exporter;
mod gauges;
mod http_client;
mod textfile;
mod timeline;
mod traces;
mod watch_metrics;
