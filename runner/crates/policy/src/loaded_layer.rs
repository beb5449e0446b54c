//! A layer of a policy, with its loaded plugins.

use std::sync::Arc;

use runner_core::Failure;
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::policy::change::{Change, ChangeKind};
use runner_core::policy::summary::PluginEntry;
use runner_core::terms::Mode;
use runner_host::Plugins;

use crate::choice::{NodePolicy, PluginInput};
use crate::distribution::Edition;
use crate::set::Layer;
use crate::site::PluginSite;

pub(crate) struct LoadedLayer {
    pub(crate) policies: Vec<AppliedPolicy>,
    pub(crate) entries: Vec<PluginEntry>,
    pub(crate) plugins: Plugins,
    /// Whether any plugin that cannot be loaded stops a change that can wait.
    pub(crate) must_be_whole: bool,
}

impl LoadedLayer {
    /// Starts to load the plugins.
    pub(crate) fn load(layer: &Layer, given: &PluginInput, site: &PluginSite, program: &Edition) -> Result<Self, Failure> {
        let plugins = Plugins::load(layer.list_configs(program)?, site.prepare_loading(given));
        let entries = layer.list_entries();
        let plugins = plugins.with_entries(&entries, Arc::clone(&given.told));
        Ok(Self { policies: layer.policies.clone(), entries, plugins, must_be_whole: true })
    }

    pub(crate) fn has_mode(&self, mode: Mode) -> bool {
        self.entries.iter().any(|entry| entry.mode == mode)
    }

    /// Waits until the plugins are loaded. Fails if one that has a say in this change cannot be used.
    pub(crate) async fn require_usable(&self, change: &Change) -> Result<(), Failure> {
        match self.plugins.wait_until_loaded(change).await.unusable.into_iter().find(|plugin| plugin.has_say) {
            Some(plugin) => Err(Failure::bad_input(plugin.problem)),
            None => Ok(()),
        }
    }
}

impl NodePolicy {
    /// Loads the plugins on trial. Fails if one that has a say in a change of this kind cannot be used.
    pub async fn try_loading(&self, change: ChangeKind, site: &PluginSite, program: &Edition) -> Result<(), Failure> {
        let loaded = LoadedLayer::load(&Layer::of_node(self), &self.input, site, program)?;
        loaded.require_usable(&Change::of_kind(change)).await
    }
}
