//! The one set of policies that applies to a change, for runs, `status`, rehearsals and the watcher.
//!
//! This node's policy comes first. The cluster's policies only tighten it, so no flag reaches them.

use runner_config::policy::{Backup, Watch};
use runner_core::Failure;
use runner_core::cluster::policy_keys::StoredEntry;
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::pipeline::RunLimits;
use runner_core::policy::summary::PluginEntry;
use runner_host::PluginConfig;
use runner_supply::ProgressFn;

use super::choice::{NodePolicy, add_plugins};
use super::chosen_plugin::ChosenPlugin;
use super::effective::GivenTimeout;
use super::policy_source::Stamp;
use super::request::PolicyRequest;
use super::signed::PolicySupply;
use super::stored_set::{Renewal, StoredSet};
use crate::defaults::Defaults;
use crate::distribution::Edition;

/// Everything that a set is made from.
#[derive(Clone, Debug)]
pub struct Sources {
    pub own: NodePolicy,
    /// A watcher's arguments. With them, changed files take the place of `own`.
    pub request: Option<PolicyRequest>,
    /// What the files have become during a run. The run obeys both these rules and `own`.
    pub later: Option<NodePolicy>,
    /// The policies that the cluster stores now. A deleted one no longer applies.
    pub stored: StoredSet,
    /// What the files held when they were last read, or `None` if they must be read again.
    pub stamp: Option<Stamp>,
}

/// What a refresh does about this node's files.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Files {
    Keep,
    ReadIfChanged,
    /// Reads them even if they look the same, because a plugin in the store may have been updated.
    Read,
}

/// The policies of one source, with the plugins that no earlier source has.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layer {
    pub policies: Vec<AppliedPolicy>,
    pub plugins: Vec<ChosenPlugin>,
}

/// What all policies say together.
#[derive(Clone, Debug)]
pub struct PolicySet {
    pub sources: Sources,
    pub of_cluster: Layer,
    pub of_later_files: Layer,
    pub limits: RunLimits,
    pub watch: Watch,
    pub backups: Vec<Backup>,
    /// Why some of the cluster's policies cannot be used.
    pub unusable: Vec<Failure>,
}

impl Layer {
    /// Returns this node's policy as a layer.
    pub(crate) fn of_node(own: &NodePolicy) -> Self {
        Self { policies: own.policies.clone(), plugins: own.plugins.clone() }
    }

    /// Returns what the plugins are loaded with. Fails if a plugin is built into another program.
    pub(crate) fn list_configs(&self, program: &Edition) -> Result<Vec<PluginConfig>, Failure> {
        self.plugins.iter().map(|plugin| plugin.config(program)).collect()
    }

    /// Returns when each plugin is called.
    pub(crate) fn list_entries(&self) -> Vec<PluginEntry> {
        let describe = |plugin: &ChosenPlugin| PluginEntry {
            name: plugin.name.clone(),
            mode: plugin.mode,
            triggers: plugin.resolve_triggers(),
            metrics: plugin.metrics.clone(),
        };
        self.plugins.iter().map(describe).collect()
    }
}

impl Sources {
    /// Returns the sources of a command that has just read this node's policy.
    pub fn new(own: NodePolicy, stored: StoredSet) -> Self {
        Self { stamp: own.source.stamp.clone(), own, request: None, later: None, stored }
    }

    fn replace_own(&mut self, mut today: NodePolicy) -> Result<(), Failure> {
        // An editor or a deployment may have moved the file away for a moment.
        if let Some(gone) = self.own.policies.iter().find(|old| today.policies.iter().all(|new| new.file != old.file)) {
            return Err(Failure::bad_input(format!("{} is gone", gone.file.display()))
                .hint("put it back; or restart the watcher, which then runs without that policy"));
        }
        today.input.told = self.own.input.told.clone();
        self.stamp.clone_from(&today.source.stamp);
        self.own = today;
        Ok(())
    }

    fn add_later(&mut self, mut today: NodePolicy) {
        let known = &self.later.as_ref().unwrap_or(&self.own).policies;
        if today.policies.iter().all(|policy| known.iter().any(|other| other.id == policy.id)) {
            return;
        }
        if self.own.input.override_reason.is_some() {
            today.plugins.iter_mut().for_each(ChosenPlugin::apply_override);
        }
        // A flag that alters the policy has not touched today's plugins, but still sets the gate.
        if let Some(flag) = self.own.policies.iter().find_map(|policy| policy.altered_by.clone()) {
            today.policies.iter_mut().for_each(|policy| policy.altered_by = Some(flag.clone()));
        }
        self.later = Some(today);
    }
}

