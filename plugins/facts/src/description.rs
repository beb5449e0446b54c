//! Collects what a set of rules reads, for the plugin's description.

use std::collections::BTreeSet;

use runner_plugin::description::{DefaultValue, Description, Input, JudgingRole, MetricUse, Removals};

const OPERATIONS: [&str; 4] = ["join", "promote", "remove", "replace"];

/// What a walk through the rules' syntax trees has found.
#[derive(Debug, Default)]
pub struct Reads {
    inputs: BTreeSet<Input>,
    operations: BTreeSet<String>,
    metrics: Vec<MetricUse>,
}

impl Reads {
    /// Notes the name of a variable or a field.
    pub fn add_name(&mut self, name: &str) {
        let input = match name {
            "now" | "time" => Input::Clock,
            "joining" | "newcomer" => Input::Joining,
            "leaving" | "leavingIsLost" | "votersAfter" => Input::Leaving,
            _ => return,
        };
        self.inputs.insert(input);
    }

    /// Notes a string literal. It may be the key of a fact, as in `input["time"]`.
    pub fn add_text(&mut self, text: &str) {
        self.add_name(text);
        if OPERATIONS.contains(&text) {
            self.operations.insert(text.to_owned());
        }
    }

    /// Notes a place where a rule reads a metric.
    pub fn add_metric(&mut self, metric: MetricUse) {
        if !self.metrics.contains(&metric) {
            self.metrics.push(metric);
        }
    }

    /// Returns the description of a plugin with these rules.
    pub fn describe(self, has_checks: bool, has_promotion_rules: bool) -> Description {
        let mut idle_roles = Vec::new();
        if !has_checks {
            idle_roles.push(JudgingRole::HealthCheck);
        }
        if !has_promotion_rules {
            idle_roles.push(JudgingRole::Promotion);
        }
        Description {
            idle_roles,
            removals: Some(Removals::Judged),
            reads: Some(self.inputs),
            named_operations: self.operations,
            metrics: self.metrics,
            defaults: [("skipNewcomerRules", DefaultValue::NoOperations)].into(),
            ..Description::default()
        }
    }
}
