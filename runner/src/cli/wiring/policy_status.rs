//! Shows a cluster's rules, and what they and this node's own policy would say to a repair.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use runner_core::change::InitiatorKind;
use runner_core::cluster::View;
use runner_core::pipeline::{Failure, Finding};
use runner_core::policy_keys::{PolicyKeys, StoredEntry};
use runner_core::requirement::{PolicyId, Requirement};
use runner_core::run_log::RunLog;
use runner_core::runner;
use runner_core::text::one_line;
use runner_node::setup::plugin_site::open_quiet_site;
use runner_node::setup::trust::Trust;
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;
use runner_policy::rehearsal::{Rehearsal, Stage};
use runner_policy::request::PolicyRequest;
use runner_policy::set::{PolicySet, Sources};
use runner_policy::signed::PolicySupply;
use runner_policy::stored_set::StoredSet;
use serde::Serialize;

use super::inquiry::Inquiry;
use crate::cli::args::store::StoreArgs;
use crate::cli::invocation::context::Context;

pub(super) const MAX_LINE_CHARS: usize = 2000;

/// A gate with a longer stability is named: the cluster lacks a voter for that long.
const MAX_UNNAMED_STABILITY: Duration = Duration::from_secs(10);

/// The policy of a command without `--policy` on this node.
pub(crate) struct OwnPolicy {
    own: Result<NodePolicy, Failure>,
    pub(crate) supply: PolicySupply,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RequirementStatus {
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
    pub(crate) fn read(store: &StoreArgs, defaults: &Defaults) -> Self {
        let store = store.to_absolute();
        Self { supply: PolicySupply::new(&store, defaults), own: PolicyRequest::without_flags(store).read(defaults) }
    }

    fn resolve(&self, stored: &[StoredEntry]) -> Result<PolicySet, Failure> {
        Ok(PolicySet::resolve(Sources::new(self.own.clone()?, StoredSet::read(stored, &self.supply))))
    }

    /// Fails if the requirement's key is damaged.
    pub(crate) fn judge(&self, keys: &PolicyKeys) -> Result<Option<RequirementStatus>, Failure> {
        let Some(requirement) = keys.read_requirement()? else { return Ok(None) };
        let applied = self.resolve(&keys.list_stored()).map(|set| set.list_policies()).unwrap_or_default();
        let objection = match &self.own {
            Err(failure) if requirement.later_key.is_none() => {
                Some(format!("the cluster requires {requirement}, and this node's cannot be read: {}", failure.message))
            }
            _ => requirement.find_objection(&applied).map(|refusal| refusal.message.clone()),
        };
        let has = |accepted: &&PolicyId| objection.is_none() && applied.iter().any(|own| own.id.digest == accepted.digest);
        let met_by = requirement.policies.iter().rfind(has).cloned();
        Ok(Some(RequirementStatus { requirement, is_met: objection.is_none(), met_by, objection }))
    }

    /// Returns a sentence for each of this node's policies, and for the plugins of its profile.
    pub(crate) fn describe(&self) -> Vec<String> {
        let own = match &self.own {
            Ok(own) => own,
            Err(failure) => return vec![format!("this node's policy cannot be read: {}", failure.message)],
        };
        let mut lines = Vec::new();
        for policy in &own.policies {
            lines.push(format!("this node has the policy {}, from {}", policy.id, policy.file.display()));
        }
        for plugin in &own.plugins {
            lines.extend(
                plugin.mandatory.iter().map(|profile| format!("the profile {profile} has the plugin {}", plugin.name)),
            );
        }
        lines
    }

    /// Calls the notifiers of this node's policy and of the `stored` ones, and warns if that fails.
    pub(crate) async fn notify(
        self,
        stored: &[StoredEntry],
        log: &RunLog,
        changed: Option<Vec<PolicyId>>,
        trust: Trust,
        endpoints: Vec<String>,
        context: &Context,
    ) {
        let notify = async {
            let set = self.resolve(stored)?;
            for refusal in &set.unusable {
                context.print_warning(&format!("a policy's notifiers are not called: {}", refusal.message));
            }
            let open_site = || open_quiet_site(&trust, endpoints, None, &context.defaults);
            Box::pin(set.notify(log, changed, open_site, &context.defaults)).await
        };
        let warnings = notify.await.unwrap_or_else(|failure| vec![format!("no notifier was called: {}", failure.message)]);
        warnings.iter().for_each(|warning| context.print_warning(warning));
    }

    /// Returns `None` if no policy and no plugin applies.
    pub(crate) async fn rehearse(
        self,
        inquiry: &Inquiry,
        view: &View,
        keys: &PolicyKeys,
        is_quick: bool,
        at: Option<Timestamp>,
        defaults: &Defaults,
    ) -> Option<Rehearsal> {
        let set = match self.resolve(&keys.list_stored()) {
            Ok(set) => set,
            Err(failure) => return Some(Rehearsal { unusable: vec![failure.problem], ..Rehearsal::default() }),
        };
        if !set.sources.own.has_rules() && keys.list_stored().is_empty() {
            return None;
        }
        let stage = Stage { client: &*inquiry.client, view, keys, set: &set, is_quick, at };
        let open_site = || open_quiet_site(&inquiry.trust, view.endpoints(), inquiry.kubernetes.as_ref(), defaults);
        Some(stage.rehearse(open_site, defaults).await)
    }
}

impl RequirementStatus {
    pub(crate) fn render_text(&self) -> String {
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

/// Returns a sentence for each answer, and whether it names an obstacle. Voters with the same answer share a sentence.
pub(crate) fn describe_repairs(rehearsal: &Rehearsal) -> Vec<(String, bool)> {
    let mut sentences = Vec::new();
    for (initiator, who) in [(InitiatorKind::Operator, "by an operator"), (InitiatorKind::Watcher, "by a watcher")] {
        let mut voters: BTreeMap<&Option<String>, Vec<&str>> = BTreeMap::new();
        for repair in rehearsal.repairs.iter().filter(|repair| repair.initiator == initiator) {
            voters.entry(&repair.objection).or_default().push(&repair.voter);
        }
        for (objection, names) in &voters {
            let subject =
                if voters.len() == 1 { "a dead voter".to_owned() } else { format!("{}, if dead,", names.join(" or ")) };
            let text = match objection {
                Some(why) => format!("{subject} could not be replaced {who}: {why}"),
                None if rehearsal.unmet.is_some() => continue,
                None if rehearsal.skipped.is_empty() => format!("{subject} could be replaced {who}"),
                None => format!("no rule that was asked keeps {subject} from being replaced {who}"),
            };
            sentences.push((one_line(&text, MAX_LINE_CHARS), objection.is_some()));
        }
    }
    let stability = Duration::from_millis(u64::try_from(rehearsal.stability_ms).unwrap_or(u64::MAX));
    if stability > MAX_UNNAMED_STABILITY {
        let time = runner_core::human::duration(stability);
        sentences.push((format!("the gate would keep a dead voter's successor from voting for {time}"), true));
    }
    sentences
}

/// Returns the answers, and what was not asked.
pub(crate) fn render_rehearsal(rehearsal: &Rehearsal) -> Vec<String> {
    let skipped = rehearsal.skipped.iter().map(|what| one_line(&format!("not asked: {what}"), MAX_LINE_CHARS));
    let answers = describe_repairs(rehearsal).into_iter().map(|(text, _)| text);
    answers.chain(describe_time(rehearsal)).chain(skipped).collect()
}

/// Says for which time the answers hold, if another time may have other answers.
fn describe_time(rehearsal: &Rehearsal) -> Option<String> {
    if rehearsal.repairs.is_empty() || rehearsal.clock_readers.is_empty() {
        return None;
    }
    let (at, names) = (rehearsal.at, one_line(&rehearsal.clock_readers.join(", "), MAX_LINE_CHARS));
    let command = runner!("policy apply FILE --dry-run --at TIME");
    Some(format!("that holds for {at:.0}, but {names} may read the clock; {command} asks about another time"))
}

/// Returns the warnings about policies that cannot be loaded. A rule's refusal is none.
pub(crate) fn list_warnings(rehearsal: Option<&Rehearsal>) -> Vec<Finding> {
    let warn = |code: &str, message: String, remedy: Option<String>| Finding {
        remedy,
        ..Finding::warning(code, one_line(&message, MAX_LINE_CHARS))
    };
    let mut warnings = Vec::new();
    for problem in rehearsal.iter().flat_map(|it| &it.unusable) {
        let message = format!("a repair from this node would need an override: {}", problem.message);
        warnings.push(warn("policy-unusable", message, problem.hints.first().cloned()));
    }
    for problem in rehearsal.iter().flat_map(|it| &it.left_out) {
        let message = format!("a repair from this node would leave out a plugin: {}", problem.message);
        warnings.push(warn("plugins-unusable", message, problem.hints.first().cloned()));
    }
    warnings
}
