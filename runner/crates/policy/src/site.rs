//! Where a policy's plugins run: what they may read, and who hears of their calls.

use std::path::PathBuf;
use std::sync::Arc;

use runner_capabilities::{HostContext, SystemProvider};
use runner_core::event::EventSink;
use runner_core::message::Message;
use runner_core::policy::change::PolicyInput;
use runner_etcd::EtcdCluster;
use runner_host::{Loading, Recorder};
use runner_kubernetes::NodeReader;
use runner_tls::ClientTls;

use crate::choice::PluginInput;

/// The cluster and the machine of a policy's plugins.
#[derive(Clone)]
pub struct PluginSite {
    pub cluster: Arc<EtcdCluster>,
    pub endpoints: Vec<String>,
    /// The certificates with which runner itself connects.
    pub tls: Option<ClientTls>,
    /// The kubeconfig for plugins and for the Nodes' labels. `None` uses the one that `KUBECONFIG` names.
    pub kubeconfig: Option<PathBuf>,
    /// Whether the members' labels are read from Kubernetes.
    pub reads_nodes: bool,
    /// The Node of the member that joins.
    pub own_node: Option<String>,
    /// Where the member that joins will sync its log, if that is on this machine.
    pub log_dir: Option<PathBuf>,
    /// The directory for compiled plugins.
    pub cache_dir: Option<PathBuf>,
    pub sink: Arc<dyn EventSink<Message>>,
    pub recorder: Option<Arc<dyn Recorder>>,
}

impl PluginSite {
    /// Returns how plugins are loaded here.
    pub(crate) fn prepare_loading(&self, given: &PluginInput) -> Loading {
        let mut context = HostContext::new(self.cluster.clone(), self.endpoints.clone(), self.tls.clone());
        context.kubeconfig = self.kubeconfig.clone();
        Loading {
            recorder: self.recorder.clone(),
            log_dir: self.log_dir.clone(),
            without_policy: given.without_policy.as_slice().into(),
            ..Loading::new(self.cache_dir.clone(), Arc::new(SystemProvider::new(context)), Arc::clone(&self.sink))
        }
    }

    /// Returns what the plugins are given besides the cluster.
    pub(crate) fn describe_input(&self, given: &PluginInput) -> PolicyInput {
        let mut input = PolicyInput {
            labels: given.labels.clone(),
            override_reason: given.override_reason.clone(),
            nodes: None,
            own_node: self.own_node.clone(),
        };
        if self.reads_nodes {
            input.nodes = Some(Arc::new(NodeReader::new(self.kubeconfig.clone())));
        }
        input
    }
}
