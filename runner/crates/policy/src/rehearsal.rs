//! Finds out whether this node could repair its cluster now: loads the effective policy with its grants, and asks it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jiff::Timestamp;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse, NoCapabilities};
use runner_config::grants::Grants;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{Cluster, View};
use runner_core::message::Message;
use runner_core::pipeline::rehearsal::{Repair, rehearse};
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::change::{Change, ChangeKind, InitiatorKind};
use runner_core::ports::PolicyEngine as _;
use runner_core::terms::Mode;
use runner_core::{Failure, Problem, clock, message};
use runner_host::{Input, Loading, Plugins};
use tokio::time::timeout;

use crate::Policy;
use crate::chosen_plugin::ChosenPlugin;
use crate::defaults::Defaults;
use crate::loaded_layer::LoadedLayer;
use crate::set::{Layer, PolicySet};
use crate::site::PluginSite;

/// How long a quick rehearsal may take.
const QUICK_TIMEOUT: Duration = Duration::from_secs(3);

/// What the effective policy says about the replacement of a dead voter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rehearsal {
    /// The answers. There are none in a cluster that the loss of a voter would stop.
    pub repairs: Vec<Repair>,
    /// Why no repair would begin on this node, whatever the rules say.
    pub unusable: Vec<Problem>,
    /// Why plugins would be left out of a repair.
    pub left_out: Vec<Problem>,
    /// Why the requirement refuses this node.
    pub unmet: Option<Message>,
    /// For how many milliseconds the gate makes a successor wait after it has caught up.
    pub stability_ms: u128,
    /// The time for which the answers hold.
    pub at: Timestamp,
    /// The plugins that were asked, and that may answer differently at another time.
    pub clock_readers: Vec<String>,
    /// What could not be asked, one sentence each.
    pub skipped: Vec<Message>,
}

/// The cluster of a rehearsal.
pub struct Stage<'a> {
    pub client: &'a dyn Cluster,
    pub view: &'a View,
    pub keys: &'a PolicyKeys,
    pub set: &'a PolicySet,
    /// Whether to compile no plugin, and to give up after a few seconds.
    pub is_quick: bool,
    /// The time that the rules see, or `None` for the present.
    pub at: Option<Timestamp>,
}

/// Checks the grants as a run does, and answers no request.
struct Silent(Arc<dyn CapabilityProvider>);

impl Rehearsal {
    /// Whether the policy would let this initiator replace any one voter, or `None` if that is not known.
    pub fn is_allowed(&self, initiator: InitiatorKind) -> Option<bool> {
        let mut repairs = self.repairs.iter().filter(|repair| repair.initiator == initiator).peekable();
        let is_asked = repairs.peek().is_some();
        let is_refused =
            !self.unusable.is_empty() || self.unmet.is_some() || repairs.any(|repair| repair.objection.is_some());
        (is_refused || (is_asked && self.skipped.is_empty())).then_some(!is_refused)
    }
}

