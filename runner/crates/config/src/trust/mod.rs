//! Trust entries: whose signed policies a node obeys, from where it fetches them, and the most that they may be granted.
//!
//! Whoever can write to etcd chooses which artifact the cluster names. Whoever has the signing key chooses what that artifact asks
//! for. Only the node's entry decides what either of them gets.

pub use entry::{RepositoryPattern, SecretName, TrustEntry};
pub use file::TrustFile;
pub(crate) use file::{complete_entries, offer_brackets};

mod ceiling;
mod entry;
mod file;
#[cfg(test)]
mod tests;
