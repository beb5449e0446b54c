//! The policies that a cluster stores: what they may have, and their way from a file into a key and back.
//!
//! Whoever can write to etcd must get nothing from a node that way. So a node runs only its own built-in plugins for them, without
//! grants, and opens no path that they name. Only a [signed](super::signed) policy can have components and grants.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_config::grants::Grants;
use runner_config::policy::{Diagnostic, HumanDuration, MAX_SIZE, PolicyFile, Spec, Timeouts, Watch};
use runner_config::trust::SecretName;
use runner_core::cluster::policy_keys::{PolicyKeys, StoredPolicy, refuse_stored};
use runner_core::cluster::requirement::{AppliedPolicy, PolicyId};
use runner_core::message::Message;
use runner_core::{Failure, message, runner, user_file};
use runner_host::{Builtin, Limits};

use super::chosen_plugin::ChosenPlugin;
use super::plugin_entries::{Entry, convert_limits, read_entries};
use super::rule_files::RuleFiles;

/// A run that waits for an approval holds the join lock.
const MAX_APPROVAL_TIMEOUT: HumanDuration = HumanDuration(Duration::from_secs(4 * 60 * 60));

/// A cluster's policy as this node reads it.
#[derive(Clone, Debug)]
pub struct ClusterPolicy {
    pub applied: AppliedPolicy,
    pub spec: Spec,
    pub plugins: Vec<ChosenPlugin>,
}

/// What brings a policy to the nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Carrier {
    /// Only a key of etcd, which anybody may have written.
    Key,
    /// A signed artifact.
    Artifact,
}

impl ClusterPolicy {
    /// Reads a policy that has no artifact.
    pub(super) fn read_unsigned(stored: &StoredPolicy) -> Result<Self, Failure> {
        let read = || Self::of_file(parse_stored(stored, Carrier::Key)?, RuleFiles::Stored(&stored.files));
        read().map_err(|diagnostic| refuse_stored(&stored.id.name, diagnostic.to_string()))
    }

    /// Returns the plugins for a check on a machine that need not have the nodes' secrets. A check reads no secret, but would read a
    /// CA, which a signed policy takes from the same directory.
    pub fn list_checkable_plugins(&self) -> Vec<ChosenPlugin> {
        let mut plugins = self.plugins.clone();
        for grant in plugins.iter_mut().flat_map(|plugin| &mut plugin.grants.http) {
            grant.ca_file.take_if(|file| !file.exists());
        }
        plugins
    }

    fn of_file(file: PolicyFile, rule_files: RuleFiles<'_>) -> Result<Self, Diagnostic> {
        let (entries, id) = read_entries(&file, rule_files, None)?;
        Self::of_entries(file, entries.into_iter().collect::<Result<_, _>>()?, id)
    }

    pub(super) fn of_entries(file: PolicyFile, entries: Vec<Entry>, id: PolicyId) -> Result<Self, Diagnostic> {
        let mut plugins: Vec<ChosenPlugin> = Vec::new();
        for entry in entries {
            if plugins.iter().any(|plugin| plugin.name == entry.plugin.name) {
                let what = format!("two plugins are named {}: give one of them a `name`", entry.plugin.name);
                return Err(file.plugin_diagnostic(entry.index, "source", what));
            }
            plugins.push(entry.plugin);
        }
        Ok(Self { applied: AppliedPolicy::new(id, file.path), spec: file.policy.spec, plugins })
    }
}

/// Parses the text of a key, and checks that it has nothing but what this carrier may bring.
pub(super) fn parse_stored(stored: &StoredPolicy, carrier: Carrier) -> Result<PolicyFile, Diagnostic> {
    let name = &stored.id.name;
    let file = PolicyFile::of_bytes(&PathBuf::from(PolicyKeys::name_key(name)), stored.text.as_bytes())?;
    if file.policy.metadata.name.0 != *name {
        return Err(file.diagnostic(&["metadata", "name"], "this is not the name of the key"));
    }
    check_only_refuses(&file, carrier)?;
    Ok(file)
}

/// Reads a file and its rule files for a cluster. Refuses a policy that no node would take from there.
pub fn pack(path: &Path) -> Result<(StoredPolicy, ClusterPolicy), Failure> {
    let PolicyTexts { file, text, files } = PolicyTexts::read(path, Carrier::Key)?;
    let policy = ClusterPolicy::of_file(file, RuleFiles::Stored(&files)).map_err(Failure::bad_input)?;
    let stored = StoredPolicy::new(policy.applied.id.clone(), text, files);
    check_size(&stored, path)?;
    Ok((stored, policy))
}

/// A policy file that a cluster may store, with the texts that go into its key.
pub(super) struct PolicyTexts {
    pub(super) file: PolicyFile,
    pub(super) text: String,
    pub(super) files: BTreeMap<String, String>,
}

