//! The changes of a cluster's members: the [`pipeline`], the types of an etcd [`cluster`], and the [events](event) of a run.
//!
//! The pipeline uses the outside world through traits: [`Cluster`](cluster::Cluster), [`Launcher`](pipeline::Launcher),
//! [`JoinLock`](pipeline::JoinLock), [`PolicyEngine`](pipeline::PolicyEngine), [`Platform`](pipeline::Platform) and
//! [`EventSink`](event::EventSink). This crate does not know etcd's protocol, WebAssembly, Kubernetes or the command
//! line: other crates implement the traits for those. `runner-simulated` provides a simulated world, in which only the
//! pipeline is real.

pub mod call_facts;
pub mod change;
pub mod clock;
pub mod close;
pub mod cluster;
pub mod code;
pub mod decision;
pub mod diagnosis;
pub mod event;
mod finding;
pub mod history;
pub mod human;
pub mod invisible;
pub mod lockable_file;
pub mod message;
pub mod metrics;
pub mod overload;
pub mod owned;
pub mod pipeline;
pub mod policy_keys;
pub mod private_folder;
mod problem;
pub mod rehearsal;
pub mod requirement;
pub mod run_log;
pub mod serving;
pub mod stored_key;
pub mod summary;
pub mod terms;
pub mod text;
pub mod url;
pub mod user_file;
pub mod whole_file;

/// The operations on members, and the decisions that come before a run.
pub mod workflow {
    pub use crate::pipeline::leave::check_membership;
    pub use crate::pipeline::plan::continuation::{RepeatedReplacement, check_continuation, continue_replacement};
    pub use crate::pipeline::plan::workflow::{Initiator, Join, Promotion, Removal, RemovalCondition, Role, Workflow};
    pub use crate::pipeline::ports::backups::chain_backups;
    pub use crate::pipeline::removal::check_removal;
    pub use crate::pipeline::replacement::{check_lost_voter, check_promotable, choose_removal_condition};
}

pub use problem::Problem;
