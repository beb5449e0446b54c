//! Policy files: which plugins judge a join, with which settings, grants and limits, and how long the run waits.
//!
//! A policy file is YAML with one `JoinPolicy` document. Documents of other kinds in the same file, such as kubeadm's,
//! are ignored. A mistake is reported with its file, line, column and path. For an unknown key, the nearest known one
//! is suggested.

pub use backup::Backup;
pub use model::{
    ApiVersion, Digest, Gate, JoinPolicy, Limits, Metadata, Plugin, PluginName, Reason, Source, Spec, Timeouts, Until,
    Waiver,
};
pub use quantity::{HumanDuration, Quantity};
pub use read::{PassedOver, PolicyFile};
pub use schema::schema;
pub use watch::Watch;

pub use super::document::{Diagnostic, Location, MAX_SIZE};
pub use super::spelled::Spelled;

mod backup;
mod combination;
pub(crate) mod metrics;
mod model;
mod quantity;
mod read;
mod schema;
#[cfg(test)]
mod tests;
mod watch;
