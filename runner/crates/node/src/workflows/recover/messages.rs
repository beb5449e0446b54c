//! Reports a recovery's progress.

use parking_lot::Mutex;
use runner_core::Problem;
use runner_core::cluster::MemberList;
use runner_core::milestone::{Milestone, Milestones};
use runner_core::pipeline::{Failure, Identity};
use runner_recovery::{Phase, Recovery};

use crate::host::Host;
use crate::member::record::record_member;
use crate::state::MemberState;

/// Connects a recovery to the terminal, to its record and to the member's folder.
pub(crate) struct Messages<'a> {
    state: &'a MemberState,
    host: &'a dyn Host,
    milestones: Mutex<Milestones>,
}

impl<'a> Messages<'a> {
    pub(super) fn new(state: &'a MemberState, recovery: &Recovery, host: &'a dyn Host) -> Self {
        let milestones = Milestones::start(recovery.plan.run.clone(), "recover", recovery.plan.name.clone());
        Self { state, host, milestones: Mutex::new(milestones) }
    }

    /// Writes the run's record, and sends its spans. Neither changes the exit status.
    pub(crate) fn write_record(&self, recovery: &Recovery, ended: &Result<(), Failure>) -> Milestones {
        let outcome = match (recovery.phase.name_outcome(), ended) {
            (Some(outcome), _) => outcome,
            (None, Ok(())) => "recovered",
            (None, Err(failure)) => failure.outcome.name(),
        };
        let (exit_status, problem) = match ended {
            Ok(()) => (0, Problem::new(format!("the recovery of {} is over: {outcome}", recovery.plan.name))),
            Err(failure) => (failure.outcome.exit_status(), self.host.complete_problem(failure)),
        };
        let mut milestones = self.milestones.lock();
        milestones.finish(outcome, exit_status, problem);
        self.host.keep_record(self.state, &milestones, recovery.phase != Phase::RolledBack);
        milestones.clone()
    }
}

impl runner_recovery::Host for Messages<'_> {
    fn begin_step(&self, name: &'static str, text: &str) {
        self.milestones.lock().start_step(name, text);
        self.host.say_cleaned(&format!("{name}: {text}"));
    }

    fn warn(&self, text: &str) {
        let text = self.host.complete(text);
        self.milestones.lock().emit(Milestone::Warning { message: text.clone() });
        self.host.warn(&text);
    }

    fn record_member(&self, recovery: &Recovery, identity: Identity, members: MemberList) -> Result<(), Failure> {
        record_member(self.state, &recovery.plan, &recovery.setup, identity, members)
    }
}
