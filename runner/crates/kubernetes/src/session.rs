//! The Kubernetes side of one run, set up from what the journal keeps.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::message::Message;
use serde::{Deserialize, Serialize};

use super::nodes::{Nodes, mark_with};
use super::progress::ProgressReporter;
use super::{Api, Names, WarningLog};
use runner_core::event::EventSink;
use runner_core::ports::Platform;

/// How long an API that does not answer may hold up the end of a run: one request, and a little more.
const PATIENCE: Duration = Duration::from_secs(4);

/// What a run needs to know about Kubernetes. The journal keeps it, so that `resume` and `rollback` need no arguments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KubernetesSettings {
    /// The kubeconfig, or `None` for the one that [`client::connect`](super::client::connect) finds.
    pub kubeconfig: Option<PathBuf>,
    /// The joining node's name in Kubernetes.
    pub node: String,
    /// The names of runner's objects in Kubernetes.
    #[serde(default)]
    pub names: Names,
    /// Whether the node gets a control-plane node's labels and taint once it has joined.
    #[serde(default)]
    pub mark: bool,
    /// The taints that the node gets then, each as `key[=value]:effect`; `None` for kubeadm's own.
    #[serde(default)]
    pub taints: Option<Vec<String>>,
    /// Whether a join is refused if the nodes cannot be checked.
    #[serde(default)]
    pub required: bool,
}

/// The Kubernetes side of one run. Sends no request before one is needed.
pub struct KubernetesSession {
    settings: KubernetesSettings,
    run: String,
    resumed: bool,
    api: Arc<Api>,
    warnings: WarningLog,
    reporter: Mutex<Option<Arc<ProgressReporter>>>,
}

impl KubernetesSession {
    /// The Kubernetes side of this run. `resumed`: an earlier runner of it may have left a progress entry.
    /// `sink` receives the warnings.
    pub fn new(settings: KubernetesSettings, run: &str, resumed: bool, sink: Arc<dyn EventSink<Message>>) -> Self {
        let api = Arc::new(Api::new(settings.kubeconfig.clone()));
        Self { settings, run: run.to_owned(), resumed, api, warnings: WarningLog::new(sink), reporter: Mutex::default() }
    }

    /// The nodes: checked before the join, and marked after it if the settings say so.
    pub fn open_platform(&self) -> Arc<dyn Platform> {
        let KubernetesSettings { node, mark, taints, required, .. } = &self.settings;
        let taints = mark.then(|| mark_with(taints.as_deref()));
        Arc::new(Nodes::new(Arc::clone(&self.api), node.clone(), taints, *required, self.warnings.clone()))
    }

    /// Starts the sink that reports the run to Kubernetes. It must receive all of the run's events. Needs a running
    /// tokio runtime.
    pub fn reporter(&self) -> Arc<dyn EventSink> {
        let KubernetesSettings { node, names, .. } = &self.settings;
        let (api, warnings) = (Arc::clone(&self.api), self.warnings.clone());
        let reporter = Arc::new(ProgressReporter::start(api, names.clone(), node, &self.run, self.resumed, warnings));
        *self.reporter.lock() = Some(Arc::clone(&reporter));
        reporter
    }

    /// Ends the Kubernetes side, however the run ended: writes what is left to write. Takes no more than a few seconds.
    /// `unfinished`: the run can be resumed, and Kubernetes shows that.
    pub async fn close(&self, unfinished: bool) {
        let reporter = self.reporter.lock().take();
        if let Some(reporter) = reporter {
            reporter.close(unfinished, PATIENCE).await;
        }
    }
}
