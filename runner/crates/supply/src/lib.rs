//! Takes a plugin from its source into use: fetched, verified, shown to the operator, accepted and locked. From then on
//! it is refused if anything differs from what was accepted.
//!
//! A [`Store`] is a private folder with components, named by digest, and a [`Lock`]. Loading a locked plugin
//! ([`resolve()`]) never uses the network and never follows a tag. Only [`Candidate::fetch`] does, for `runner plugin
//! add` and `update`, where the operator decides. A [`SignedPolicy`] needs no acceptance: it counts if a trusted key has signed it.

pub use bundle::{Bundle, Loaded, MAX_POLICY, PolicyFiles, is_below_folder};
pub use candidate::{Bytes, Candidate, FetchSpec};
pub use difference::Difference;
pub use digest::Digest;
pub use error::SupplyError;
pub use files::{read as read_file, write as write_file};
pub use keys::{PublicKey, SigningKey};
pub use lock::{Entry, Lock, Signer};
pub use oci::{Access, Pushed, push};
pub use policy_bundle::PolicyBundle;
pub use reference::{Reference, Source};
pub use resolve::{Resolved, may_be_name, resolve, resolve_file, select_pinned};
pub use signed_policy::{PolicyComponent, PolicyDocument, SignedPolicy, UnverifiedPolicy};
pub use store::{LockedStore, Store};

mod bundle;
mod candidate;
mod check;
mod detached;
mod difference;
mod digest;
mod error;
mod files;
mod keys;
mod lock;
mod oci;
mod payload;
mod policy_bundle;
mod pruning;
mod reference;
mod resolve;
mod signature;
mod signed_policy;
mod sigstore;
mod store;
#[cfg(test)]
mod tests;
mod users;

/// A function that reports progress, one line per call.
pub type ProgressFn<'a> = &'a (dyn Fn(&str) + Send + Sync);
