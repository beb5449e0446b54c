//! Combines the policies of one run, all of which must allow it.

use runner_core::terms::OnApprovalTimeout;

use super::model::{Gate, Spec, Timeouts};
use super::quantity::HumanDuration;
use super::watch::Watch;

impl Spec {
    /// Returns what two policies say together, without their plugins and backups. The stricter gate and the longer timeout count, and
    /// otherwise the first policy that says anything. `usual` is the gate of a policy that sets none.
    #[must_use]
    pub fn combine(self, other: &Self, usual: runner_core::policy::Gate) -> Self {
        let gate = self.gate.over(usual).tighten(other.gate.over(usual));
        let on_approval_timeout = [self.on_approval_timeout, other.on_approval_timeout].into_iter().flatten();
        let except = [self.watch.except.as_slice(), &other.watch.except].concat();
        let watch = if self.watch == Watch::default() { other.watch.clone() } else { self.watch };
        Self {
            plugins: Vec::new(),
            gate: Gate {
                max_lag: self.gate.max_lag.or(other.gate.max_lag).and(Some(gate.max_lag)),
                stability: self.gate.stability.or(other.gate.stability).and(Some(HumanDuration(gate.stability))),
                interval: self.gate.interval.or(other.gate.interval).and(Some(HumanDuration(gate.interval))),
            },
            timeouts: choose_longer(self.timeouts, other.timeouts),
            on_approval_timeout: on_approval_timeout.min_by_key(|choice| choice.0 != OnApprovalTimeout::Undo),
            stale_learner: self.stale_learner.or(other.stale_learner),
            silent_learner: self.silent_learner.or(other.silent_learner),
            seed: self.seed.or(other.seed),
            backup: None,
            watch: Watch { except, ..watch },
        }
    }
}

fn choose_longer(one: Timeouts, other: Timeouts) -> Timeouts {
    Timeouts {
        discover: one.discover.max(other.discover),
        lock: one.lock.max(other.lock),
        learner_slot: one.learner_slot.max(other.learner_slot),
        add: one.add.max(other.add),
        start: one.start.max(other.start),
        stall: one.stall.max(other.stall),
        approval: one.approval.max(other.approval),
        promote: one.promote.max(other.promote),
        verify: one.verify.max(other.verify),
        announce: one.announce.max(other.announce),
        undo: one.undo.max(other.undo),
    }
}
