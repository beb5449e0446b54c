//! Lets a plugin tell runner what it judges and what it reads.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::{Plugin, Result};

/// A plugin that describes itself. Name this trait in [`export!`](crate::export), after the roles.
pub trait Describe: Plugin {
    /// Returns the description for the plugin's settings. Called once, before [`Plugin::validate`].
    ///
    /// # Errors
    /// An error refuses the plugin.
    fn describe(&self) -> Result<Description>;
}

/// What a plugin judges and reads. The default says nothing special.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Description {
    /// The roles for which these settings have no rule. runner does not call them.
    pub idle_roles: Vec<JudgingRole>,
    /// How the health check judges a removal if its entry has no `operations`.
    pub removals: Option<Removals>,
    /// What the answers depend on, or `None` if the plugin cannot tell.
    pub reads: Option<BTreeSet<Input>>,
    /// The operations that the rules name, such as `remove`.
    pub named_operations: BTreeSet<String>,
    /// The metrics that the rules read. runner compares them with the `metrics` of the entry.
    pub metrics: Vec<MetricUse>,
    /// Whether the health check is called only once in a run, and not again before the promotion.
    pub checks_once: bool,
    /// Whether the notifier needs an alert again and again for as long as it fires.
    pub repeats_alerts: bool,
    /// The settings that runner fills in if the entry leaves them out.
    pub defaults: BTreeMap<&'static str, DefaultValue>,
}

/// A role that can refuse a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum JudgingRole {
    /// See [`HealthCheck`](crate::HealthCheck).
    HealthCheck,
    /// See [`Promotion`](crate::Promotion).
    Promotion,
}

/// How a health check judges a removal, in which no member joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Removals {
    /// It sees the cluster as it is.
    Judged,
    /// It sees the cluster as it will be, so the leaving member's faults are no reason to keep that member.
    WithoutLeavingMember,
    /// It is not called, because it is only about a member that joins.
    Skipped,
}

/// Something that an answer may depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Input {
    /// The time of the call.
    Clock,
    /// The member that joins.
    Joining,
    /// The member that leaves, or the voters that stay.
    Leaving,
}

/// A place where a rule reads a metric.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MetricUse {
    /// The metric's name in the entry.
    pub name: String,
    /// The setting that has the rule.
    pub setting: String,
    /// `value`, `rate` or `quantile`, if that is known.
    pub field: Option<String>,
    /// The number that the field is compared with, if that is known.
    pub limit: Option<f64>,
    /// Whether the rule belongs to the health check.
    pub in_check: bool,
}

/// A value that only runner knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DefaultValue {
    /// The nearest existing directory on the disk to which the joining member will sync its log.
    DataDir,
    /// `true` if the plugin judges removals although its entry has no `operations`.
    NoOperations,
}
