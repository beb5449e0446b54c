//! The gate's numbers and the time limits of a run: from the command line, else from the policy, else the defaults.

use runner_config::policy;
use runner_config::policy::{HumanDuration, Spelled};
use runner_core::terms::{SilentLearner, StaleLearner};

use super::word::word;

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
    /// Time for the started member to appear in the member list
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

impl LimitArgs {
    /// Returns the flags in a policy's terms.
    pub(crate) fn to_spec(&self) -> policy::Spec {
        policy::Spec {
            gate: policy::Gate { max_lag: self.max_lag, stability: self.stability, interval: None },
            timeouts: policy::Timeouts {
                lock: self.lock_timeout,
                learner_slot: self.learner_timeout,
                start: self.start_timeout,
                stall: self.stall_timeout,
                approval: self.approval_timeout,
                ..policy::Timeouts::default()
            },
            stale_learner: self.stale_learner.map(Spelled),
            silent_learner: self.silent_learner.map(Spelled),
            ..policy::Spec::default()
        }
    }
}
