//! Gauges that are made anew for every page, so that a series ends with what it describes.

use std::sync::atomic::AtomicU64;
use std::time::{Duration, SystemTime};

use prometheus_client::encoding::prometheus_text;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

pub(crate) type Labels = Vec<(&'static str, String)>;

/// The series of one gauge.
pub(crate) struct Gauges(Family<Labels, Gauge<f64, AtomicU64>>);

/// The gauges of the latest run. A watcher and a textfile have the same, so that one alert serves both.
pub(crate) struct LastRunGauges {
    exit_status: Gauges,
    timestamp: Gauges,
    duration: Gauges,
}

impl Gauges {
    pub(crate) fn register(registry: &mut Registry, name: &str, help: &str) -> Self {
        let family = Family::default();
        registry.register(name, help, family.clone());
        Self(family)
    }

    pub(crate) fn set(&self, labels: &Labels, value: impl Into<f64>) {
        self.0.get_or_create(labels).set(value.into());
    }
}

impl LastRunGauges {
    pub(crate) fn register(registry: &mut Registry) -> Self {
        Self {
            exit_status: Gauges::register(registry, "last_run_exit_status", "The exit status of the latest run"),
            timestamp: Gauges::register(registry, "last_run_timestamp_seconds", "When the latest run ended"),
            duration: Gauges::register(registry, "last_run_duration_seconds", "How long the latest run took"),
        }
    }

    pub(crate) fn set(&self, labels: &Labels, exit_status: u8, ended_at: SystemTime, duration: Duration) {
        self.exit_status.set(labels, exit_status);
        self.timestamp.set(labels, ended_at.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs_f64());
        self.duration.set(labels, duration.as_secs_f64());
    }
}

/// Returns an empty page. Its metrics' names begin with `runner_` in a vendor's program too, as the alerts expect.
pub(crate) fn create_registry() -> Registry {
    Registry::with_prefix("runner")
}

/// Renders the page in Prometheus' own text format: node_exporter does not read OpenMetrics.
pub(crate) fn encode(registry: &Registry) -> String {
    let mut page = String::new();
    prometheus_text::encode(&mut page, registry).expect("a string takes any text");
    page
}
