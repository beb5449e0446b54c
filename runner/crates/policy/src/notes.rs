//! What a run says about its policy before it begins: which one applies, and what is not asked.

use runner_core::Finding;
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::code::Code;
use runner_core::policy::change::ChangeKind;
use runner_core::terms::Severity;

use crate::choice::NodePolicy;
use crate::chosen_plugin::ChosenPlugin;
use crate::distribution::Edition;
use crate::set::Layer;

impl NodePolicy {
    /// Returns the notes about the profile and the policy, and where the command line overrides the policy.
    pub fn list_notes(&self, change: ChangeKind, program: &Edition) -> Vec<Finding> {
        let mut notes = vec![match &self.title {
            Some(policy) => Finding::info(Code::Policy, format!("using the policy {policy}")),
            None if self.plugins.is_empty() => {
                Finding::info(Code::NoPolicy, "no policy file applies; policies that the cluster stores still do")
            }
            None => Finding::info(Code::NoPolicy, "no policy file applies, only single plugins"),
        }];
        if let Some(profile) = &self.profile {
            notes.push(Finding::info(Code::Profile, format!("using the profile {profile}")));
        }
        notes.extend(note_skipped(&self.plugins, change, program));
        for text in &self.overrides {
            let remedy = "to make this permanent, change the policy";
            notes.push(Finding::warning(Code::PolicyOverridden, text.clone()).with_remedy(remedy));
        }
        notes
    }
}

impl Layer {
    /// Returns the notes about the cluster's policies.
    pub(crate) fn list_stored_notes(&self, change: ChangeKind, program: &Edition) -> Vec<Finding> {
        let describe =
            |policy: &AppliedPolicy| Finding::info(Code::ClusterPolicy, format!("using the cluster's policy {}", policy.id));
        self.policies.iter().map(describe).chain(note_skipped(&self.plugins, change, program)).collect()
    }
}

pub(crate) fn note_changed_files() -> Finding {
    let message = "the policy may have changed since the run began: its old and its new rules both apply";
    Finding::warning(Code::PolicyChanged, message)
}

fn note_skipped(plugins: &[ChosenPlugin], change: ChangeKind, program: &Edition) -> Vec<Finding> {
    plugins
        .iter()
        .filter(|plugin| plugin.is_skipped(change, program))
        .map(|plugin| describe_skipped(plugin, change))
        .collect()
}

fn describe_skipped(plugin: &ChosenPlugin, change: ChangeKind) -> Finding {
    let name = &plugin.name;
    let (severity, why) = match &plugin.triggers.operations {
        Some(operations) if !operations.contains(&change) => (Severity::Info, format!("its `operations` lack `{change}`")),
        Some(_) => (Severity::Warning, "it judges only a promotion".to_owned()),
        None if plugin.mandatory.is_some() => {
            (Severity::Info, format!("the profile gives it no `operations` with `{change}`"))
        }
        None => (Severity::Info, "it judges only a member that joins".to_owned()),
    };
    Finding::new(severity, Code::NotJudged, format!("{name} is not asked about this change: {why}"))
}
