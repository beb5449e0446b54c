//! Keeps a run's set of policies up to date, and loads the plugins that the set gains.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::change::ChangeKind;
use runner_core::event::Event;
use runner_core::pipeline::{AddedRules, Finding, JoinPlan, Mode, PolicyEngine, PolicyFeed, Refreshed};
use runner_core::policy_keys::StoredEntry;
use runner_host::Plugins;
use tokio::sync::Mutex;

use super::planned::RunLimits;
use super::policy_notes::note_changed_files;
use super::run_config::{RunConfig, open_backups};
use super::run_plugins::PluginPlace;
use crate::defaults::Defaults;
use crate::policy::choice::NodePolicy;
use crate::policy::set::{Files, Layer, PolicySet, Sources};
use crate::policy::stored_set::StoredSet;

pub(super) struct RunPolicies {
    config: RunConfig,
    change: ChangeKind,
    place: PluginPlace,
    defaults: Defaults,
    /// The set, and why a plugin of its later files cannot be loaded.
    current: Mutex<(PolicySet, Option<Problem>)>,
}

impl RunPolicies {
    /// Starts from what the journal keeps: the plan has the limits, and the configuration has the rest.
    pub(super) fn new(
        config: RunConfig,
        plan: &JoinPlan,
        change: ChangeKind,
        place: PluginPlace,
        defaults: Defaults,
    ) -> Self {
        let own = NodePolicy {
            plugins: config.plugins.clone(),
            policies: config.policies.clone(),
            limits: RunLimits { gate: plan.gate, timeouts: plan.timeouts, ..RunLimits::of(&defaults) },
            demanded_gate: Default::default(),
            watch: Default::default(),
            backups: config.backup.iter().chain(&config.more_backups).cloned().collect(),
            source: config.policy_source.clone().unwrap_or_default(),
            standing: config.standing_policy.clone(),
            overrides: Vec::new(),
            input: config.plugin_input.clone(),
        };
        let current = Mutex::new((PolicySet::resolve(Sources::new(own, StoredSet::default())), None));
        Self { config, change, place, defaults, current }
    }

    /// Returns what the set adds to the run, and why a plugin of its later files cannot be loaded.
    async fn load(&self, set: &PolicySet, before: &PolicySet) -> (AddedRules, Option<Problem>) {
        let program = &self.defaults.distribution;
        let mut rules = AddedRules {
            gate: Some(set.limits.gate),
            approval_timeout: Some(set.limits.timeouts.approval),
            unusable: set.unusable.clone(),
            ..AddedRules::default()
        };
        if set.backups.iter().any(|backup| !before.backups.contains(backup)) {
            rules.backups = open_backups(set.backups.iter(), &self.place.cluster);
        }
        if set.of_later_files.policies != before.of_later_files.policies {
            rules.notes.push(note_changed_files());
        }

        let of_cluster = self.configure(set.of_cluster.clone());
        if has_other_stored(set, before) {
            rules.notes.extend(of_cluster.list_stored_notes(self.change, program));
        }
        if !set.sources.stored.entries.is_empty() {
            match of_cluster.load_plugins(self.place.clone(), program) {
                Ok(plugins) => {
                    let (judges, monitors) = split_by_mode(&plugins);
                    rules.judges.push(judges);
                    rules.monitors.extend(monitors);
                }
                Err(failure) => rules.unusable.push(failure),
            }
        }
        if set.sources.later.is_none() {
            return (rules, None);
        }
        match self.load_later_files(set.of_later_files.clone()).await {
            Ok(plugins) => rules.judges.push(Arc::new(plugins)),
            Err(problem) => return (rules, Some(problem)),
        }
        (rules, None)
    }

    /// Leaves out the plugins that are only monitored. Fails if one that has a say in the change cannot be used.
    async fn load_later_files(&self, mut layer: Layer) -> Result<Plugins, Problem> {
        let program = &self.defaults.distribution;
        layer.plugins.retain(|plugin| plugin.mode == Mode::Enforce || !plugin.is_judge(program));
        self.configure(layer).load_usable(self.change, self.place.clone(), program).await.map_err(|failure| failure.problem)
    }

    fn configure(&self, layer: Layer) -> RunConfig {
        RunConfig { plugins: layer.plugins, policies: layer.policies, ..self.config.clone() }
    }
}

#[async_trait]
impl PolicyFeed for RunPolicies {
    async fn refresh(&self, stored: &[StoredEntry], reads_files: bool) -> Refreshed {
        let (set, load_error) = &mut *self.current.lock().await;
        let files = if reads_files { Files::ReadIfChanged } else { Files::Keep };
        let progress = |text: &str| self.place.sink.emit(Event::now(Finding::info("cluster-policy", text).to_event()));
        let (refreshed, read_error) = match set.refresh(stored, files, &self.defaults, &progress).await {
            Ok(refreshed) => (refreshed, None),
            // The cluster's policies apply even while the files cannot be used.
            Err(failure) => (
                set.refresh(stored, Files::Keep, &self.defaults, &progress).await.unwrap_or_default(),
                Some(failure.problem),
            ),
        };
        let mut rules = None;
        if let Some(refreshed) = refreshed {
            if has_other_stored(&refreshed, set) || refreshed.of_later_files != set.of_later_files {
                let (loaded, error) = self.load(&refreshed, set).await;
                rules = Some(loaded);
                *load_error = error;
            }
            *set = refreshed;
        }
        let file_error = if reads_files { read_error.or(load_error.clone()) } else { None };
        Refreshed { rules, file_error }
    }
}

/// Whether the cluster's keys differ between two sets, or what this node can make of them.
fn has_other_stored(one: &PolicySet, other: &PolicySet) -> bool {
    one.sources.stored.entries != other.sources.stored.entries
        || one.of_cluster.policies != other.of_cluster.policies
        || one.unusable != other.unusable
}

/// Returns the enforced plugins, and those in monitor mode if there are any.
pub(super) fn split_by_mode(plugins: &Plugins) -> (Arc<dyn PolicyEngine>, Option<Arc<dyn PolicyEngine>>) {
    let judges = plugins.only(Mode::Enforce).unwrap_or_else(|| plugins.nobody());
    (Arc::new(judges), plugins.only(Mode::Monitor).map(|monitors| Arc::new(monitors) as _))
}