impl PolicySet {
    /// Combines the sources. Reads no file, and loads no plugin.
    pub fn resolve(sources: Sources) -> Self {
        let own = &sources.own;
        let is_overridden = own.input.override_reason.is_some();
        let (mut limits, mut watch, mut backups) = (own.limits, own.watch.clone(), own.backups.clone());
        let mut plugins = own.plugins.clone();

        let unusable = sources.stored.unusable.iter().map(|unusable| unusable.refusal.clone()).collect();
        let (mut of_cluster, mut longest_approval) = (Layer::default(), None);
        for policy in sources.stored.usable.iter().map(|(_, policy)| policy.clone()) {
            if !is_overridden {
                limits.gate = limits.gate.tighten(policy.spec.gate.over(limits.gate));
            }
            longest_approval = longest_approval.max(policy.spec.timeouts.approval);
            watch.except.extend(policy.spec.watch.except);
            add_plugins(&mut plugins, policy.plugins, &policy.applied.id.name);
            of_cluster.policies.push(policy.applied);
        }
        limits.timeouts.approval = match (longest_approval, own.input.approval_timeout) {
            (None, _) | (_, Some(GivenTimeout::ByCommand)) => limits.timeouts.approval,
            (Some(stored), Some(GivenTimeout::ByPolicy(of_node))) => stored.0.max(of_node),
            (Some(stored), None) => stored.0,
        };

        let (mut of_later_files, earlier_plugins) = (Layer::default(), plugins.len());
        if let Some(later) = sources.later.clone() {
            limits.gate = limits.gate.tighten(later.demanded_gate.over(limits.gate));
            backups.extend(later.backups.into_iter().filter(|backup| !own.backups.contains(backup)));
            add_plugins(&mut plugins, later.plugins, "today");
            of_later_files.policies = later.policies;
        }
        of_later_files.plugins = plugins.split_off(earlier_plugins);
        of_cluster.plugins = plugins.split_off(own.plugins.len());
        of_cluster.plugins.sort_by_key(|plugin| plugin.order);
        if is_overridden {
            of_cluster.plugins.iter_mut().for_each(ChosenPlugin::apply_override);
        }
        Self { sources, of_cluster, of_later_files, limits, watch, backups, unusable }
    }

    /// Returns the set under these stored policies, or `None` if its sources are the same. Fetches the signed policies that this
    /// node lacks.
    ///
    /// # Errors
    ///
    /// Fails if the files cannot be used.
    pub async fn refresh(
        &self,
        stored: &[StoredEntry],
        files: Files,
        defaults: &Defaults,
        progress: ProgressFn<'_>,
    ) -> Result<Option<Self>, Failure> {
        let own = &self.sources.own;
        let stamp = if files == Files::Keep { self.sources.stamp.clone() } else { Some(own.source.take_stamp()) };
        let mut sources = None;
        if files == Files::Read || stamp != self.sources.stamp {
            let today = sources.insert(Sources { stamp, ..self.sources.clone() });
            match &self.sources.request {
                Some(request) => today.replace_own(request.read(defaults)?)?,
                None => today.add_later(own.source.read(defaults)?),
            }
        }

        let renewal = match files {
            // In an emergency, a registry that is down costs one try.
            _ if own.input.override_reason.is_some() => Renewal::Never,
            Files::Keep => Renewal::Never,
            Files::ReadIfChanged => Renewal::IfDue,
            Files::Read => Renewal::Always,
        };
        let open_supply = || PolicySupply::new(&own.source.store, defaults);
        let cluster = own.source.backup_subfolder.as_deref();
        if let Some(stored) = self.sources.stored.renew(cluster, stored, renewal, open_supply, progress).await {
            sources.get_or_insert_with(|| self.sources.clone()).stored = stored;
        }
        Ok(sources.map(Self::resolve))
    }

    /// Returns why stored policies cannot be used, apart from those that a change would fetch. Also says whether there are such.
    pub(crate) fn list_obstacles(&self) -> (Vec<Failure>, bool) {
        let (unfetched, others): (Vec<_>, Vec<_>) = self.sources.stored.unusable.iter().partition(|it| it.is_unfetched);
        (others.into_iter().map(|unusable| unusable.refusal.clone()).collect(), !unfetched.is_empty())
    }

    /// Fails if a watcher cannot work under this set, because it lacks the Kubernetes API or a directory.
    pub fn check_watchable(&self, has_kubernetes: bool) -> Result<(), Failure> {
        let mut selectors = self.watch.members.iter().chain(&self.watch.except);
        if !has_kubernetes && let Some(selector) = selectors.find(|selector| selector.needs_node()) {
            return Err(Failure::bad_input(format!("{selector} needs the Kubernetes API"))
                .hint("give this cluster's kubeconfig, or use the members' names"));
        }
        // The rest is about a cluster of a list, which must not use this machine's kubeconfig.
        let own = &self.sources.own;
        if own.source.backup_subfolder.is_none() {
            return Ok(());
        }
        let mut plugins = self.list_plugins();
        if !has_kubernetes && let Some(plugin) = plugins.find(|plugin| !plugin.grants.kubernetes.is_empty()) {
            let text = format!("the plugin {} reads Kubernetes objects, and this cluster has no `kubeconfig`", plugin.name);
            return Err(Failure::bad_input(text));
        }
        match own.backups.iter().filter_map(|backup| backup.folder.parent()).find(|folder| !folder.is_dir()) {
            Some(folder) => Err(Failure::bad_input(format!("there is no directory {} for backups", folder.display()))
                .hint("create it: each cluster of the list gets a directory in it")),
            None => Ok(()),
        }
    }

    /// Lists the plugins of this node's policy, and then the cluster's.
    pub(crate) fn list_plugins(&self) -> impl Iterator<Item = &ChosenPlugin> {
        self.sources.own.plugins.iter().chain(&self.of_cluster.plugins)
    }

    /// Lists the policies of all sources.
    pub fn list_policies(&self) -> Vec<AppliedPolicy> {
        [&self.sources.own.policies[..], &self.of_cluster.policies, &self.of_later_files.policies].concat()
    }
}
