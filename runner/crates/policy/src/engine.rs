//! A set of policies with its loaded plugins, which keeps itself up to date.

use std::sync::Arc;

use async_trait::async_trait;
use futures::future::join_all;
use runner_core::cluster::policy_keys::StoredEntry;
use runner_core::cluster::{MemberId, View};
use runner_core::code::Code;
use runner_core::event::Event;
use runner_core::pipeline::RunPlan;
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::change::{Change, ChangeKind, Notice};
use runner_core::policy::summary::PolicySummary;
use runner_core::policy::{Answer, Newcomer, Sample, Verdict};
use runner_core::ports::{PolicyEngine, PolicyUpdate, Readiness, Refreshed};
use runner_core::terms::Mode;
use runner_core::{Failure, Finding, PluginFinding, Problem};

use crate::backups::open_backups;
use crate::choice::NodePolicy;
use crate::defaults::Defaults;
use crate::loaded_layer::LoadedLayer;
use crate::notes::note_changed_files;
use crate::set::{Files, Layer, PolicySet, Sources};
use crate::site::PluginSite;
use crate::stored_set::StoredSet;

/// All policies that apply to a command, with their loaded plugins. A refresh returns a new `Policy`, so a call in the background
/// keeps the plugins that it began with.
#[derive(Clone)]
pub struct Policy {
    set: PolicySet,
    site: PluginSite,
    defaults: Defaults,
    /// The layer that the command began with, which stays. Then the cluster's, and then that of the files that have changed.
    layers: Vec<Arc<LoadedLayer>>,
    /// Why a plugin of the changed files cannot be loaded.
    file_error: Option<Problem>,
    summary: PolicySummary,
}

impl Policy {
    /// Starts to load this node's plugins for a run. The first refresh adds the cluster's policies.
    pub fn for_run(
        mut own: NodePolicy,
        plan: &RunPlan,
        change: ChangeKind,
        site: PluginSite,
        defaults: &Defaults,
    ) -> Result<Self, Failure> {
        // A resumed run has its limits only in the plan, and a watcher shortens them there.
        own.limits.gate = plan.limits.gate;
        own.limits.timeouts = plan.limits.timeouts;

        let (layer, program) = (Layer::of_node(&own), &defaults.distribution);
        let loaded = LoadedLayer::load(&layer, &own.input, &site, program)?;
        let mut policy = Self::new(PolicySet::resolve(Sources::new(own, StoredSet::default())), loaded, site, defaults);
        for plugin in &layer.plugins {
            if plugin.is_skipped(change, program) {
                policy.summary.skipped_plugins.push(plugin.name.clone());
            }
            if plugin.is_guard(change, program) {
                policy.summary.guarding_plugins.push(plugin.name.clone());
            }
        }
        Ok(policy)
    }

    pub(crate) fn new(set: PolicySet, first: LoadedLayer, site: PluginSite, defaults: &Defaults) -> Self {
        let own = &set.sources.own;
        let summary = PolicySummary {
            input: site.describe_input(&own.input),
            standing_policy: own.standing.clone(),
            lacks_standing_policy: !own.source.standing.is_empty() && own.source.list_standing().is_empty(),
            ..PolicySummary::default()
        };
        let mut policy =
            Self { set, site, defaults: defaults.clone(), layers: vec![Arc::new(first)], file_error: None, summary };
        policy.summarize_layers();
        policy
    }

    fn summarize_layers(&mut self) {
        self.summary.policies = self.layers.iter().flat_map(|layer| layer.policies.clone()).collect();
        self.summary.plugins = self.layers.iter().flat_map(|layer| layer.entries.clone()).collect();
        self.summary.has_added_rules = self.layers.len() > 1;
    }

    /// Returns today's set, or `None` if its sources are the same. Also returns why this node's files cannot be read.
    async fn read_set(&self, stored: &[StoredEntry], files: Files) -> (Option<PolicySet>, Option<Problem>) {
        let progress = |text: &str| self.site.sink.emit(Event::now(Finding::info(Code::ClusterPolicy, text).to_event()));
        match self.set.refresh(stored, files, &self.defaults, &progress).await {
            Ok(set) => (set, None),
            // The cluster's policies apply even while the files cannot be used.
            Err(failure) => {
                let set = self.set.refresh(stored, Files::Keep, &self.defaults, &progress).await.unwrap_or_default();
                (set, Some(failure.problem))
            }
        }
    }

    /// Returns what a run takes over from the set, which had been `before`.
    fn describe_update(&self, before: &PolicySet, change: ChangeKind) -> PolicyUpdate {
        let set = &self.set;
        let mut update = PolicyUpdate {
            gate: Some(set.limits.gate),
            approval_timeout: Some(set.limits.timeouts.approval),
            ..PolicyUpdate::default()
        };
        if set.backups.iter().any(|backup| !before.backups.contains(backup)) {
            update.backups = open_backups(&set.backups, &self.site.cluster);
        }
        if set.of_later_files.policies != before.of_later_files.policies {
            update.notes.push(note_changed_files());
        }
        if has_other_stored(set, before) {
            update.notes.extend(set.of_cluster.list_stored_notes(change, &self.defaults.distribution));
        }
        update
    }

