//! Loads the plugins of a run, with what they are to know about it.

use std::sync::Arc;

use runner_core::change::{ChangeKind, Labels, Occasion, PolicyInput};
use serde::{Deserialize, Serialize};

use super::run_config::RunConfig;
use crate::capabilities::{HostContext, SystemProvider};
use crate::cluster::etcd::EtcdCluster;
use crate::distribution::Distribution;
use crate::event::EventSink;
use crate::kubernetes::NodeReader;
use crate::pipeline::{Failure, NodeSource};
use crate::plugins::{Plugins, Recorder, RunSettings, Told};

/// What the command line tells a run's plugins. The journal keeps it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct PluginInput {
    pub(super) labels: Labels,
    pub(super) override_reason: Option<String>,
    /// Whether the members' labels are read from Kubernetes.
    pub(super) reads_nodes: bool,
    /// Shared by all runs of a watcher.
    #[serde(skip)]
    pub(super) told: Arc<Told>,
}

impl RunConfig {
    /// Starts to load the plugins. Those that may read etcd do so at these endpoints.
    pub(super) fn load_plugins(
        &self,
        cluster: Arc<EtcdCluster>,
        endpoints: &[String],
        program: &Distribution,
        sink: Arc<dyn EventSink>,
        recorder: Option<Arc<dyn Recorder>>,
    ) -> Result<Plugins, Failure> {
        let configs = self.plugins.iter().map(|plugin| plugin.config(program)).collect::<Result<_, _>>()?;
        let mut site = HostContext::new(cluster, endpoints.to_vec(), self.trust.tls());
        site.kubeconfig = self.kubeconfig.clone();

        let given = &self.plugin_input;
        let read_nodes = || Arc::new(NodeReader::new(self.kubeconfig.clone())) as Arc<dyn NodeSource>;
        let mut settings = RunSettings::default();
        settings.input = PolicyInput {
            labels: given.labels.clone(),
            override_reason: given.override_reason.clone(),
            nodes: given.reads_nodes.then(read_nodes),
            own_node: self.kubernetes.as_ref().map(|kubernetes| kubernetes.node.clone()),
        };
        settings.triggers = self.plugins.iter().map(|plugin| (plugin.name.clone(), plugin.triggers.clone())).collect();
        settings.told = Arc::clone(&given.told);

        let provider = Arc::new(SystemProvider::new(site));
        Ok(Plugins::load_recorded(configs, self.plugin_cache.clone(), provider, sink, recorder).with_settings(settings))
    }

    /// Whether some plugin may be asked about a change of this kind.
    pub(super) fn has_judge(&self, change: ChangeKind) -> bool {
        self.plugins.iter().any(|plugin| plugin.triggers.is_asked_about(change))
    }

    /// Returns the configuration with only the plugins that want to hear of lost voters, or `None` if none does.
    pub(super) fn select_voter_notifiers(&self) -> Option<Self> {
        let mut config = self.clone();
        config.plugins.retain(|plugin| plugin.triggers.is_told(Occasion::Voters, None));
        (!config.plugins.is_empty()).then_some(config)
    }
}
