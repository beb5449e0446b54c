//! The gate's numbers and the time limits of a run: from the command line, else from the policy, else the defaults.

use std::fmt::Display;

use runner_node::defaults::Defaults;
use runner_node::policy::choice::Chosen;
use runner_node::policy::profile_rules;
use runner_node::setup::planned::RunLimits;

use super::word::word;
use crate::config::policy::{self, HumanDuration};
use crate::pipeline::{Failure, Seed, SilentLearner, StaleLearner};

/// Arguments about the gate and the time limits of a run.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Limits (each overrides the policy's value, which the run reports)")]
pub(crate) struct LimitArgs {
    /// How many raft entries the learner may be behind and still be promoted [default: 50]
    #[arg(long, value_name = "ENTRIES")]
    max_lag: Option<u64>,
    /// How long the learner must stay within --max-lag, without a change of leader, to be promoted [default: 500ms]
    #[arg(long, value_name = "TIME")]
    stability: Option<HumanDuration>,
    /// Time to wait in the queue of joining nodes [default: 30m]
    #[arg(long, value_name = "TIME")]
    lock_timeout: Option<HumanDuration>,
    /// What to do if the cluster has another node's learner [default: wait]
    #[arg(long, value_parser = word::<StaleLearner>(&["Wait for it, up to --learner-timeout", "Refuse at once"]))]
    stale_learner: Option<StaleLearner>,
    /// What to do if this node's learner has all the data but etcd delays serving for 7 s [default: restart]
    #[arg(long, value_parser = word::<SilentLearner>(&[
        "Restart it once, before it has a vote, unless --launcher is external",
        "Wait until it serves",
    ]))]
    silent_learner: Option<SilentLearner>,
    /// Time to wait until another node's learner is promoted or removed [default: 5m]
    #[arg(long, value_name = "TIME")]
    learner_timeout: Option<HumanDuration>,
    /// Time for the started member to appear in the member list, in addition to the time for loading a copy
    /// [default: 2m, or 30m with --launcher external]
    #[arg(long, value_name = "TIME")]
    start_timeout: Option<HumanDuration>,
    /// Time without any progress after which the join gives up on the learner [default: 1m]
    #[arg(long, value_name = "TIME")]
    stall_timeout: Option<HumanDuration>,
    /// Time for the promotion plugins to approve, once the learner has caught up [default: 10m]
    #[arg(long, value_name = "TIME")]
    approval_timeout: Option<HumanDuration>,
}

/// Chooses the flag's value, else the policy's, and notes where the two differ.
struct Merge<'a> {
    overrides: &'a mut Vec<String>,
}

impl LimitArgs {
    /// Merges the flags with the policy and the defaults. Refuses a gate that is looser than the floors of the active
    /// profile.
    ///
    /// A flag that differs from the policy wins and is noted in `overrides`, so that the run's report shows that not
    /// only the policy counted. `external` says whether the launcher is `external`; `seed` is the value of `--seed`.
    pub(crate) fn resolve(
        &self,
        seed: Option<Seed>,
        defaults: &Defaults,
        chosen: &mut Chosen,
        external: bool,
    ) -> Result<RunLimits, Failure> {
        profile_rules::check_floors(defaults, self.gate(), None)?;
        for (file, applied) in chosen.policies.iter().zip(&mut chosen.applied) {
            profile_rules::check_floors(defaults, policy::Gate::default(), Some(file))?;
            applied.altered_by =
                applied.altered_by.take().or(self.find_looser_flag(file.policy.spec.gate).map(str::to_owned));
        }
        Ok(self.merged(seed, defaults, &chosen.spec, external, &mut chosen.overrides))
    }

