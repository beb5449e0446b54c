//! Makes a cluster's policy of a verified artifact, within the node's trust entry.

use std::path::{Path, PathBuf};

use runner_config::policy::{Diagnostic, Plugin, PolicyFile};
use runner_config::trust::TrustEntry;
use runner_core::{Failure, Problem};
use runner_host::Builtin;
use runner_supply::{PolicyComponent, SignedPolicy, Store};

use super::node_trust::NodeTrust;
use crate::chosen_plugin::ChosenPlugin;
use crate::cluster_policies::{Carrier, ClusterPolicy, check_only_refuses};
use crate::plugin_entries::{Entry, list_of_node, read_entries_with};
use crate::rule_files::RuleFiles;

/// Fails if the policy has what no cluster's policy may have, a grant beyond the entry, or a banned digest.
pub(super) fn convert(
    signed: &SignedPolicy,
    entry: &TrustEntry,
    trust: &NodeTrust,
    store: &Store,
) -> Result<ClusterPolicy, Problem> {
    let explain = |diagnostic: Diagnostic| Failure::bad_input(diagnostic).problem;
    let document = &signed.document;
    let file =
        PolicyFile::of_bytes(&PathBuf::from(signed.reference.to_string()), document.text.as_bytes()).map_err(explain)?;
    check_only_refuses(&file, Carrier::Artifact).map_err(explain)?;

    let list_components = |index: usize, plugin: &Plugin| {
        if Builtin::is_source(Path::new(&plugin.source.0)) {
            return list_of_node(&file, index, plugin, None);
        }
        // The entry's source is a place on its author's machine, and is never opened.
        let choose = |PolicyComponent { name, digest, .. }: &PolicyComponent| {
            let plain = ChosenPlugin::new(store.locate_component(digest));
            (ChosenPlugin { name: name.clone(), digest: Some(digest.to_string()), ..plain }, *digest)
        };
        let found: Vec<_> = document.components.iter().filter(|component| component.entry == index).map(choose).collect();
        if found.is_empty() {
            Err(file.plugin_diagnostic(index, "source", "the artifact lacks this component"))
        } else {
            Ok(found)
        }
    };
    let (entries, id) = read_entries_with(&file, RuleFiles::Stored(&document.files), &list_components).map_err(explain)?;
    let mut entries: Vec<Entry> = entries.into_iter().collect::<Result<_, _>>().map_err(explain)?;

    let digests: Vec<&String> = entries.iter().map(|entry| &entry.digest).chain([&id.digest]).collect();
    if let Some(banned) = digests.into_iter().find(|digest| trust.is_banned(digest)) {
        return Err(refuse_banned(banned));
    }
    let mut excess = Vec::new();
    for Entry { index, plugin, .. } in &mut entries {
        match entry.confine(&file.policy.spec.plugins[*index].grants) {
            Ok(grants) => plugin.grants = grants,
            Err(parts) => excess.push(format!("{} for {}", parts.join(" and "), plugin.name)),
        }
    }
    if !excess.is_empty() {
        let text = format!("its grants go beyond this node's trust entry, which lacks {}", excess.join(", and "));
        let hint =
            format!("only if the policy is meant to have these grants, add them in {} on every node", trust.file.display());
        return Err(Problem::new(text).hint(hint));
    }
    ClusterPolicy::of_entries(file, entries, id).map_err(explain)
}

pub(super) fn refuse_banned(digest: &str) -> Problem {
    Problem::new(format!("a trust entry of this node bans {digest}"))
}