    /// Loads the layers after the first one again.
    async fn load_added_layers(&mut self, change: &Change) {
        self.layers.truncate(1);
        self.summary.unusable = self.set.unusable.clone();
        self.file_error = None;

        if !self.set.sources.stored.entries.is_empty() {
            match self.load_added(&self.set.of_cluster) {
                Ok(layer) => {
                    // A broken notifier stops an ordinary join only if the stored policies have a plugin in monitor mode.
                    let must_be_whole = layer.has_mode(Mode::Monitor);
                    self.layers.push(Arc::new(LoadedLayer { must_be_whole, ..layer }));
                }
                Err(failure) => self.summary.unusable.push(failure),
            }
        }
        if self.set.sources.later.is_some() {
            match self.load_later_files(change).await {
                Ok(layer) => self.layers.push(Arc::new(layer)),
                Err(failure) => self.file_error = Some(failure.problem),
            }
        }
        self.summarize_layers();
    }

    /// Leaves out the judges that are only monitored. Fails if a plugin that has a say in the change cannot be used.
    async fn load_later_files(&self, change: &Change) -> Result<LoadedLayer, Failure> {
        let mut layer = self.set.of_later_files.clone();
        layer.plugins.retain(|plugin| plugin.mode == Mode::Enforce || !plugin.is_judge(&self.defaults.distribution));
        let loaded = self.load_added(&layer)?;
        loaded.require_usable(change).await?;
        Ok(LoadedLayer { must_be_whole: false, ..loaded })
    }

    fn load_added(&self, layer: &Layer) -> Result<LoadedLayer, Failure> {
        LoadedLayer::load(layer, &self.set.sources.own.input, &self.site, &self.defaults.distribution)
    }

    fn select_layers(&self, mode: Mode) -> Vec<&LoadedLayer> {
        self.layers.iter().map(Arc::as_ref).filter(|layer| layer.has_mode(mode)).collect()
    }
}

#[async_trait]
impl PolicyEngine for Policy {
    fn summary(&self) -> &PolicySummary {
        &self.summary
    }

    async fn refresh(self: Arc<Self>, change: &Change, stored: &[StoredEntry], reads_files: bool) -> Refreshed {
        let files = if reads_files { Files::ReadIfChanged } else { Files::Keep };
        let (set, read_error) = self.read_set(stored, files).await;

        let (mut policy, mut update) = (self, None);
        if let Some(set) = set {
            let today = Arc::make_mut(&mut policy);
            let before = std::mem::replace(&mut today.set, set);
            if has_other_stored(&today.set, &before) || today.set.of_later_files != before.of_later_files {
                update = Some(today.describe_update(&before, change.operation));
                today.load_added_layers(change).await;
            }
        }
        let file_error = if reads_files { read_error.or(policy.file_error.clone()) } else { None };
        Refreshed { policy, update, file_error }
    }

    async fn wait_until_loaded(&self, change: &Change) -> Readiness {
        let mut all = Readiness::default();
        for layer in &self.layers {
            let Readiness { unusable, mistakes, has_notifier, repeats_alerts, skipped_plugins, notes } =
                layer.plugins.wait_until_loaded(change).await;
            for mut plugin in unusable {
                plugin.is_required = layer.must_be_whole;
                all.unusable.push(plugin);
            }
            all.mistakes.extend(mistakes);
            all.has_notifier |= has_notifier;
            all.repeats_alerts |= repeats_alerts;
            all.skipped_plugins.extend(skipped_plugins);
            all.notes.extend(notes);
        }
        all
    }

    async fn check(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        newcomer: &Newcomer,
    ) -> Vec<Answer<Vec<PluginFinding>>> {
        let mut calls = Vec::new();
        for layer in self.select_layers(mode) {
            calls.push(layer.plugins.check(mode, facts, view, newcomer));
        }
        join_all(calls).await.concat()
    }

    async fn evaluate(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        candidate: MemberId,
        window: &Arc<[Sample]>,
    ) -> Vec<Answer<Verdict>> {
        let mut calls = Vec::new();
        for layer in self.select_layers(mode) {
            calls.push(layer.plugins.evaluate(mode, facts, view, candidate, window));
        }
        join_all(calls).await.concat()
    }

    async fn notify(&self, facts: &CallFacts, events: &[Event], notice: Option<&Notice>) -> Vec<Answer<()>> {
        let mut calls = Vec::new();
        for mode in [Mode::Enforce, Mode::Monitor] {
            for layer in self.select_layers(mode) {
                calls.push(notify_layer(layer, mode, facts, events, notice));
            }
        }
        join_all(calls).await.concat()
    }
}

async fn notify_layer(
    layer: &LoadedLayer,
    mode: Mode,
    facts: &CallFacts,
    events: &[Event],
    notice: Option<&Notice>,
) -> Vec<Answer<()>> {
    // The run's checks have reported a layer of which nothing loads.
    let is_end_of_run = facts.change.is_some() && notice.is_none();
    if is_end_of_run && !layer.plugins.is_partly_ready().await {
        return Vec::new();
    }
    layer.plugins.notify(mode, facts, events, notice).await
}

/// Whether the cluster's keys differ between two sets, or what this node can make of them.
fn has_other_stored(one: &PolicySet, other: &PolicySet) -> bool {
    one.sources.stored.entries != other.sources.stored.entries
        || one.of_cluster.policies != other.of_cluster.policies
        || one.unusable != other.unusable
}