    /// Returns the flag that opens the gate earlier than this one.
    fn find_looser_flag(&self, gate: policy::Gate) -> Option<&'static str> {
        let has_more_lag = self.max_lag.zip(gate.max_lag).is_some_and(|(flag, policy)| flag > policy);
        let is_shorter = self.stability.zip(gate.stability).is_some_and(|(flag, policy)| flag < policy);
        has_more_lag.then_some("--max-lag").or(is_shorter.then_some("--stability"))
    }

    /// Returns the gate's numbers that have a flag.
    fn gate(&self) -> policy::Gate {
        policy::Gate { max_lag: self.max_lag, stability: self.stability, interval: None }
    }

    /// Returns the timeouts that have a flag.
    fn timeouts(&self) -> policy::Timeouts {
        policy::Timeouts {
            lock: self.lock_timeout,
            learner_slot: self.learner_timeout,
            start: self.start_timeout,
            stall: self.stall_timeout,
            approval: self.approval_timeout,
            ..policy::Timeouts::default()
        }
    }

    fn merged(
        &self,
        seed: Option<Seed>,
        defaults: &Defaults,
        spec: &policy::Spec,
        external: bool,
        overrides: &mut Vec<String>,
    ) -> RunLimits {
        let mut usual = defaults.timeouts;
        if external {
            usual.start = defaults.start_elsewhere;
        }
        let mut m = Merge { overrides };
        let (gate, timeouts) = (self.gate(), self.timeouts());
        m.note("--max-lag", gate.max_lag, spec.gate.max_lag);
        m.note("--stability", gate.stability, spec.gate.stability);
        for (key, flag, _) in timeouts.given() {
            let policy = spec.timeouts.given().find(|(other, ..)| *other == key).map(|(_, span, _)| span);
            m.note(&format!("--{}-timeout", if key == "learnerSlot" { "learner" } else { key }), Some(flag), policy);
        }
        RunLimits {
            gate: gate.over(spec.gate.over(defaults.gate)),
            timeouts: timeouts.over(spec.timeouts.over(usual)),
            stale_learner: m.value(
                "--stale-learner",
                self.stale_learner,
                spec.stale_learner.map(|given| given.0),
                defaults.stale_learner,
            ),
            silent_learner: m.value(
                "--silent-learner",
                self.silent_learner,
                spec.silent_learner.map(|given| given.0),
                defaults.silent_learner,
            ),
            seed: m.value("--seed", seed, spec.seed.map(|given| given.0), defaults.seed),
            on_approval_timeout: spec.on_approval_timeout.map_or(defaults.on_approval_timeout, |given| given.0),
        }
    }
}

impl Merge<'_> {
    fn value<T: Copy + PartialEq + Display>(&mut self, name: &str, flag: Option<T>, policy: Option<T>, usual: T) -> T {
        self.note(name, flag, policy);
        flag.or(policy).unwrap_or(usual)
    }

    fn note<T: PartialEq + Display>(&mut self, name: &str, flag: Option<T>, policy: Option<T>) {
        if let (Some(flag), Some(policy)) = (flag, policy)
            && flag != policy
        {
            self.overrides.push(format!("{name} {flag} overrides the policy's {policy}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::pipeline::Timeouts;

    fn spec() -> policy::Spec {
        let gate = policy::Gate { max_lag: Some(10), stability: "2s".parse().ok(), interval: None };
        let timeouts = policy::Timeouts { lock: "1m".parse().ok(), ..policy::Timeouts::default() };
        policy::Spec { gate, timeouts, ..policy::Spec::default() }
    }

    #[test]
    fn flags_beat_the_policy_and_never_in_silence() {
        let args = LimitArgs { max_lag: Some(500), stability: "2s".parse().ok(), ..LimitArgs::default() };
        let mut overrides = Vec::new();
        let limits = args.merged(None, &Defaults::built_in(), &spec(), false, &mut overrides);
        assert_eq!((limits.gate.max_lag, limits.gate.stability), (500, Duration::from_secs(2)));
        assert_eq!(limits.timeouts.lock, Duration::from_secs(60));
        assert_eq!(limits.timeouts.stall, Timeouts::default().stall);
        assert_eq!(overrides, ["--max-lag 500 overrides the policy's 10"]);
    }

    #[test]
    fn without_a_policy_nothing_is_overridden() {
        let args = LimitArgs { max_lag: Some(500), ..LimitArgs::default() };
        let mut chosen = Chosen::default();
        let limits = args.resolve(None, &Defaults::built_in(), &mut chosen, true).unwrap();
        assert_eq!((limits.gate.max_lag, limits.timeouts.start), (500, Duration::from_secs(1800)));
        assert!(chosen.overrides.is_empty());
    }
}
