//! This node's own policy outside of a run: whether it meets the cluster's requirement, what it would say to a repair, and its
//! notifiers.

use std::time::Duration;

use crate::connection::trust::Trust;
use crate::run::plugin_site::open_quiet_site;
use jiff::Timestamp;
use runner_core::cluster::View;
use runner_core::cluster::policy_keys::{PolicyKeys, StoredEntry};
use runner_core::cluster::requirement::{PolicyId, Requirement};
use runner_core::event::run_log::RunLog;
use runner_core::message::{Message, Renderer};
use runner_core::text::one_line;
use runner_core::{Failure, message};
use runner_policy::MAX_LINE_CHARS;
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;
use runner_policy::rehearsal::{Rehearsal, Stage};
use runner_policy::request::PolicyRequest;
use runner_policy::set::{PolicySet, Sources};
use runner_policy::signed::PolicySupply;
use runner_policy::store::StoreFolder;
use runner_policy::stored_set::StoredSet;
use serde::Serialize;
use tokio::time::timeout;

use crate::host::Host;
use crate::workflows::inquiry::Inquiry;

/// How long the news of a recovery waits for the cluster's policies, which may have notifiers.
const POLICY_READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The policy of a command without `--policy` on this node.
pub struct OwnPolicy {
    own: Result<NodePolicy, Failure>,
    pub supply: PolicySupply,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RequirementStatus {
    #[serde(flatten)]
    requirement: Requirement,
    /// Whether a command without `--policy` meets it on this node.
    is_met: bool,
    /// The accepted policy with which it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    met_by: Option<PolicyId>,
    /// Why it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    objection: Option<String>,
}

impl OwnPolicy {
    pub fn read(store: StoreFolder, defaults: &Defaults) -> Self {
        Self { supply: PolicySupply::new(&store, defaults), own: PolicyRequest::without_flags(store).read(defaults) }
    }

    fn resolve(&self, stored: &[StoredEntry]) -> Result<PolicySet, Failure> {
        Ok(PolicySet::resolve(Sources::new(self.own.clone()?, StoredSet::read(stored, &self.supply))))
    }

    /// Fails if the requirement's key is damaged.
    pub fn judge(&self, keys: &PolicyKeys, renderer: &dyn Renderer) -> Result<Option<RequirementStatus>, Failure> {
        let Some(requirement) = keys.read_requirement()? else { return Ok(None) };
        let applied = self.resolve(&keys.list_stored()).map(|set| set.list_policies()).unwrap_or_default();
        let objection = match &self.own {
            Err(failure) if requirement.later_key.is_none() => {
                Some(message!("the cluster requires {requirement}, and this node's cannot be read: {}", failure.message))
            }
            _ => requirement.find_objection(&applied).map(|refusal| refusal.message.clone()),
        };
        let objection = objection.map(|why| renderer.render(&why));
        let has = |accepted: &&PolicyId| objection.is_none() && applied.iter().any(|own| own.id.digest == accepted.digest);
        let met_by = requirement.policies.iter().rfind(has).cloned();
        Ok(Some(RequirementStatus { requirement, is_met: objection.is_none(), met_by, objection }))
    }

    /// Returns a sentence for each of this node's policies, and for the plugins of its profile.
    pub fn describe(&self) -> Vec<Message> {
        let own = match &self.own {
            Ok(own) => own,
            Err(failure) => return vec![message!("this node's policy cannot be read: {}", failure.message)],
        };
        let mut lines = Vec::new();
        for policy in &own.policies {
            lines.push(message!("this node has the policy {}, from {}", policy.id, policy.file.display()));
        }
        for plugin in &own.plugins {
            lines.extend(
                plugin.mandatory.iter().map(|profile| message!("the profile {profile} has the plugin {}", plugin.name)),
            );
        }
        lines
    }

    /// Calls the notifiers of this node's policy and of the `stored` ones, and warns if that fails.
    pub async fn notify(
        self,
        stored: &[StoredEntry],
        log: &RunLog,
        changed: Option<Vec<PolicyId>>,
        trust: Trust,
        endpoints: Vec<String>,
        host: &dyn Host,
    ) {
        let notify = async {
            let set = self.resolve(stored)?;
            for refusal in &set.unusable {
                host.warn(&message!("a policy's notifiers are not called: {}", refusal.message));
            }
            let open_site = || open_quiet_site(&trust, endpoints, None, host);
            let ends = log.render_ends(&*host.get_outside_renderer());
            Box::pin(set.notify(&ends, changed, open_site, host.defaults())).await
        };
        match notify.await {
            Ok(warnings) => warnings.iter().for_each(|warning| host.warn(warning)),
            Err(failure) => host.warn(message!("no notifier was called: {}", failure.message)),
        }
    }

    /// Returns `None` if no policy and no plugin applies.
    pub async fn rehearse(
        self,
        inquiry: &Inquiry,
        view: &View,
        keys: &PolicyKeys,
        is_quick: bool,
        at: Option<Timestamp>,
        host: &dyn Host,
    ) -> Option<Rehearsal> {
        let set = match self.resolve(&keys.list_stored()) {
            Ok(set) => set,
            Err(failure) => return Some(Rehearsal { unusable: vec![failure.problem], ..Rehearsal::default() }),
        };
        if !set.sources.own.has_rules() && keys.list_stored().is_empty() {
            return None;
        }
        let stage = Stage { client: &*inquiry.client, view, keys, set: &set, is_quick, at };
        let open_site = || open_quiet_site(&inquiry.trust, view.endpoints(), inquiry.kubernetes.as_ref(), host);
        Some(stage.rehearse(open_site, host.defaults()).await)
    }
}

impl RequirementStatus {
    pub fn render_text(&self) -> String {
        let Requirement { set_at, set_by, policies, later_key, .. } = &self.requirement;
        let mut lines = match (&self.objection, &self.met_by) {
            (Some(objection), _) if later_key.is_some() => {
                vec![objection.clone(), "changes from this node are refused until then".to_owned()]
            }
            (Some(objection), _) => {
                vec![objection.clone(), "changes from this node are refused unless --policy names it".to_owned()]
            }
            (None, Some(own)) if policies.len() > 1 => {
                vec![format!("the cluster requires {}, and this node has {own}", self.requirement)]
            }
            (None, _) => vec![format!("the cluster requires {}, and this node has it", self.requirement)],
        };
        if policies.len() > 1 {
            lines.push(
                "a rollout is open: a node with any of these can change the members, until only one is required".to_owned(),
            );
        }
        lines.extend(set_at.zip(set_by.as_ref()).map(|(at, by)| format!("required since {at:.0}, by {by}")));
        lines.iter().map(|line| one_line(line, MAX_LINE_CHARS)).collect::<Vec<_>>().join("\n  ")
    }
}

/// Tells the notifiers of this node's policy and of the cluster's policies how a recovery has ended.
pub(crate) async fn notify_of_recovery(log: &RunLog, trust: Trust, endpoints: Vec<String>, host: &dyn Host) {
    // A recovery that has failed leaves no member to ask, and has said so.
    let read_keys = async { trust.connect_if_known(host).ok()?.read_policy_keys(endpoints.first()?).await.ok() };
    let answer = timeout(POLICY_READ_TIMEOUT, read_keys).await;
    if answer.is_err() {
        host.warn("the cluster's policies were not read in time, so their notifiers, if any, are not called");
    }
    let keys = answer.ok().flatten().unwrap_or_default();
    let own = OwnPolicy::read(StoreFolder::of_variable(), host.defaults());
    own.notify(&keys.list_stored(), log, None, trust, endpoints, host).await;
}