impl Stage<'_> {
    /// Changes nothing, notifies nobody, and lets no plugin make a request.
    pub async fn rehearse(&self, open_site: impl FnOnce() -> Result<PluginSite, Failure>, defaults: &Defaults) -> Rehearsal {
        let set = self.set;
        let layer = Layer { policies: set.list_policies(), plugins: set.list_plugins().cloned().collect() };

        let (obstacles, has_unfetched) = set.list_obstacles();
        let mut rehearsal = Rehearsal {
            at: self.at.unwrap_or_else(clock::today),
            stability_ms: set.limits.gate.stability.as_millis(),
            unusable: obstacles.into_iter().map(|refusal| refusal.problem).collect(),
            unmet: self.keys.find_objection(&layer.policies).map(|refusal| refusal.problem.message),
            ..Rehearsal::default()
        };
        if has_unfetched {
            rehearsal.skipped.push("the signed policies that this node has not fetched yet".into());
        }
        let limit = if self.is_quick { QUICK_TIMEOUT } else { Duration::MAX };
        let ask = async { self.ask_plugins(layer, open_site()?, defaults, &mut rehearsal).await };
        match timeout(limit, ask).await {
            Ok(Ok(())) => {}
            Ok(Err(failure)) => rehearsal.unusable.push(failure.problem),
            Err(_) => rehearsal.skipped.push(message!("the rules, which take more than {} s", QUICK_TIMEOUT.as_secs())),
        }
        rehearsal
    }

    async fn ask_plugins(
        &self,
        layer: Layer,
        mut site: PluginSite,
        defaults: &Defaults,
        rehearsal: &mut Rehearsal,
    ) -> Result<(), Failure> {
        let (given, program) = (&self.set.sources.own.input, &defaults.distribution);
        site.cache_dir.take_if(|cache| self.is_quick && !cache.is_dir());
        let loading = site.prepare_loading(given);
        let loading = Loading {
            provider: Arc::new(Silent(loading.provider)),
            may_compile: !self.is_quick,
            now: Some(rehearsal.at),
            ..loading
        };
        let mut entries = layer.list_entries();
        let plugins = Plugins::load(layer.list_configs(program)?, loading).with_entries(&entries, Arc::default());
        let of_promotion = plugins.wait_until_loaded(&Change::of_kind(ChangeKind::Promote)).await.unusable;
        let of_replacement = plugins.wait_until_loaded(&Change::of_kind(ChangeKind::Replace)).await.unusable;
        for (plugin, same) in of_replacement.into_iter().zip(of_promotion) {
            if plugin.has_say || same.has_say { &mut rehearsal.unusable } else { &mut rehearsal.left_out }
                .push(plugin.problem);
        }
        if !rehearsal.unusable.is_empty() {
            return Ok(());
        }

        let uncompiled = plugins.list_uncompiled().await;
        for (plugin, entry) in layer.plugins.iter().zip(&mut entries) {
            // The successor does not exist, so it has no metrics.
            entry.metrics.clear();
            if plugin.mode != Mode::Enforce
                || !plugin.triggers.is_asked_about(ChangeKind::Replace)
                || !plugin.is_judge(program)
            {
                continue;
            }
            let name = &plugin.name;
            if plugin.grants != Grants::default() || !plugin.metrics.is_empty() {
                entry.triggers.operations = Some(Vec::new());
                let need = if plugin.metrics.is_empty() { "use its grants" } else { "read the members' metrics" };
                rehearsal.skipped.push(message!("{name}, which would {need}"));
            } else if uncompiled.contains(name) {
                rehearsal.skipped.push(message!("{name}, which no check or change on this node has compiled yet"));
            } else if may_read_clock(plugin, &plugins).await {
                rehearsal.clock_readers.push(name.clone());
            }
        }

        let plugins = plugins.with_entries(&entries, Arc::default());
        let loaded = LoadedLayer { policies: layer.policies, entries, plugins, must_be_whole: true };
        let policy = Policy::new(self.set.clone(), loaded, site, defaults);
        let facts = CallFacts::read(policy.summary(), self.client, &self.view.endpoints()).await;
        let (repairs, unread) = rehearse(&policy, &facts, self.view, &self.set.watch.except, rehearsal.at).await;
        rehearsal.repairs = repairs;
        rehearsal.skipped.extend(unread.map(|why| message!("the Nodes' labels: {}", why)));
        Ok(())
    }
}

/// Whether the plugin's answers may depend on the time of the call.
async fn may_read_clock(plugin: &ChosenPlugin, loaded: &Plugins) -> bool {
    let has_expiring_waiver = plugin.waivers.iter().any(|waiver| waiver.until.is_some());
    has_expiring_waiver || loaded.find_description(&plugin.name).await.is_none_or(|it| it.reads(Input::Clock))
}

#[async_trait]
impl CapabilityProvider for Silent {
    async fn answer(
        &self,
        plugin: &str,
        grants: &Grants,
        ask: &HostRequest,
        limit: usize,
    ) -> Result<HostResponse, HostError> {
        match ask {
            HostRequest::Random { .. } => self.0.answer(plugin, grants, ask, limit).await,
            _ => NoCapabilities.answer(plugin, grants, ask, limit).await,
        }
    }

    async fn prepare(&self, plugin: &str, grants: &Grants) -> Result<Vec<(String, String)>, HostError> {
        self.0.prepare(plugin, grants).await
    }
}
