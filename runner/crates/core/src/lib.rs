//! The [`pipeline`] that changes a cluster's members, and the model that it works on.
//!
//! The modules are layered, and each uses only those in its own line or below:
//!
//! 1. [`pipeline`] has the steps and the journal, and [`workflow`] names its operations.
//! 2. [`diagnosis`] explains what is wrong with a cluster.
//! 3. [`ports`] has the traits for the node, the plugins and the platform.
//! 4. [`cluster`], [`policy`] and [`event`] are the model.
//! 5. The base has [`Failure`], [`Finding`], [messages](mod@message), the [`clock`] and files. It is exported from the crate's root.
//!
//! This crate does not know etcd's protocol, WebAssembly, Kubernetes or the command line: other crates implement the traits for
//! those. `runner-simulated` provides a simulated world, in which only the pipeline is real.

pub use base::failure::Failure;
pub use base::finding::{Finding, PluginFinding};
pub use base::problem::Problem;
pub use base::{
    clock, code, human, invisible, lockable_file, message, overload, owned, private_folder, terms, text, url, user_file,
    whole_file,
};

pub mod cluster;
pub mod diagnosis;
pub mod event;
pub mod pipeline;
pub mod policy;
pub mod ports;

mod base;

/// The operations on members, and the decisions that come before a run.
pub mod workflow {
    pub use crate::pipeline::leave::check_membership;
    pub use crate::pipeline::plan::continuation::{RepeatedReplacement, check_continuation, continue_replacement};
    pub use crate::pipeline::plan::workflow::{Initiator, Join, JoinRole, Promotion, Removal, RemovalCondition, Workflow};
    pub use crate::pipeline::removal::check_removal;
    pub use crate::pipeline::replacement::{check_lost_voter, check_promotable, choose_removal_condition};
}
