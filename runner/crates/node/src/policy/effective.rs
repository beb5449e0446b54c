//! Combines the profile, the node's policies, the flags and the cluster's policies into the settings that count.
//!
//! A flag wins over a node's policy, and the run reports that. A policy whose demands the result does not meet counts as altered, so
//! it meets no requirement. The cluster's policies come last and only tighten, so no flag reaches them.

use std::fmt::Display;
use std::time::Duration;

use runner_config::policy::{self, Spec, Watch};
use runner_core::pipeline::{Failure, FailurePolicy, Gate};
use serde::{Deserialize, Serialize};

use super::choice::Chosen;
use super::chosen_plugin::ChosenPlugin;
use super::cluster_policies::ClusterPolicies;
use super::profile_rules::check_floors;
use crate::defaults::Defaults;
use crate::setup::planned::RunLimits;

pub use self::watch::WatchFlags;

mod watch;

/// The gate that tightens no other.
pub(crate) const OPEN_GATE: Gate = Gate { max_lag: u64::MAX, stability: Duration::ZERO, interval: Duration::MAX };

/// What the command line says, in a policy's terms.
#[derive(Clone, Debug, Default)]
pub struct Flags {
    /// The gate, the timeouts and the choices about the learner.
    pub spec: Spec,
    /// The arguments of a watcher.
    pub watch: Option<WatchFlags>,
    /// Whether another program starts the member.
    pub is_external: bool,
}

/// The settings that count.
#[derive(Clone, Debug)]
pub struct Effective {
    pub limits: RunLimits,
    pub watch: Watch,
}

/// A time for an approval that is not the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GivenTimeout {
    /// The command has chosen it. A timeout never promotes, so no policy objects.
    ByCommand,
    /// The node's policy has this one, and the longer one counts.
    ByPolicy(Duration),
}

impl Chosen {
    /// Returns the settings of this node. Notes which flags override a policy, and which policies the result loosens.
    ///
    /// # Errors
    ///
    /// Fails for a gate that is looser than the profile's floors, and for a watcher that has nobody to watch.
    pub fn combine(&mut self, flags: &Flags, defaults: &Defaults) -> Result<Effective, Failure> {
        check_floors(defaults, flags.spec.gate, None)?;
        self.policies.iter().try_for_each(|file| check_floors(defaults, policy::Gate::default(), Some(file)))?;
        let limits = merge_limits(flags, &self.spec, defaults, &mut self.overrides);
        let watch = match &flags.watch {
            Some(given) => given.merge(self.spec.watch.clone(), &mut self.overrides)?,
            None => self.spec.watch.clone(),
        };

        for ((file, demanded), applied) in self.policies.iter().zip(&self.demanded).zip(&mut self.applied) {
            let spec = &file.policy.spec;
            let of_watcher = || flags.watch.as_ref()?.find_loosening(&spec.watch, &watch);
            let cause = find_looser_plugin(demanded, &self.plugins).or(find_looser_gate(spec.gate, limits.gate));
            applied.altered_by = cause.or_else(of_watcher).map(str::to_owned);
        }
        let of_policy = self.spec.timeouts.approval.map(|span| GivenTimeout::ByPolicy(span.0));
        self.input.approval_timeout = flags.spec.timeouts.approval.map(|_| GivenTimeout::ByCommand).or(of_policy);
        Ok(Effective { limits, watch })
    }
}

impl ClusterPolicies {
    /// Returns the gate that opens only if all of theirs would.
    pub fn combine_gates(&self) -> Gate {
        self.list_specs().fold(OPEN_GATE, |all, spec| all.tighten(spec.gate.over(OPEN_GATE)))
    }

    /// Returns the time for an approval, if these policies change it.
    pub fn combine_approval_timeouts(&self, given: Option<GivenTimeout>) -> Option<Duration> {
        let longest = self.list_specs().filter_map(|spec| spec.timeouts.approval).max()?.0;
        match given {
            Some(GivenTimeout::ByCommand) => None,
            Some(GivenTimeout::ByPolicy(own)) => Some(longest.max(own)),
            None => Some(longest),
        }
    }

    /// Returns a node's settings under these policies.
    pub fn tighten(&self, mut own: Effective, given: Option<GivenTimeout>) -> Effective {
        own.limits.gate = own.limits.gate.tighten(self.combine_gates());
        own.limits.timeouts.approval = self.combine_approval_timeouts(given).unwrap_or(own.limits.timeouts.approval);
        own.watch.except.extend(self.list_specs().flat_map(|spec| spec.watch.except.clone()));
        own
    }

    fn list_specs(&self) -> impl Iterator<Item = &Spec> {
        self.policies.iter().map(|policy| &policy.spec)
    }
}

fn find_looser_gate(demanded: policy::Gate, result: Gate) -> Option<&'static str> {
    let demanded = demanded.over(OPEN_GATE);
    (result.max_lag > demanded.max_lag)
        .then_some("--max-lag")
        .or((result.stability < demanded.stability).then_some("--stability"))
}

fn find_looser_plugin(demanded: &[ChosenPlugin], result: &[ChosenPlugin]) -> Option<&'static str> {
    let is_ignored = |plugin: &ChosenPlugin| plugin.failure_policy == Some(FailurePolicy::Ignore);
    demanded.iter().find_map(|demanded| {
        let result = result.iter().find(|plugin| plugin.name == demanded.name)?;
        let has_other_settings = result.settings != demanded.settings;
        has_other_settings
            .then_some("--plugin-settings")
            .or((is_ignored(result) && !is_ignored(demanded)).then_some("--plugin-failure"))
    })
}

fn merge_limits(flags: &Flags, spec: &Spec, defaults: &Defaults, overrides: &mut Vec<String>) -> RunLimits {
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
        seed: choose("--seed", given.seed.map(|it| it.0), spec.seed.map(|it| it.0), overrides).unwrap_or(defaults.seed),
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
