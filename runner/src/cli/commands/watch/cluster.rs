//! Shows the watcher of one cluster on the terminal, in the probes and in the metrics.

use std::sync::Arc;

use jiff::Timestamp;
use runner_core::Failure;
use runner_core::pipeline::Interrupt;
use runner_node::workflows::managed_cluster::ManagedCluster;
use runner_node::workflows::watch::{WatchReport, WatchedCluster};
use runner_telemetry::WatchMetrics;
use runner_watch::{Overload, WatchEvent};

use super::health::{Health, State};
use crate::cli::invocation::context::Context;

/// A cluster that is to be watched, with its output.
pub(super) struct Watched {
    cluster: WatchedCluster,
    pub(super) output: WatchOutput,
}

pub(super) struct WatchOutput {
    context: Context,
    pub(super) health: Arc<Health>,
    metrics: Arc<WatchMetrics>,
}

impl Watched {
    pub(super) fn new(cluster: ManagedCluster, context: Context) -> Result<Self, Failure> {
        let output = WatchOutput {
            health: Arc::new(Health::new(context.printer.cluster)),
            metrics: context.telemetry.watch.clone().expect("the command creates them first"),
            context,
        };
        Ok(Self { cluster: WatchedCluster::new(cluster, &output)?, output })
    }

    /// See [`WatchedCluster::watch`].
    pub(super) async fn watch(self, stop: Interrupt) -> Result<(), Failure> {
        self.cluster.watch(&stop, &self.output, &self.output.context).await
    }
}

impl WatchOutput {
    pub(super) fn get_context(&self) -> &Context {
        &self.context
    }
}

impl WatchReport for WatchOutput {
    fn get_name(&self) -> Option<&str> {
        self.context.printer.cluster
    }

    fn get_overload(&self) -> &Overload {
        self.metrics.get_overload()
    }

    fn report(&self, event: WatchEvent) {
        let Context { printer, renderer, .. } = &self.context;
        match event {
            WatchEvent::Message(message) => self.context.say_cleaned(message),
            WatchEvent::Error(problem) => renderer.print_error(&problem, *printer),
            WatchEvent::Ready(true) => self.health.set(State::Watching),
            WatchEvent::Ready(false) => self.health.set(State::Unreachable),
            WatchEvent::CanNotify(can_notify) => self.health.set_can_notify(can_notify),
            event => self.metrics.record(self.health.cluster, event),
        }
    }

    fn report_certificate_expiry(&self, expiry: Option<Timestamp>) {
        self.metrics.set_certificate_expiry(self.health.cluster, expiry.map(Timestamp::as_second));
    }
}
