//! Loads the plugins of a run, with what they are to know about it.

use std::sync::{Arc, Mutex, PoisonError};

use runner_capabilities::{HostContext, SystemProvider};
use runner_config::policy::Backup;
use runner_core::change::{ChangeKind, Occasion, PolicyInput};
use runner_core::event::EventSink;
use runner_core::pipeline::{Failure, Mode, NodeSource, PolicyEngine};
use runner_core::policy_keys::StoredEntry;
use runner_core::summary::StoredRules;
use runner_etcd::EtcdCluster;
use runner_host::{Loading, PluginConfig, Plugins, Recorder, Role, RunSettings};
use runner_kubernetes::NodeReader;

use super::run_config::{RunConfig, open_backups};
use crate::defaults::Defaults;
use crate::distribution::Distribution;
use crate::policy::choice::{Chosen, add_plugins};
use crate::policy::chosen_plugin::ChosenPlugin;
use crate::policy::cluster_policies::ClusterPolicies;
use crate::policy::effective::OPEN_GATE;

/// What a run's plugins read, and where they report.
#[derive(Clone)]
pub struct PluginPlace {
    pub cluster: Arc<EtcdCluster>,
    pub endpoints: Vec<String>,
    pub sink: Arc<dyn EventSink>,
    pub recorder: Option<Arc<dyn Recorder>>,
}

impl RunConfig {
    /// Starts to load the plugins for this change. They can read their policy again.
    pub(crate) fn load_for_run(
        &self,
        change: ChangeKind,
        place: PluginPlace,
        defaults: &Defaults,
    ) -> Result<Plugins, Failure> {
        let mut settings = RunSettings::default();
        let skipped = self.list_skipped(change, &defaults.distribution);
        settings.summary.skipped_plugins = skipped.into_iter().map(|plugin| plugin.name.clone()).collect();
        let (config, at, program) = (self.clone(), place.clone(), defaults.distribution.clone());
        settings.load_stored = Some(Box::new(move |stored| config.load_stored(stored, change, at.clone(), &program)));
        if let Some(source) = self.policy_source.clone() {
            let (config, place, defaults) = (self.clone(), place.clone(), defaults.clone());
            let last =
                Mutex::new((source.stamp.clone(), self.policies.iter().map(|policy| policy.id.clone()).collect::<Vec<_>>()));
            settings.reload = Some(Box::new(move || {
                let (last_stamp, last_ids) = &mut *last.lock().unwrap_or_else(PoisonError::into_inner);
                let stamp = Some(source.take_stamp());
                if stamp == *last_stamp {
                    return Ok(None);
                }
                let today = source.read(&defaults).map_err(|failure| failure.problem)?;
                let ids: Vec<_> = today.applied.iter().map(|policy| policy.id.clone()).collect();
                let is_changed = !ids.iter().all(|id| last_ids.contains(id));
                let plugins = is_changed.then(|| config.load_amendment(today, place.clone(), &defaults));
                let plugins = plugins.transpose().map_err(|failure| failure.problem)?;
                (*last_stamp, *last_ids) = (stamp, ids);
                Ok(plugins)
            }));
        }
        self.load_plugins(place, &defaults.distribution, settings)
    }

    /// Starts to load the plugins that today's policy has and this one lacks, without those that are only monitored.
    fn load_amendment(&self, mut today: Chosen, place: PluginPlace, defaults: &Defaults) -> Result<Plugins, Failure> {
        let program = &defaults.distribution;
        if self.plugin_input.override_reason.is_some() {
            today.plugins.iter_mut().for_each(ChosenPlugin::apply_override);
        }
        today.plugins.retain(|plugin| plugin.mode == Mode::Enforce || !plugin.is_judge(program));
        let mut all = self.plugins.clone();
        add_plugins(&mut all, today.plugins, "today");
        // A flag that alters the policy has not touched today's plugins, but still sets the gate.
        let altered_by = self.policies.iter().find_map(|policy| policy.altered_by.clone());
        today.applied.iter_mut().for_each(|policy| policy.altered_by = policy.altered_by.take().or(altered_by.clone()));

        let mut settings = RunSettings::default();
        settings.summary.added_gate = Some(today.spec.gate.over(OPEN_GATE));
        let is_added = |backup: &&Backup| !self.backup.iter().chain(&self.more_backups).any(|known| known == *backup);
        settings.summary.added_backups = open_backups(today.backups.iter().filter(is_added), &place.cluster);
        let amendment = Self { plugins: all.split_off(self.plugins.len()), policies: today.applied, ..self.clone() };
        amendment.load_plugins(place, program, settings)
    }

    /// Starts to load the plugins of the cluster's policies. An override only monitors them, and drops their gate.
    fn load_stored(
        &self,
        stored: &[StoredEntry],
        change: ChangeKind,
        place: PluginPlace,
        program: &Distribution,
    ) -> StoredRules {
        let cluster = ClusterPolicies::read(stored);
        let is_obeyed = self.plugin_input.override_reason.is_none();
        let mut config =
            Self { plugins: cluster.list_plugins(&self.plugins), policies: cluster.list_applied(), ..self.clone() };
        config.plugins.iter_mut().filter(|_| !is_obeyed).for_each(ChosenPlugin::apply_override);
        let Ok(all) = config.load_plugins(place, program, RunSettings::default()) else {
            return StoredRules::refuse_all(stored);
        };

        let share = |plugins: Plugins| Arc::new(plugins) as Arc<dyn PolicyEngine>;
        StoredRules {
            judges: Some(share(all.only(Mode::Enforce).unwrap_or_else(|| all.nobody()))),
            monitors: all.only(Mode::Monitor).map(share),
            gate: is_obeyed.then(|| cluster.combine_gates()),
            approval_timeout: cluster.combine_approval_timeouts(self.plugin_input.approval_timeout),
            notes: config.list_stored_notes(change, program),
            unusable: cluster.unusable,
        }
    }

    /// Starts to load the plugins, and adds to `settings` what this configuration says.
    pub fn load_plugins(
        &self,
        place: PluginPlace,
        program: &Distribution,
        settings: RunSettings,
    ) -> Result<Plugins, Failure> {
        let (configs, loading) = self.prepare_loading(place, program)?;
        Ok(Plugins::load_with(configs, loading).with_settings(self.complete_settings(settings)))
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
        Ok((configs, Loading { cache_dir: self.plugin_cache.clone(), provider, sink, recorder, may_compile: true }))
    }

    pub(super) fn complete_settings(&self, mut settings: RunSettings) -> RunSettings {
        let given = &self.plugin_input;
        let read_nodes = || Arc::new(NodeReader::new(self.kubeconfig.clone())) as Arc<dyn NodeSource>;
        settings.summary.policies.clone_from(&self.policies);
        settings.input = PolicyInput {
            labels: given.labels.clone(),
            override_reason: given.override_reason.clone(),
            nodes: given.reads_nodes.then(read_nodes),
            own_node: self.kubernetes.as_ref().map(|kubernetes| kubernetes.node.clone()),
        };
        settings.triggers = self.plugins.iter().map(|plugin| (plugin.name.clone(), plugin.triggers.clone())).collect();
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