impl PolicyTexts {
    pub(super) fn read(path: &Path, carrier: Carrier) -> Result<Self, Failure> {
        let text = user_file::read_text(path, MAX_SIZE)
            .map_err(|error| Failure::bad_input(format!("cannot read {}: {error}", path.display())))?;
        let file = PolicyFile::of_bytes(path, text.as_bytes()).map_err(Failure::bad_input)?;
        // kubeadm's documents have tokens and keys.
        if let Some(other) = file.passed_over.first() {
            let text = format!("{}:{}: the cluster would store this {}, too", path.display(), other.line, other.kind);
            return Err(Failure::bad_input(text).hint("move the policy to a file of its own"));
        }
        check_only_refuses(&file, carrier).map_err(Failure::bad_input)?;
        let files = RuleFiles::Folder(file.folder()).collect(&file).map_err(Failure::bad_input)?;
        Ok(Self { file, text, files })
    }
}

/// Fails if the policy from this file is too large for its key.
pub(super) fn check_size(stored: &StoredPolicy, path: &Path) -> Result<(), Failure> {
    let Some(excess) = stored.find_excess() else { return Ok(()) };
    Err(Failure::bad_input(format!("with its rule files, {} has {excess}", path.display())).hint(describe_way()))
}

/// Fails unless the policy can only refuse or delay a change.
pub(super) fn check_only_refuses(file: &PolicyFile, carrier: Carrier) -> Result<(), Diagnostic> {
    let refuse = |keys: &[&str], what: &str| {
        let diagnostic = file.diagnostic(&[&["spec"], keys].concat(), format!("a cluster's policy cannot have {what}"));
        Err(diagnostic.hint(describe_way()))
    };
    // Without `..`, so that a new setting is refused until somebody decides about it.
    let Spec { plugins, gate: _, timeouts, on_approval_timeout, stale_learner, silent_learner, seed, backup, watch } =
        &file.policy.spec;
    for (index, plugin) in plugins.iter().enumerate() {
        let (given, usual) = (convert_limits(&plugin.limits), Limits::default());
        let is_larger =
            given.cpu > usual.cpu || given.wall > usual.wall || given.memory > usual.memory || given.bytes > usual.bytes;
        let is_built_in = Builtin::is_source(Path::new(&plugin.source.0));
        check_carried(file, index, carrier)?;
        let parts = [
            (
                is_built_in && plugin.digest.is_some(),
                "digest",
                "a pinned built-in plugin, which an earlier release would not know",
            ),
            (is_larger, "limits", "limits above the defaults"),
        ];
        if let Some((_, key, what)) = parts.into_iter().find(|(is_given, ..)| *is_given) {
            return refuse(&["plugins", &index.to_string(), key], what);
        }
    }
    if timeouts.approval > Some(MAX_APPROVAL_TIMEOUT) {
        return refuse(&["timeouts", "approval"], &format!("more than {MAX_APPROVAL_TIMEOUT} for an approval"));
    }
    let parts = [
        (
            *timeouts != Timeouts { approval: timeouts.approval, ..Timeouts::default() },
            "timeouts",
            "timeouts other than `approval`",
        ),
        (
            *watch != Watch { except: watch.except.clone(), ..Watch::default() },
            "watch",
            "settings of `watch` other than `except`",
        ),
        (on_approval_timeout.is_some(), "onApprovalTimeout", "this setting"),
        (stale_learner.is_some(), "staleLearner", "this setting"),
        (silent_learner.is_some(), "silentLearner", "this setting"),
        (seed.is_some(), "seed", "this setting"),
        (backup.is_some(), "backup", "a backup"),
    ];
    parts.into_iter().find(|(is_given, ..)| *is_given).map_or(Ok(()), |(_, key, what)| refuse(&[key], what))
}

/// Fails if the entry with this number has a component or a grant that the carrier cannot bring.
fn check_carried(file: &PolicyFile, index: usize, carrier: Carrier) -> Result<(), Diagnostic> {
    let plugin = &file.policy.spec.plugins[index];
    let refuse = |key: &str, what: &str| {
        let what = format!("a cluster's policy must be signed to have {what}");
        Err(file.plugin_diagnostic(index, key, what).hint(describe_signing()))
    };
    match carrier {
        Carrier::Key if !Builtin::is_source(Path::new(&plugin.source.0)) => refuse("source", "a plugin that is not built in"),
        Carrier::Key if plugin.grants != Grants::default() => refuse("grants", "grants"),
        Carrier::Key => Ok(()),
        Carrier::Artifact => SecretName::list_granted(&plugin.grants).map(drop).map_err(|source| {
            file.plugin_diagnostic(index, "grants", format!("a signed policy cannot have {source}")).hint(
                "name each secret, certificate and key as a file without a directory, such as `{file: token}`: each node has \
                 that file in the `secretsDir` of its trust entry",
            )
        }),
    }
}

/// Returns the hint for a plugin of an unsigned policy that lacks a grant.
pub fn advise_signing_for_grants() -> Message {
    message!("a cluster's policy must be signed to have grants: {}", describe_signing())
}

fn describe_signing() -> Message {
    message!(
        "push the policy with {}, sign it, and apply that reference; each node needs a trust entry for it",
        runner!(PolicyPush, "FILE", "oci://HOST/REPOSITORY:TAG")
    )
}

fn describe_way() -> Message {
    message!(
        "put that part into each node's /etc/runner/policy.yaml, which applies beside the cluster's policies; {} makes sure \
         that every node has it",
        runner!(PolicyRequire)
    )
}

#[cfg(test)]
mod tests;
