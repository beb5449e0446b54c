//! The join as a sequence of steps. It works on traits, so that the same code runs with a real cluster and with a
//! simulated one.
//!
//! `discover → check → (backup) → (copy) → lock → (replace) → add-learner → start-member → sync → promote → verify → announce`.
//! Each step first observes and then acts, so that a run can be repeated from any point. [`execute`] runs the steps in
//! order and handles failures.

pub use absent::Absent;
pub use backups::{Backup, Backups};
pub use consent::Consent;
pub use execute::{Operation, check_for_worker, check_only, execute};
pub use gate::{GateDecision, Window};
pub use journal::{Journal, JournalError, JournalState, Peeked, Record};
pub use launcher::{DEFAULT_ELECTION_TIMEOUT, DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started};
pub use leave::{Membership, read_membership};
pub use liveness::{surely_takes_part, takes_part};
pub use lock::{JoinLock, Queue};
pub use outcome::{Conclusion, Failure};
pub use plan::{Gate, JoinPlan, Purpose, Replaced, Timeouts};
pub use platform::Platform;
pub use policy_engine::{Answer, Finding, Newcomer, PluginFault, PolicyEngine, Sample, Verdict};
pub use removal::{observe_led, removable, remove, remove_absent};
pub use replacement::plan_replacement;
pub use run::Interrupt;
pub use seeder::{Comparison, Copied, CopyError, Seeder, Source, Tell};
pub use selection::NodeSource;
pub use selector::{NodeMetadata, Selector};
pub use services::Services;
pub use start::{FromData, start_from_data};
pub use steps::backup_source;
pub use waiver::Waiver;
pub use watcher::{Look, Wanted, Watcher};

pub use crate::terms::{
    FailurePolicy, FaultKind, Mode, OnApprovalTimeout, Outcome, Seed, Severity, SilentLearner, StaleLearner,
};

pub mod adoption;
pub mod checks;

mod absent;
mod backoff;
mod backups;
mod claim;
mod consent;
mod ended;
mod execute;
mod findings;
mod forecast;
mod gate;
mod journal;
mod launcher;
mod leave;
mod liveness;
mod lock;
mod monitor;
mod outcome;
mod own_status;
mod peer_ports;
mod plan;
mod platform;
mod policy_engine;
mod proof;
mod quiet;
mod redundant;
mod removal;
mod replacement;
mod run;
mod seeder;
mod selection;
mod selector;
mod services;
mod start;
mod step;
mod steps;
mod versions;
mod waiver;
mod watcher;
