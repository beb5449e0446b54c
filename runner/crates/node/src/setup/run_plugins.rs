//! Loads the plugins of a run, with what they are to know about it.

use std::sync::Arc;

use runner_capabilities::{HostContext, SystemProvider};
use runner_core::change::{ChangeKind, Occasion, PolicyInput};
use runner_core::event::{EventSink, NullSink};
use runner_core::pipeline::{Failure, NodeSource, PolicyEngine};
use runner_etcd::EtcdCluster;
use runner_host::{Loading, PluginConfig, Plugins, Recorder, Role, RunSettings};
use runner_kubernetes::NodeReader;

use super::run_config::RunConfig;
use crate::distribution::Distribution;
use crate::policy::chosen_plugin::ChosenPlugin;

/// What a run's plugins read, and where they report.
#[derive(Clone)]
pub struct PluginPlace {
    pub cluster: Arc<EtcdCluster>,
    pub endpoints: Vec<String>,
    pub sink: Arc<dyn EventSink>,
    pub recorder: Option<Arc<dyn Recorder>>,
}

impl RunConfig {
    /// Starts to load the plugins.
    pub fn load_plugins(&self, place: PluginPlace, program: &Distribution) -> Result<Plugins, Failure> {
        let (configs, loading) = self.prepare_loading(place, program)?;
        Ok(Plugins::load(configs, loading).with_settings(self.make_settings()))
    }

    /// Loads the plugins. Fails if one that has a say in this change cannot be used.
    pub async fn load_usable(
        &self,
        change: ChangeKind,
        place: PluginPlace,
        program: &Distribution,
    ) -> Result<Plugins, Failure> {
        let plugins = self.load_plugins(place, program)?;
        match plugins.list_unusable(change).await.into_iter().find(|plugin| plugin.has_say) {
            Some(plugin) => Err(Failure::bad_input(plugin.problem)),
            None => Ok(plugins),
        }
    }

    /// Returns the place for plugins that are called outside of a run, and report to nobody.
    pub fn make_quiet_place(&self, endpoints: Vec<String>) -> Result<PluginPlace, Failure> {
        Ok(PluginPlace { cluster: self.cluster_without_quorum()?, endpoints, sink: Arc::new(NullSink), recorder: None })
    }

    pub(super) fn prepare_loading(
        &self,
        place: PluginPlace,
        program: &Distribution,
    ) -> Result<(Vec<PluginConfig>, Loading), Failure> {
        let PluginPlace { cluster, endpoints, sink, recorder } = place;
        let mut configs: Vec<_> = self.plugins.iter().map(|plugin| plugin.config(program)).collect::<Result<_, _>>()?;
        for check in configs.iter_mut().filter(|config| config.is_disk_check() && config.find_measured_folder().is_none()) {
            self.find_member_disk().iter().for_each(|folder| check.measure_folder(folder));
        }
        let mut site = HostContext::new(cluster, endpoints, self.trust.tls());
        site.kubeconfig = self.kubeconfig.clone();
        let provider = Arc::new(SystemProvider::new(site));
        let (cache_dir, without_policy) = (self.plugin_cache.clone(), self.plugin_input.without_policy.as_slice().into());
        Ok((configs, Loading { cache_dir, provider, sink, recorder, may_compile: true, without_policy, now: None }))
    }

    pub(super) fn make_settings(&self) -> RunSettings {
        let mut settings = RunSettings::default();
        let given = &self.plugin_input;
        let read_nodes = || Arc::new(NodeReader::new(self.kubeconfig.clone())) as Arc<dyn NodeSource>;
        settings.summary.policies.clone_from(&self.policies);
        settings.summary.standing_policy.clone_from(&self.standing_policy);
        settings.summary.lacks_standing_policy =
            self.policy_source.as_ref().is_some_and(|it| !it.standing.is_empty() && it.list_standing().is_empty());
        settings.input = PolicyInput {
            labels: given.labels.clone(),
            override_reason: given.override_reason.clone(),
            nodes: given.reads_nodes.then(read_nodes),
            own_node: self.kubernetes.as_ref().map(|kubernetes| kubernetes.node.clone()),
        };
        settings.triggers = self.plugins.iter().map(|plugin| (plugin.name.clone(), plugin.resolve_triggers())).collect();
        let measuring = self.plugins.iter().filter(|plugin| !plugin.metrics.is_empty());
        settings.metrics = measuring.map(|plugin| (plugin.name.clone(), plugin.metrics.clone())).collect();
        settings.told = Arc::clone(&given.told);
        settings
    }

    /// Returns the configuration with only the notifiers for news outside of a run. Those that want to hear of lost voters always
    /// get it: they are a watcher's way to alert.
    pub fn select_notifiers(&self, occasion: Occasion, program: &Distribution) -> Self {
        let mut config = self.clone();
        let is_told =
            |plugin: &ChosenPlugin| [occasion, Occasion::Voters].iter().any(|it| plugin.triggers.is_told(*it, None));
        config.plugins.retain(|plugin| is_told(plugin) && plugin.has_role(Role::Notifier, program));
        config.plugins.iter_mut().for_each(|plugin| plugin.triggers.notify_on = Some(vec![occasion]));
        config
    }
}
