//! Finds out which changes a loaded plugin judges, and warns of rules that no change reaches.

use runner_core::policy::change::ChangeKind;
use runner_host::{Description, Input, Role};

use crate::chosen_plugin::ChosenPlugin;
use crate::distribution::Edition;

impl ChosenPlugin {
    /// Whether the plugin judges at least some changes of this kind.
    pub fn judges(&self, change: ChangeKind, description: &Description, program: &Edition) -> bool {
        let can_guard = description.narrow(&self.resolve_triggers()).guards_working_voters;
        self.triggers.is_asked_about(change) || (can_guard && self.is_guard(change, program))
    }

    /// Returns a warning if the plugin seems to have a rule about removals that no removal will ask.
    pub fn find_unasked_rule(&self, description: &Description, program: &Edition) -> Option<String> {
        let name = &self.name;
        let has_rules = |role| self.has_role(role, program) && !description.is_idle(role);
        let has_checks = has_rules(Role::HealthCheck);
        if !has_checks && !has_rules(Role::Promotion) {
            return None;
        }
        if self.judges(ChangeKind::Remove, description, program) {
            if has_checks {
                return None;
            }
            return Some(format!(
                "{name} has `remove` among its `operations`, but only promotion rules, which no removal asks"
            ));
        }
        // Whoever has listed the operations may mean only the member that a replacement removes.
        // A rule that needs the member that joins would refuse every removal.
        let reads_only_leaving = description.reads(Input::Leaving) && !description.reads(Input::Joining);
        let is_meant_for_removals = self.triggers.operations.is_none() && has_checks && reads_only_leaving;
        if !is_meant_for_removals && !description.names_operation(ChangeKind::Remove) {
            return None;
        }
        Some(format!("{name} has a rule about members that leave, but no removal asks it: add `remove` to its `operations`"))
    }
}
