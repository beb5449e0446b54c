//! The operations on a cluster's members, each as a sequence of steps. They work on traits, so that the same code runs
//! with a real cluster and with a simulated one.
//!
//! A join is `discover → check → (backup) → lock → (replace) → add-learner → start-member → sync → promote →
//! verify → announce`. Each step first observes and then acts, so that a run can be repeated from any point.
//! [`Pipeline`] has a method for each operation.

pub use absent::Absent;
pub use execute::{Operation, Pipeline};
pub use gate::{GateDecision, Window};
pub use journal::{Beginning, Journal, JournalError, JournalState, Peeked, Record, stored_plan};
pub use leave::Membership;
pub use naming::{find_member, is_listed};
pub use outcome::Conclusion;
pub use plan::workflow::Replaced;
pub use plan::{RunLimits, RunPlan, Timeouts};
pub use removal::{makes_way, observe_led};
pub use replacement::plan_replacement;
pub use run::Interrupt;
pub use run::journal_failure;
pub use services::Services;
pub use start::{FromData, start_from_data};
pub use versions::find_untested;
pub use workflows::Trial;

pub mod absent;
pub mod adoption;
pub mod checks;
pub mod close;
pub mod quiet;
pub mod rehearsal;
pub mod serving;

pub(crate) mod leave;
pub(crate) mod plan;
pub(crate) mod removal;
mod repair;
pub(crate) mod replacement;

mod backoff;
mod backup;
mod claim;
mod data_source;
mod departure;
mod describe;
mod execute;
mod findings;
mod forecast;
mod gate;
mod history;
mod journal;
mod learner_link;
mod monitor;
mod naming;
mod notices;
mod outcome;
mod own_status;
mod peer_ports;
mod proof;
mod recent_history;
mod redundant;
mod run;
mod services;
mod start;
mod step;
mod steps;
mod summary;
mod versions;
pub(crate) mod workflows;
