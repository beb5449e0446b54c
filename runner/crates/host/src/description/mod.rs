//! What a plugin says about itself under its settings.

use std::collections::BTreeMap;

use runner_core::policy::change::{ChangeKind, Triggers};
use serde::Deserialize;

use self::defaults::DefaultValue;
use self::metric_uses::MetricUse;
use crate::interface::ComponentInterface;
use crate::redact::Redact;
use crate::role::Role;

mod defaults;
mod metric_uses;

/// What a plugin judges and reads. The default is that of a plugin that does not describe itself.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Description {
    /// The roles for which its settings have no rule.
    idle_roles: Vec<JudgingRole>,
    /// How it judges a removal if its entry has no `operations`.
    pub(crate) removals: Option<Removals>,
    reads: Option<Vec<Input>>,
    /// The operations that its rules name.
    named_operations: Vec<String>,
    metrics: Vec<MetricUse>,
    /// Whether its health check is called only once in a run.
    pub(crate) checks_once: bool,
    /// Whether its notifier needs an alert again and again for as long as it fires.
    pub(crate) repeats_alerts: bool,
    /// The settings that runner fills in if the entry leaves them out.
    defaults: BTreeMap<String, DefaultValue>,
}

/// A role that can refuse a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum JudgingRole {
    HealthCheck,
    Promotion,
}

/// How a health check judges a removal, in which no member joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Removals {
    Judged,
    /// What is wrong with the member that leaves is no reason to keep it.
    WithoutLeavingMember,
    Skipped,
}

/// Something that a plugin's answers may depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Input {
    /// The time of the call.
    Clock,
    /// The member that joins.
    Joining,
    /// The member that leaves, or the voters that stay.
    Leaving,
    /// Something that only a later runner knows.
    #[serde(other)]
    Other,
}

impl Description {
    /// Whether the plugin's settings have no rule for this role, so that it is not called.
    pub fn is_idle(&self, role: Role) -> bool {
        match role {
            Role::HealthCheck => self.idle_roles.contains(&JudgingRole::HealthCheck),
            Role::Promotion => self.idle_roles.contains(&JudgingRole::Promotion),
            Role::Notifier => false,
        }
    }

    /// Whether the plugin is known to read this.
    pub fn reads(&self, input: Input) -> bool {
        self.reads.iter().flatten().any(|read| *read == input)
    }

    /// Whether one of its rules names this operation.
    pub fn names_operation(&self, operation: ChangeKind) -> bool {
        self.named_operations.contains(&operation.to_string())
    }

    /// Returns an entry's triggers without the removals that the plugin does not judge.
    pub fn narrow(&self, triggers: &Triggers) -> Triggers {
        let can_guard = self.removals != Some(Removals::Skipped) && !self.is_idle(Role::HealthCheck);
        Triggers { guards_working_voters: triggers.guards_working_voters && can_guard, ..triggers.clone() }
    }

    /// Lets every role count as one with rules. A misspelt rule looks like no rule, also to the plugin.
    pub(crate) fn forget_idle_roles(&mut self) {
        self.idle_roles.clear();
    }

    /// Takes from the component's imports what the plugin has not said.
    pub(crate) fn complete(&mut self, interface: &ComponentInterface) {
        if self.reads.is_none() && interface.imports.iter().any(|import| import.contains("clock")) {
            self.reads = Some(vec![Input::Clock]);
        }
    }
}

/// Its names are only looked up. The messages that repeat them are redacted instead.
impl Redact for Description {
    fn redact(&mut self, _: &dyn Fn(&str, usize) -> String) {}
}
