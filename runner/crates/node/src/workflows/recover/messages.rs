//! Reports a recovery's progress.

use parking_lot::Mutex;
use runner_core::cluster::MemberList;
use runner_core::event::run_log::RunLog;
use runner_core::message::Message;
use runner_core::ports::Identity;
use runner_core::terms::{Outcome, RunKind, Step};
use runner_core::{Failure, Problem};
use runner_recovery::{Phase, Recovery};

use crate::host::Host;
use crate::member::record::record_member;
use crate::state::MemberState;

/// Connects a recovery to the terminal, to its record and to the member's folder.
pub(crate) struct Messages<'a> {
    state: &'a MemberState,
    host: &'a dyn Host,
    log: Mutex<RunLog>,
}

impl<'a> Messages<'a> {
    pub(super) fn new(state: &'a MemberState, recovery: &Recovery, host: &'a dyn Host) -> Self {
        let log = RunLog::start(recovery.plan.run.clone(), RunKind::Recover, recovery.plan.name.clone());
        Self { state, host, log: Mutex::new(log) }
    }

    /// Writes the run's record, and sends its spans. Neither changes the exit status.
    pub(crate) fn write_record(&self, recovery: &Recovery, ended: &Result<(), Failure>) -> RunLog {
        let outcome = match (recovery.phase.to_outcome(), ended) {
            (Some(outcome), _) => outcome,
            (None, Ok(())) => Outcome::Recovered,
            (None, Err(failure)) => failure.outcome,
        };
        let (exit_status, problem) = match ended {
            Ok(()) => (0, Problem::new(format!("the recovery of {} is over: {outcome}", recovery.plan.name))),
            Err(failure) => (failure.outcome.exit_status(), failure.problem.clone()),
        };
        let mut log = self.log.lock();
        log.finish(outcome, exit_status, problem, recovery.phase != Phase::RolledBack);
        self.host.keep_record(self.state, &log);
        log.clone()
    }
}

impl runner_recovery::RecoveryHost for Messages<'_> {
    fn begin_step(&self, step: Step, text: &str) {
        self.log.lock().start_step(step, text);
        self.host.say_cleaned(format!("{step}: {text}"));
    }

    fn warn(&self, text: &Message) {
        self.log.lock().warn(text);
        self.host.warn(text);
    }

    fn record_member(&self, recovery: &Recovery, identity: Identity, members: MemberList) -> Result<(), Failure> {
        record_member(self.state, &recovery.plan, &recovery.setup, identity, members)
    }
}
