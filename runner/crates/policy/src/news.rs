//! Calls notifiers outside of a run: for a watcher's news, a recovery, or a change of the cluster's policies.

use runner_core::Failure;
use runner_core::cluster::requirement::PolicyId;
use runner_core::event::Event;
use runner_core::pipeline::Timeouts;
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::change::{Change, Occasion};
use runner_core::ports::PolicyEngine as _;
use runner_host::Role;
use tokio::time::timeout;

use crate::Policy;
use crate::chosen_plugin::ChosenPlugin;
use crate::defaults::Defaults;
use crate::loaded_layer::LoadedLayer;
use crate::set::{Layer, PolicySet};
use crate::site::PluginSite;

impl PolicySet {
    /// Starts to load the notifiers for a watcher's news. Those that want to hear of lost voters always get the news: they are a
    /// watcher's way to alert.
    pub fn load_notifiers(&self, occasion: Occasion, site: PluginSite, defaults: &Defaults) -> Result<Policy, Failure> {
        let mut notifiers = Vec::new();
        for plugin in self.list_plugins() {
            let is_told = plugin.triggers.is_told(occasion, None) || plugin.triggers.is_told(Occasion::Voters, None);
            if is_told && plugin.has_role(Role::Notifier, &defaults.distribution) {
                let mut notifier = plugin.clone();
                notifier.triggers.notify_on = Some(vec![occasion]);
                notifiers.push(notifier);
            }
        }
        self.load_only(notifiers, site, defaults)
    }

    /// Calls the notifiers that want the end of every run. `ends` are its first and its last event. `changed` has the policies that the command has changed, if any.
    /// Opens the site only if there is such a notifier. Returns a sentence for each failure.
    pub async fn notify(
        &self,
        ends: &[Event],
        changed: Option<Vec<PolicyId>>,
        open_site: impl FnOnce() -> Result<PluginSite, Failure>,
        defaults: &Defaults,
    ) -> Result<Vec<String>, Failure> {
        let wants_every_end = |plugin: &&ChosenPlugin| {
            plugin.triggers.operations.is_none()
                && plugin.triggers.is_told(Occasion::End, None)
                && plugin.has_role(Role::Notifier, &defaults.distribution)
        };
        let notifiers = Vec::from_iter(self.list_plugins().filter(wants_every_end).cloned());
        if notifiers.is_empty() {
            return Ok(Vec::new());
        }
        let site = open_site()?;
        let policy = self.load_only(notifiers, site.clone(), defaults)?;

        // The time to compile a notifier does not count, as in a run.
        policy.wait_until_loaded(&Change::default()).await;
        let mut facts = CallFacts::read(policy.summary(), &*site.cluster, &site.endpoints).await;
        if let Some(changed) = changed {
            facts.policies = changed;
        }
        let Ok(answers) = timeout(Timeouts::default().announce, policy.notify(&facts, ends, None)).await else {
            return Ok(vec!["a notifier has not answered in time".to_owned()]);
        };
        let failures =
            answers.into_iter().filter_map(|it| Some(format!("{} has failed: {}", it.plugin, it.result.err()?.message)));
        Ok(failures.collect())
    }

    fn load_only(&self, plugins: Vec<ChosenPlugin>, site: PluginSite, defaults: &Defaults) -> Result<Policy, Failure> {
        let own = &self.sources.own;
        let layer = Layer { policies: own.policies.clone(), plugins };
        let loaded = LoadedLayer::load(&layer, &own.input, &site, &defaults.distribution)?;
        Ok(Policy::new(self.clone(), loaded, site, defaults))
    }
}
