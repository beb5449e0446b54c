//! The operations on a cluster's members, each as a sequence of steps. They work on traits, so that the same code runs
//! with a real cluster and with a simulated one.
//!
//! A join is `discover → check → (backup) → lock → (replace) → add-learner → start-member → sync → promote →
//! verify → announce`. Each step first observes and then acts, so that a run can be repeated from any point.
//! [`Pipeline`] has a method for each operation.

pub use absent::Absent;
pub use backup::backup_source;
pub use execute::{Operation, Pipeline};
pub use failure::Failure;
pub use gate::{GateDecision, Window};
pub use journal::{Beginning, Journal, JournalError, JournalState, Peeked, Record, stored_plan};
pub use leave::Membership;
pub use liveness::{surely_takes_part, takes_part};
pub use naming::{find_member, is_listed};
pub use outcome::Conclusion;
pub use plan::workflow::Replaced;
pub use plan::{Gate, RunLimits, RunPlan, Timeouts};
pub use ports::backups::{Backup, Backups, Source, Tell};
pub use ports::launcher::{
    DEFAULT_ELECTION_TIMEOUT, DEFAULT_MAX_LEARNERS, DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running,
    Started,
};
pub use ports::lock::{JoinLock, Queue};
pub use ports::platform::Platform;
pub use ports::policy_engine::{
    Answer, Newcomer, PluginFault, PolicyEngine, PolicyUpdate, Readiness, Refreshed, Sample, Verdict,
};
pub use ports::services::Services;
pub use ports::successor::SuccessorNode;
pub use removal::{makes_way, observe_led};
pub use replacement::plan_replacement;
pub use run::Interrupt;
pub use run::journal_failure;
pub use selector::{NodeMetadata, NodeSource, Selector};
pub use start::{FromData, start_from_data};
pub use versions::find_untested;
pub use waiver::Waiver;
pub use workflows::Trial;

pub use crate::finding::{Finding, PluginFinding};
pub use crate::terms::{FailurePolicy, FaultKind, Mode, OnApprovalTimeout, Outcome, Severity, SilentLearner, StaleLearner};

pub mod absent;
pub mod adoption;
pub mod checks;
pub mod quiet;

pub(crate) mod leave;
pub(crate) mod plan;
pub(crate) mod removal;
mod repair;
pub(crate) mod replacement;

mod backoff;
mod backup;
mod backup_sources;
mod claim;
mod data_source;
mod departure;
pub(crate) mod describe;
mod execute;
mod failure;
mod findings;
pub(crate) mod forced;
mod forecast;
mod gate;
mod history;
mod journal;
mod learner_link;
mod liveness;
mod monitor;
mod naming;
mod notices;
mod outcome;
mod own_status;
mod peer_ports;
pub(crate) mod ports;
mod proof;
mod recent_history;
mod redundant;
mod run;
mod selector;
mod start;
mod step;
mod steps;
mod summary;
mod versions;
mod waiver;
pub(crate) mod workflows;
