//! What `runner policy apply` shows before it asks.

use std::collections::{BTreeMap, BTreeSet};

use runner_core::cluster::policy_keys::{PolicyKeys, StoredPolicy};
use runner_core::message::Message;
use runner_core::text::{one_line, quote_for_shell};
use runner_core::{message, runner};
use runner_policy::defaults::Defaults;
use runner_policy::profile_rules::find_in_profile;
use runner_policy::signed::PolicySupply;
use runner_supply::Reference;
use similar::TextDiff;

use super::Checked;
use crate::cli::args::store::progress;
use crate::cli::invocation::context::Context;

const MAX_NAME_CHARS: usize = 80;

/// A text of a stored policy. They are compared in this order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Policy(String),
    RuleFile(String),
    Artifact,
}

/// Returns a unified diff of the policy, its rule files, its artifact and its components.
pub(super) async fn describe_difference(
    before: Option<&StoredPolicy>,
    after: &StoredPolicy,
    supply: &PolicySupply,
    context: &Context,
) -> String {
    let before = match before {
        Some(before) => list_parts(before, supply, context).await,
        None => BTreeMap::new(),
    };
    let after = list_parts(after, supply, context).await;
    let compare = |part: &Part| {
        let [old, new] =
            [&before, &after].map(|parts| parts.get(part).map_or_else(String::new, |text| text.replace("\r\n", "\n")));
        let name = match part {
            Part::Policy(name) | Part::RuleFile(name) => name,
            Part::Artifact => "the artifact",
        };
        TextDiff::from_lines(&old, &new)
            .unified_diff()
            .header(&format!("{name} (stored)"), &format!("{name} (new)"))
            .to_string()
    };
    before.keys().chain(after.keys()).collect::<BTreeSet<_>>().into_iter().map(compare).collect()
}

async fn list_parts(policy: &StoredPolicy, supply: &PolicySupply, context: &Context) -> BTreeMap<Part, String> {
    let mut parts: BTreeMap<_, _> =
        policy.files.iter().map(|(name, text)| (Part::RuleFile(name.clone()), text.clone())).collect();
    parts.insert(Part::Policy(policy.id.name.clone()), policy.text.clone());
    let Some(artifact) = &policy.artifact else { return parts };

    // The policy's text stays the same if only a plugin's code has changed.
    let mut lines = vec![artifact.clone()];
    match Box::pin(supply.obtain_stored(policy, &progress(context))).await {
        Ok(obtained) => {
            let pinned = obtained.plugins.iter().filter_map(|plugin| Some((&plugin.name, plugin.digest.as_ref()?)));
            lines.extend(pinned.map(|(name, digest)| format!("plugin {name}: {digest}")));
        }
        Err(_) => lines.push("its plugins are not known on this machine".to_owned()),
    }
    parts.insert(Part::Artifact, lines.join("\n") + "\n");
    parts
}

/// Warns of what the policy stands beside, although its author may mean to replace that.
pub(super) fn list_surprises(
    policy: &StoredPolicy,
    checked: &Checked,
    keys: &PolicyKeys,
    defaults: &Defaults,
) -> Vec<Message> {
    let mut warnings: Vec<Message> = Vec::new();
    for name in checked.plugins.iter().map(|plugin| &plugin.name) {
        if find_in_profile(defaults, name).is_some() {
            warnings.push(message!(
                "this does not adjust the profile's {name}, which still applies; only a node's policy file can"
            ));
        }
    }
    let read_repository = |policy: &StoredPolicy| Some(policy.artifact.as_ref()?.parse::<Reference>().ok()?.name());
    let repository = read_repository(policy);
    for other in keys.list_stored().iter().flatten().filter(|other| other.id.name != policy.id.name) {
        if repository.is_some() && read_repository(other) == repository {
            let name = one_line(&other.id.name, MAX_NAME_CHARS);
            warnings.push(message!(
                "the policy {name} from the same repository has another `metadata.name`, so it applies until {}",
                runner!(PolicyDelete, quote_for_shell(&name))
            ));
        }
    }
    warnings
}
