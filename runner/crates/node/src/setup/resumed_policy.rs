//! Brings today's policy into a run that an earlier process began.

use std::path::PathBuf;

use runner_core::pipeline::{Failure, Finding, JournalState};
use runner_host::{Builtin, digest_of};

use super::run_config::RunConfig;
use crate::defaults::Defaults;
use crate::policy::chosen_plugin::ChosenPlugin;
use crate::policy::policy_source::PolicySource;

/// What the command that resumes a run says about its policy.
pub struct GivenPolicy {
    pub files: Vec<PathBuf>,
    pub override_reason: Option<String>,
}

/// Tells the run where to read today's policy: in its own files, the given ones, and the node's.
///
/// # Errors
///
/// Fails if today's policy cannot be read while it has a say.
pub fn apply(given: GivenPolicy, config: &mut RunConfig, state: &JournalState, defaults: &Defaults) -> Result<(), Failure> {
    let mut source = config.policy_source.clone().unwrap_or_else(|| guess_source(config.policy.as_deref()));
    for file in given.files {
        if !source.files.contains(&file) {
            source.files.push(file);
        }
    }
    source.standing.clone_from(&defaults.standing_policies);
    if note_components(&mut config.plugins) {
        config.policies.clear();
    }
    let today = source.read(defaults);
    config.policy_source = Some(source.following(&config.plugins));

    let is_over = state.promoted || state.undo_intended;
    let is_overridden = given.override_reason.is_some() || config.plugin_input.override_reason.is_some();
    let is_unchanged =
        today.as_ref().is_ok_and(|today| today.policies.iter().all(|it| config.policies.iter().any(|own| own.id == it.id)));
    // The run would otherwise be undone for that, with its member.
    if let Some(plugin) =
        config.plugins.iter().find(|plugin| plugin.settings.is_string()).filter(|_| !is_over && !is_overridden)
    {
        return Err(Failure::bad_input(format!("the run has lost the settings of {}", plugin.name))
            .hint("put their file back, or give the reason with --override-policy; the run stays as it is"));
    }
    match today {
        Err(failure) if !is_over && !state.replace_intended && !is_overridden => {
            return Err(failure.hint("mend the policy, or give the reason with --override-policy; the run stays as it is"));
        }
        _ if state.replace_intended && !is_over && !is_unchanged => config.notes.push(Finding::warning(
            "policy-changed",
            "today's policy is not asked once the replaced voter has left: the run finishes as it began",
        )),
        _ => {}
    }

    if let Some(reason) = given.override_reason {
        config.plugins.iter_mut().for_each(ChosenPlugin::apply_override);
        config.plugin_input.override_reason = Some(reason);
    }
    Ok(())
}

/// Notes which components the run will load from files. Returns whether one of them is not the one that it began with.
fn note_components(plugins: &mut [ChosenPlugin]) -> bool {
    let is_file = |plugin: &&mut ChosenPlugin| {
        plugin.digest.is_none() && plugin.builtin_digest.is_none() && !Builtin::is_source(&plugin.path)
    };
    let mut is_replaced = false;
    for plugin in plugins.iter_mut().filter(is_file) {
        let earlier = std::mem::replace(&mut plugin.file_digest, digest_of(&plugin.path).ok());
        is_replaced |= earlier.is_some() && earlier != plugin.file_digest;
    }
    is_replaced
}

/// The journal of an earlier release has only the policy's title, `NAME (FILE)`.
fn guess_source(title: Option<&str>) -> PolicySource {
    let file = title.and_then(|title| title.split_once(" (")?.1.strip_suffix(')'));
    PolicySource { files: file.into_iter().map(PathBuf::from).collect(), ..PolicySource::default() }
}
