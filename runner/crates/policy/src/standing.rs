//! The node's standing policies. They apply to every command, and only an override loosens them.
//!
//! Their plugins, their gate, their `except` and their backups add to the policies that a command names. All other settings come from
//! the named policies, so that a watcher which is only to alert inherits no `replaceLost`.

use runner_config::policy::{Gate, PolicyFile, Spec, Watch};
use runner_core::policy::summary::StandingPolicy;
use runner_core::terms::Mode;

use super::choice::add_plugins;
use super::chosen_plugin::ChosenPlugin;
use super::policy_source::PolicySource;
use crate::distribution::Edition;
use crate::paths::is_same_file;

/// The standing files that a command has read.
#[derive(Default)]
pub(super) struct Standing<'a> {
    /// Each with its plugins that can refuse a change, as the file has them.
    files: Vec<(&'a PolicyFile, Vec<ChosenPlugin>)>,
}

impl<'a> Standing<'a> {
    /// Notes this policy if it is a standing one.
    pub(super) fn add(&mut self, file: &'a PolicyFile, plugins: &[ChosenPlugin], source: &PolicySource, program: &Edition) {
        if source.list_standing().iter().any(|path| is_same_file(path, &file.path)) {
            let judges = plugins.iter().filter(|plugin| plugin.mode == Mode::Enforce && plugin.is_judge(program));
            self.files.push((file, judges.cloned().collect()));
        }
    }

    pub(super) fn has(&self, file: &PolicyFile) -> bool {
        self.files.iter().any(|(own, _)| own.path == file.path)
    }

    /// Returns what the cluster's history is to say about these files.
    pub(super) fn describe(&self) -> Option<StandingPolicy> {
        let (file, judges) = self.files.iter().find(|(_, judges)| !judges.is_empty()).or(self.files.first())?;
        Some(StandingPolicy { file: file.path.display().to_string(), can_refuse: !judges.is_empty() })
    }

    /// Adds each plugin again that a flag has altered, so that both versions must allow the change.
    pub(super) fn restore_plugins(&self, plugins: &mut Vec<ChosenPlugin>, overrides: &mut Vec<String>) {
        for (file, judges) in &self.files {
            let altered = judges.iter().filter(|judge| !plugins.iter().any(|plugin| plugin.stands_for(judge)));
            let altered: Vec<_> = altered.cloned().collect();
            overrides.extend(altered.iter().map(|judge| describe_kept(&format!("the plugin {}", judge.name), file)));
            add_plugins(plugins, altered, &file.policy.metadata.name.0);
        }
    }

    /// Gives the named policies' settings what the standing rules need where those say nothing.
    pub(super) fn fill_gaps(&self, named: &mut Spec) {
        for own in self.files.iter().map(|(file, _)| &file.policy.spec) {
            named.gate.max_lag = named.gate.max_lag.or(own.gate.max_lag);
            named.gate.stability = named.gate.stability.or(own.gate.stability);
            named.timeouts.approval = named.timeouts.approval.or(own.timeouts.approval);
        }
    }

    /// Makes each value of this gate at least as strict as the files demand.
    pub(super) fn tighten(&self, gate: &mut Gate, overrides: &mut Vec<String>) {
        for (file, _) in &self.files {
            let own = file.policy.spec.gate;
            if let (Some(lag), Some(most)) = (gate.max_lag, own.max_lag)
                && lag > most
            {
                gate.max_lag = Some(most);
                overrides.push(describe_kept(&format!("`maxLag: {most}`"), file));
            }
            if let (Some(time), Some(least)) = (gate.stability, own.stability)
                && time < least
            {
                gate.stability = Some(least);
                overrides.push(describe_kept(&format!("`stability: {least}`"), file));
            }
        }
    }

    /// Adds the members that the files exclude from a watcher's work.
    pub(super) fn add_exceptions(&self, watch: &mut Watch) {
        for except in self.files.iter().flat_map(|(file, _)| &file.policy.spec.watch.except) {
            if !watch.except.contains(except) {
                watch.except.push(except.clone());
            }
        }
    }
}

fn describe_kept(what: &str, file: &PolicyFile) -> String {
    format!("{what} still applies as {} has it, because only --override-policy loosens that file", file.path.display())
}
