//! Applies the flags to the limits of this node's policies.
//!
//! A flag wins over a node's policy, and the run reports that. A policy whose demands the result does not meet counts as altered, so
//! it meets no requirement.

use std::fmt::Display;
use std::time::Duration;

use runner_config::policy::{self, PolicyFile, Spec, Watch};
use runner_core::Failure;
use runner_core::pipeline::RunLimits;
use runner_core::policy::Gate;
use runner_core::terms::FailurePolicy;
use serde::{Deserialize, Serialize};

use super::chosen_plugin::ChosenPlugin;
use super::profile_rules::check_floors;
use super::request::PolicyRequest;
use crate::defaults::Defaults;

pub use self::watch::WatchFlags;

mod watch;

/// A time for an approval that is not the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GivenTimeout {
    /// The command has chosen it. A timeout never promotes, so no policy objects.
    ByCommand,
    /// The node's policy has this one, and the longer one counts.
    ByPolicy(Duration),
}

impl PolicyRequest {
    /// Returns the limits and the watcher's settings under these flags. `spec` is what the `files` say together.
    ///
    /// # Errors
    ///
    /// Fails for a gate that is looser than the profile's floors, and for a watcher that has nobody to watch.
    pub(super) fn apply_flags(
        &self,
        spec: &Spec,
        files: &[PolicyFile],
        defaults: &Defaults,
        overrides: &mut Vec<String>,
    ) -> Result<(RunLimits, Watch), Failure> {
        check_floors(defaults, self.spec.gate, None)?;
        for file in files {
            check_floors(defaults, policy::Gate::default(), Some(file))?;
        }
        let limits = merge_limits(self, spec, defaults, overrides);
        let watch = match &self.watch {
            // A flag that differs from a default overrides no policy.
            Some(given) if spec.watch == Watch::default() => given.merge(defaults.watch.clone(), &mut Vec::new())?,
            Some(given) => given.merge(watch::fill_gaps(&spec.watch, &defaults.watch), overrides)?,
            None => watch::fill_gaps(&spec.watch, &defaults.watch),
        };
        Ok((limits, watch))
    }

    /// Returns the flag that makes the resulting gate or watcher looser than one policy demands.
    pub(super) fn find_looser_setting(&self, demanded: &Spec, gate: Gate, watch: &Watch) -> Option<&'static str> {
        let least = demanded.gate.over(gate);
        if gate.max_lag > least.max_lag {
            return Some("--max-lag");
        }
        if gate.stability < least.stability {
            return Some("--stability");
        }
        self.watch.as_ref()?.find_loosening(&demanded.watch, watch)
    }

    pub(super) fn find_approval_timeout(&self, spec: &Spec) -> Option<GivenTimeout> {
        if self.spec.timeouts.approval.is_some() {
            return Some(GivenTimeout::ByCommand);
        }
        spec.timeouts.approval.map(|span| GivenTimeout::ByPolicy(span.0))
    }
}

pub(super) fn find_looser_plugin(demanded: &[ChosenPlugin], result: &[ChosenPlugin]) -> Option<&'static str> {
    let is_ignored = |plugin: &ChosenPlugin| plugin.failure_policy == Some(FailurePolicy::Ignore);
    demanded.iter().find_map(|demanded| {
        let result = result.iter().find(|plugin| plugin.name == demanded.name)?;
        let has_other_settings = result.settings != demanded.settings;
        has_other_settings
            .then_some("--plugin-settings")
            .or((is_ignored(result) && !is_ignored(demanded)).then_some("--plugin-failure"))
    })
}

fn merge_limits(flags: &PolicyRequest, spec: &Spec, defaults: &Defaults, overrides: &mut Vec<String>) -> RunLimits {
    let mut usual = defaults.timeouts;
    if flags.is_external {
        usual.start = defaults.start_elsewhere;
    }
    let given = &flags.spec;
    choose("--max-lag", given.gate.max_lag, spec.gate.max_lag, overrides);
    choose("--stability", given.gate.stability, spec.gate.stability, overrides);
    for (key, flag, _) in given.timeouts.given() {
        let policy = spec.timeouts.given().find(|(other, ..)| *other == key).map(|(_, span, _)| span);
        choose(&format!("--{}-timeout", if key == "learnerSlot" { "learner" } else { key }), Some(flag), policy, overrides);
    }
    let stale = choose("--stale-learner", given.stale_learner.map(|it| it.0), spec.stale_learner.map(|it| it.0), overrides);
    let silent =
        choose("--silent-learner", given.silent_learner.map(|it| it.0), spec.silent_learner.map(|it| it.0), overrides);
    RunLimits {
        gate: given.gate.over(spec.gate.over(defaults.gate)),
        timeouts: given.timeouts.over(spec.timeouts.over(usual)),
        stale_learner: stale.unwrap_or(defaults.stale_learner),
        silent_learner: silent.unwrap_or(defaults.silent_learner),
        on_approval_timeout: spec.on_approval_timeout.map_or(defaults.on_approval_timeout, |given| given.0),
    }
}

/// Returns the flag's value, else the policy's, and notes where the two differ.
fn choose<T: PartialEq + Display>(name: &str, flag: Option<T>, policy: Option<T>, overrides: &mut Vec<String>) -> Option<T> {
    if let (Some(flag), Some(policy)) = (&flag, &policy)
        && flag != policy
    {
        overrides.push(format!("{name} {flag} overrides the policy's {policy}"));
    }
    flag.or(policy)
}

#[cfg(test)]
mod tests;
