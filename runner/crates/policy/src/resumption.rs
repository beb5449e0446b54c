//! Brings today's policy into a run that an earlier process began.

use std::path::{Path, PathBuf};

use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::pipeline::JournalState;
use runner_core::{Failure, Finding, message};
use runner_host::{Builtin, digest_of};

use crate::choice::NodePolicy;
use crate::chosen_plugin::ChosenPlugin;
use crate::defaults::Defaults;
use crate::distribution::Edition;
use crate::policy_source::PolicySource;
use crate::{builtins, large_settings};

/// What the command that resumes a run says about its policy.
pub struct GivenPolicy {
    pub files: Vec<PathBuf>,
    pub override_reason: Option<String>,
}

impl NodePolicy {
    /// Gives the plugins of an unfinished run the components and the settings that are kept beside its journal.
    pub fn restore_files(&mut self, folder: &Path, warn: impl Fn(&str)) {
        builtins::restore_versions(&mut self.plugins, folder, &warn);
        large_settings::restore(&mut self.plugins, folder, &warn);
    }

    /// Drops the plugins that are built into another program. An undo would only notify them, and must not depend on them.
    pub fn drop_absent_plugins(&mut self, program: &Edition, warn: impl Fn(&Message)) {
        self.plugins.retain(|plugin| match plugin.config(program) {
            Ok(_) => true,
            Err(failure) => {
                warn(&message!("{}; it is not notified of the undo", failure.message));
                false
            }
        });
    }

    /// Tells the run where to read today's policy: in its own files, the given ones, and the node's. Returns a warning if today's
    /// policy differs and comes too late.
    ///
    /// # Errors
    ///
    /// Fails if today's policy cannot be read while it has a say.
    pub fn resume(
        &mut self,
        given: GivenPolicy,
        state: &JournalState,
        defaults: &Defaults,
    ) -> Result<Option<Finding>, Failure> {
        let mut source = if self.source.is_empty() { guess_source(self.title.as_deref()) } else { self.source.clone() };
        for file in given.files {
            if !source.files.contains(&file) {
                source.files.push(file);
            }
        }
        source.standing.clone_from(&defaults.standing_policies);
        if note_components(&mut self.plugins) {
            self.policies.clear();
        }
        let today = source.read(defaults);
        self.source = source.following(&self.plugins);

        let is_over = state.promoted || state.undo_intended;
        let is_overridden = given.override_reason.is_some() || self.input.override_reason.is_some();
        let is_unchanged = today
            .as_ref()
            .is_ok_and(|today| today.policies.iter().all(|it| self.policies.iter().any(|own| own.id == it.id)));
        if !is_over && !is_overridden {
            // The run would otherwise be undone for that, with its member.
            if let Some(plugin) = self.plugins.iter().find(|plugin| plugin.settings.is_string()) {
                return Err(Failure::bad_input(format!("the run has lost the settings of {}", plugin.name))
                    .hint("put their file back, or give the reason with --override-policy; the run stays as it is"));
            }
            if !state.replace_intended
                && let Err(failure) = today
            {
                return Err(
                    failure.hint("mend the policy, or give the reason with --override-policy; the run stays as it is")
                );
            }
        }

        if let Some(reason) = given.override_reason {
            self.plugins.iter_mut().for_each(ChosenPlugin::apply_override);
            self.input.override_reason = Some(reason);
        }
        if state.replace_intended && !is_over && !is_unchanged {
            let message = "today's policy is not asked once the replaced voter has left: the run finishes as it began";
            return Ok(Some(Finding::warning(Code::PolicyChanged, message)));
        }
        Ok(None)
    }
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
