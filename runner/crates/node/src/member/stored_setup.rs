//! The format in which the journals of joins and of recoveries keep a member's set-up.

use std::path::PathBuf;

use runner_config::policy::Backup;
use runner_core::Failure;
use runner_core::cluster::Member;
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::pipeline::{Journal, Record};
use runner_core::policy::summary::StandingPolicy;
use runner_kubeadm::successor::endpoint::EndpointCheck;
use runner_kubeadm::successor::proof::{OwedProof, ProofTerms};
use runner_kubernetes::KubernetesSettings;
use runner_policy::choice::{NodePolicy, PluginInput};
use runner_policy::chosen_plugin::ChosenPlugin;
use runner_policy::policy_source::PolicySource;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::connection::trust::Trust;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::run::settings::RunSettings;

/// The stored fields. The journal of an earlier release may lack those that have a default. The run's limits are in its plan.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RunConfig {
    trust: Trust,
    launcher: ChosenLauncher,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_adopted: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    left_behind: Vec<Member>,
    plugins: Vec<ChosenPlugin>,
    #[serde(default)]
    plugin_input: PluginInput,
    #[serde(default)]
    policy: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    policies: Vec<AppliedPolicy>,
    #[serde(default, skip_serializing_if = "PolicySource::is_empty")]
    policy_source: PolicySource,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    standing_policy: Option<StandingPolicy>,
    #[serde(default)]
    overrides: Vec<String>,
    #[serde(default)]
    profile: Option<String>,
    /// The first policy's backup.
    #[serde(default)]
    backup: Option<Backup>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    more_backups: Vec<Backup>,
    #[serde(default)]
    plugin_cache: Option<PathBuf>,
    #[serde(default)]
    kubeconfig: Option<PathBuf>,
    #[serde(default)]
    lock_prefix: Option<String>,
    #[serde(default)]
    kubernetes: Option<KubernetesSettings>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    endpoint_check: Option<EndpointCheck>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    node_proof: Option<OwedProof>,
}

impl MemberSetup {
    /// Returns the set-up as a journal keeps it. Fails if a path is not UTF-8.
    pub(crate) fn encode(&self) -> Result<Value, Failure> {
        let Self { trust, launcher, run, is_adopted, left_behind, node_proof, certificates: _ } = self.clone();
        let RunSettings { policy, plugin_cache, kubeconfig, lock_prefix, kubernetes, endpoint_check, notes: _ } = run;
        let mut backups = policy.backups.into_iter();
        let stored = RunConfig {
            trust,
            launcher,
            is_adopted,
            left_behind,
            plugins: policy.plugins,
            plugin_input: policy.input,
            policy: policy.title,
            policies: policy.policies,
            policy_source: policy.source,
            standing_policy: policy.standing,
            overrides: policy.overrides,
            profile: policy.profile,
            backup: backups.next(),
            more_backups: backups.collect(),
            plugin_cache,
            kubeconfig,
            lock_prefix,
            kubernetes,
            endpoint_check,
            node_proof,
        };
        serde_json::to_value(stored).map_err(|error| {
            Failure::bad_input(format!("cannot record this node's set-up in a journal: {error}"))
                .hint("use only paths that are valid UTF-8")
        })
    }

    /// Reads the set-up that a journal has kept.
    pub fn decode(setup: &Value) -> Result<Self, Failure> {
        let stored: RunConfig = serde_json::from_value(setup.clone())
            .map_err(|error| Failure::bad_input(format!("the journal was written by another version of runner: {error}")))?;
        let policy = NodePolicy {
            plugins: stored.plugins,
            input: stored.plugin_input,
            title: stored.policy,
            policies: stored.policies,
            source: stored.policy_source,
            standing: stored.standing_policy,
            overrides: stored.overrides,
            profile: stored.profile,
            backups: stored.backup.into_iter().chain(stored.more_backups).collect(),
            ..NodePolicy::default()
        };
        let run = RunSettings {
            policy,
            plugin_cache: stored.plugin_cache,
            kubeconfig: stored.kubeconfig,
            lock_prefix: stored.lock_prefix,
            kubernetes: stored.kubernetes,
            endpoint_check: stored.endpoint_check,
            notes: Vec::new(),
        };
        Ok(Self {
            trust: stored.trust,
            launcher: stored.launcher,
            run,
            is_adopted: stored.is_adopted,
            left_behind: stored.left_behind,
            node_proof: stored.node_proof,
            certificates: None,
        })
    }
}

/// Writes the proof's terms to the journal if it has others, so that `runner resume` keeps a later waiver or pause.
pub(crate) fn record_proof_terms(terms: &ProofTerms, journal: &mut Journal) -> Result<(), Failure> {
    let Some(mut beginning) = journal.state().begun.clone() else { return Ok(()) };
    if !replace_proof_terms(&mut beginning.setup, terms) {
        return Ok(());
    }
    journal.write(Record::Begun(Box::new(beginning))).map_err(|error| Failure::bad_input(error.to_string()))
}

/// Writes these terms into a stored set-up that has a proof, and leaves the rest as it is. Returns whether they were different.
fn replace_proof_terms(setup: &mut Value, terms: &ProofTerms) -> bool {
    let terms = serde_json::json!(terms);
    match setup.pointer_mut("/nodeProof/terms") {
        Some(recorded) if *recorded != terms => {
            *recorded = terms;
            true
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use runner_launch::ProcessConfig;
    use serde_json::json;

    use super::*;

    /// Returns the fields that the journals of all releases have.
    fn make_required_fields() -> Value {
        let trust = Trust { insecure: true, ca: None, cert: None, key: None, user: None };
        json!({ "trust": trust, "launcher": ChosenLauncher::Process(ProcessConfig::default()), "plugins": [] })
    }

    #[test]
    fn a_stored_setup_is_written_as_it_was_read() {
        let backup = |folder: &str| json!(serde_json::from_value::<Backup>(json!({ "folder": folder })).unwrap());
        let required = make_required_fields();
        let stored = json!({
            "trust": required["trust"],
            "launcher": required["launcher"],
            "isAdopted": true,
            "plugins": [ChosenPlugin::new("/plugins/freeze.wasm".into())],
            "pluginInput": { "labels": { "ticket": "CHG1" }, "overrideReason": "INC-1", "readsNodes": true },
            "policy": "prod (/etc/prod.yaml)",
            "policySource": { "files": ["/etc/prod.yaml"], "standing": ["/etc/runner/policy.yaml"], "store": null },
            "standingPolicy": { "file": "/etc/runner/policy.yaml", "canRefuse": true },
            "overrides": ["--max-lag"],
            "profile": "vm (/etc/vm.toml)",
            "backup": backup("/first"),
            "moreBackups": [backup("/second")],
            "pluginCache": "/cache",
            "kubeconfig": "/admin.conf",
            "lockPrefix": "/lock/",
            "kubernetes": null,
            "endpointCheck": EndpointCheck::new(None),
        });

        let setup = MemberSetup::decode(&stored).unwrap();

        assert_eq!(setup.run.policy.backups.len(), 2);
        assert_eq!(setup.encode().unwrap(), stored);
    }

    #[test]
    fn what_an_earlier_release_did_not_keep_is_empty() {
        let policy = MemberSetup::decode(&make_required_fields()).unwrap().run.policy;

        assert!(policy.source.is_empty() && policy.backups.is_empty() && !policy.has_rules());
    }
}
