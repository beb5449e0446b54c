//! The policies that a cluster stores: what they may have, and their way from a file into a key and back.
//!
//! Whoever can write to etcd must get nothing from a node that way. So a node runs only its own built-in plugins for them, without
//! grants, and opens no path that they name.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_config::grants::Grants;
use runner_config::policy::{Diagnostic, HumanDuration, MAX_SIZE, PolicyFile, Spec, Timeouts, Watch};
use runner_core::pipeline::Failure;
use runner_core::policy_keys::{PolicyKeys, StoredEntry, StoredPolicy, refuse_stored};
use runner_core::requirement::AppliedPolicy;
use runner_core::{runner, user_file};
use runner_host::{Builtin, GRANT_HINT_START, Limits};

use super::chosen_plugin::ChosenPlugin;
use super::plugin_entries::{convert_limits, read_entries};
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

impl ClusterPolicy {
    pub fn read(entry: &StoredEntry) -> Result<Self, Failure> {
        let stored = entry.as_ref().map_err(Failure::clone)?;
        let name = &stored.id.name;
        let key = PathBuf::from(PolicyKeys::name_key(name));
        let read = || {
            let file = PolicyFile::of_bytes(&key, stored.text.as_bytes())?;
            if file.policy.metadata.name.0 != *name {
                return Err(file.diagnostic(&["metadata", "name"], "this is not the name of the key"));
            }
            Self::of_file(file, RuleFiles::Stored(&stored.files))
        };
        read().map_err(|diagnostic: Diagnostic| refuse_stored(name, &Failure::bad_input(diagnostic).message))
    }

    fn of_file(file: PolicyFile, rule_files: RuleFiles<'_>) -> Result<Self, Diagnostic> {
        check_only_refuses(&file)?;
        let (entries, id) = read_entries(&file, rule_files, None)?;
        let mut plugins: Vec<ChosenPlugin> = Vec::new();
        for entry in entries {
            let entry = entry?;
            if plugins.iter().any(|plugin| plugin.name == entry.plugin.name) {
                let what = format!("two plugins are named {}: give one of them a `name`", entry.plugin.name);
                return Err(file.plugin_diagnostic(entry.index, "source", what));
            }
            plugins.push(entry.plugin);
        }
        Ok(Self { applied: AppliedPolicy::new(id, file.path), spec: file.policy.spec, plugins })
    }
}

/// Reads a file and its rule files for a cluster. Refuses a policy that no node would take from there.
pub fn pack(path: &Path) -> Result<(StoredPolicy, ClusterPolicy), Failure> {
    let text = user_file::read_text(path, MAX_SIZE)
        .map_err(|error| Failure::bad_input(format!("cannot read {}: {error}", path.display())))?;
    let file = PolicyFile::of_bytes(path, text.as_bytes()).map_err(Failure::bad_input)?;
    // kubeadm's documents have tokens and keys.
    if let Some(other) = file.passed_over.first() {
        let text = format!("{}:{}: the cluster would store this {}, too", path.display(), other.line, other.kind);
        return Err(Failure::bad_input(text).hint("move the policy to a file of its own"));
    }
    check_only_refuses(&file).map_err(Failure::bad_input)?;
    let files = RuleFiles::Folder(file.folder()).collect(&file).map_err(Failure::bad_input)?;
    let policy = ClusterPolicy::of_file(file, RuleFiles::Stored(&files)).map_err(Failure::bad_input)?;
    let stored = StoredPolicy::new(policy.applied.id.clone(), text, files);
    match stored.find_excess() {
        Some(excess) => {
            Err(Failure::bad_input(format!("with its rule files, {} has {excess}", path.display())).hint(describe_way()))
        }
        None => Ok((stored, policy)),
    }
}

/// Fails unless the policy can only refuse or delay a change.
fn check_only_refuses(file: &PolicyFile) -> Result<(), Diagnostic> {
    let refuse = |keys: &[&str], what: &str| {
        let mut diagnostic = file.diagnostic(&[&["spec"], keys].concat(), format!("a cluster's policy cannot have {what}"));
        diagnostic.hints.push(describe_way());
        Err(diagnostic)
    };
    // Without `..`, so that a new setting is refused until somebody decides about it.
    let Spec { plugins, gate: _, timeouts, on_approval_timeout, stale_learner, silent_learner, seed, backup, watch } =
        &file.policy.spec;
    for (index, plugin) in plugins.iter().enumerate() {
        let (given, usual) = (convert_limits(&plugin.limits), Limits::default());
        let is_larger =
            given.cpu > usual.cpu || given.wall > usual.wall || given.memory > usual.memory || given.bytes > usual.bytes;
        let parts = [
            (!Builtin::is_source(Path::new(&plugin.source.0)), "source", "a plugin that is not built into runner"),
            (plugin.digest.is_some(), "digest", "a pinned digest, which an earlier release would not know"),
            (plugin.grants != Grants::default(), "grants", "grants"),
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

/// Replaces the advice to add a grant, which a stored policy cannot have.
pub fn explain_missing_grant(mut failure: Failure) -> Failure {
    if failure.hints.iter().any(|hint| hint.starts_with(GRANT_HINT_START)) {
        failure.hints = vec![format!("a cluster's policy cannot have grants: {}", describe_way())];
    }
    failure
}

fn describe_way() -> String {
    format!(
        "put that part into each node's /etc/runner/policy.yaml, which applies beside the cluster's policies; {} makes sure \
         that every node has it",
        runner!("policy require")
    )
}

#[cfg(test)]
mod tests;
