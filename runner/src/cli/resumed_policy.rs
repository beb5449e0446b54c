//! Brings today's policy into a run that an earlier process began.

use std::path::PathBuf;

use super::defaults::Defaults;
use super::policy_source::PolicySource;
use super::run_config::RunConfig;
use crate::config::policy::tighten_gate;
use crate::pipeline::{Failure, JoinPlan, JournalState};

/// What the command that resumes a run says about its policy.
pub(super) struct GivenPolicy {
    pub(super) files: Vec<PathBuf>,
    pub(super) override_reason: Option<String>,
}

/// Adds today's files, gate and backup to those that the run began with. The run itself asks today's plugins.
///
/// # Errors
///
/// Fails if today's policy cannot be read while it has a say. The run would refuse, too, but then undo the join.
pub(super) fn apply(
    given: GivenPolicy,
    plan: &mut JoinPlan,
    config: &mut RunConfig,
    state: &JournalState,
    defaults: &Defaults,
) -> Result<(), Failure> {
    let mut source = config.policy_source.clone().unwrap_or_else(|| guess_source(config.policy.as_deref(), defaults));
    for file in given.files {
        if !source.list_files().contains(&file) {
            source.files.push(file);
        }
    }
    let today = source.read(defaults);
    config.policy_source = Some(source);

    let has_say = !state.promoted && !state.undo_intended && !state.replace_intended;
    match today {
        Ok(today) if today.applied.iter().all(|policy| config.policies.contains(policy)) => {}
        Ok(today) if config.policies.is_empty() && config.policy.is_some() && config.has_all(&today.plugins) => {
            config.policies = today.applied;
        }
        Ok(today) if has_say => {
            plan.gate = tighten_gate(plan.gate, today.spec.gate.over(plan.gate));
            config.backup = config.backup.take().or(today.spec.backup);
        }
        Err(failure) if has_say && given.override_reason.is_none() && config.plugin_input.override_reason.is_none() => {
            return Err(failure.hint("mend the policy, or give the reason with --override-policy; the run stays as it is"));
        }
        _ => {}
    }

    if let Some(reason) = given.override_reason {
        config.plugins.iter_mut().for_each(|plugin| plugin.apply_override());
        config.plugin_input.override_reason = Some(reason);
    }
    Ok(())
}

/// The journal of an earlier release has only the policy's title, `NAME (FILE)`.
fn guess_source(title: Option<&str>, defaults: &Defaults) -> PolicySource {
    match title.and_then(|title| title.split_once(" (")?.1.strip_suffix(')')) {
        Some(file) => PolicySource { files: vec![file.into()], ..PolicySource::default() },
        None => PolicySource { node_policy: defaults.node_policy.clone(), ..PolicySource::default() },
    }
}
