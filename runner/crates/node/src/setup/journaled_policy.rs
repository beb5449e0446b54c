//! How journals and members' records keep this node's policy. The run's limits are in its plan.

use runner_config::policy::Backup;
use runner_core::requirement::AppliedPolicy;
use runner_core::summary::StandingPolicy;
use runner_policy::choice::{NodePolicy, PluginInput};
use runner_policy::chosen_plugin::ChosenPlugin;
use runner_policy::policy_source::PolicySource;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The stored fields. The journal of an earlier release may lack any of them except `plugins`.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct JournaledPolicy {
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
}

pub(super) fn serialize<S: Serializer>(policy: &NodePolicy, serializer: S) -> Result<S::Ok, S::Error> {
    let policy = policy.clone();
    let mut backups = policy.backups.into_iter();
    let journaled = JournaledPolicy {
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
    };
    journaled.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<NodePolicy, D::Error> {
    let journaled = JournaledPolicy::deserialize(deserializer)?;
    Ok(NodePolicy {
        plugins: journaled.plugins,
        input: journaled.plugin_input,
        title: journaled.policy,
        policies: journaled.policies,
        source: journaled.policy_source,
        standing: journaled.standing_policy,
        overrides: journaled.overrides,
        profile: journaled.profile,
        backups: journaled.backup.into_iter().chain(journaled.more_backups).collect(),
        ..NodePolicy::default()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[derive(Serialize, Deserialize)]
    struct Setup {
        #[serde(flatten, with = "super")]
        policy: NodePolicy,
    }

    #[test]
    fn a_stored_policy_is_written_as_it_was_read() {
        let backup = |folder: &str| json!(serde_json::from_value::<Backup>(json!({ "folder": folder })).unwrap());
        let stored = json!({
            "plugins": [ChosenPlugin::new("/plugins/freeze.wasm".into())],
            "pluginInput": { "labels": { "ticket": "CHG1" }, "overrideReason": "INC-1", "readsNodes": true },
            "policy": "prod (/etc/prod.yaml)",
            "policySource": { "files": ["/etc/prod.yaml"], "standing": ["/etc/runner/policy.yaml"], "store": null },
            "standingPolicy": { "file": "/etc/runner/policy.yaml", "canRefuse": true },
            "overrides": ["--max-lag"],
            "profile": "vm (/etc/vm.toml)",
            "backup": backup("/first"),
            "moreBackups": [backup("/second")],
        });

        let setup: Setup = serde_json::from_value(stored.clone()).unwrap();

        assert_eq!(setup.policy.backups.len(), 2);
        assert_eq!(json!(setup), stored);
    }

    #[test]
    fn what_an_earlier_release_did_not_keep_is_empty() {
        let Setup { policy } = serde_json::from_value(json!({ "plugins": [] })).unwrap();

        assert!(policy.source.is_empty() && policy.backups.is_empty() && !policy.has_rules());
    }
}
