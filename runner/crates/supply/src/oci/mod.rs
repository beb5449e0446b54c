//! Access to registries: as much of the OCI distribution protocol as plugins need, and the CNCF Wasm layout.
//!
//! Built on `reqwest` instead of a registry client, because everything that comes in must be bounded while it arrives,
//! every digest must be compared here, and credentials must go only to the registry and its token service.

pub use client::Access;
pub(super) use manifest::Manifest;
pub(super) use pull::{Pulled, pull};
pub(super) use push::push_policy;
pub use push::{Pushed, push};
pub(super) use signatures::find_signature;

mod auth;
mod client;
mod manifest;
mod pull;
mod pull_policy;
mod push;
mod referrers;
mod retry;
mod signatures;
mod transfer;
mod trust;
mod upload;

#[cfg(test)]
pub(super) mod tests {
    pub(crate) use super::manifest::tests::manifest_of;
}
