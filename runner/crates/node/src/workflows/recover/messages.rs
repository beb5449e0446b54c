//! Reports a recovery's progress.

use std::sync::{Mutex, MutexGuard, PoisonError};

use runner_core::Problem;
use runner_core::cluster::MemberList;
use runner_core::pipeline::{Failure, Identity};
use runner_core::plain_record::PlainRecord;
use runner_core::refusal::CommandError;
use runner_recovery::{Phase, Recovery};

use crate::host::Host;
use crate::member::record::record_member;
use crate::state::MemberState;
use crate::workflows::record::complete_problem;

/// Connects a recovery to the terminal, to its record and to the member's folder.
pub(crate) struct Messages<'a> {
    state: &'a MemberState,
    host: &'a dyn Host,
    record: Mutex<PlainRecord>,
}

impl<'a> Messages<'a> {
    pub(super) fn new(state: &'a MemberState, recovery: &Recovery, host: &'a dyn Host) -> Self {
        let record = PlainRecord::begin(recovery.plan.run.clone(), "recover", recovery.plan.name.clone());
        Self { state, host, record: Mutex::new(record) }
    }

    /// Writes the run's record, and sends its spans. Neither changes the exit status.
    pub(crate) fn write_record(&self, recovery: &Recovery, ended: &Result<(), CommandError>) -> PlainRecord {
        let outcome = match (recovery.phase, ended) {
            (Phase::RolledBack, _) => "rolled-back",
            (Phase::Recovered, _) | (_, Ok(())) => "recovered",
            (_, Err(failure)) => failure.outcome().name(),
        };
        let (exit_status, problem) = match ended {
            Ok(()) => (0, Problem::new(format!("the recovery of {} is over: {outcome}", recovery.plan.name))),
            Err(failure) => (failure.outcome().exit_status(), complete_problem(failure, self.host)),
        };
        let mut record = self.lock_record();
        record.finish(outcome, exit_status, problem);
        record.is_changed = recovery.phase != Phase::RolledBack;
        self.host.keep_record(self.state, &record);
        record.clone()
    }

    fn lock_record(&self) -> MutexGuard<'_, PlainRecord> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl runner_recovery::Host for Messages<'_> {
    fn begin_step(&self, name: &'static str, text: &str) {
        self.lock_record().begin_step(name, text);
        self.host.say_cleaned(&format!("{name}: {text}"));
    }

    fn warn(&self, text: &str) {
        let text = self.host.complete(text);
        self.lock_record().add_warning(&text);
        self.host.warn(&text);
    }

    fn record_member(&self, recovery: &Recovery, identity: Identity, members: MemberList) -> Result<(), Failure> {
        record_member(self.state, &recovery.plan, &recovery.setup, identity, members)
    }
}
