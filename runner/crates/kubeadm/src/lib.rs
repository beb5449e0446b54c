//! What runner knows about kubeadm: how to run its phases, to stand in for it, and to prove that a node can replace another.
//!
//! The order of `kubeadm-join` is in the crate `node`, because it opens the member's journal and calls its launcher.

#![allow(missing_docs, reason = "its items are public only for runner's own crates")]

pub use address::DefaultAddress;

pub mod config_map;
pub mod driver;
pub mod node_files;
pub mod shim;
pub mod successor;

mod address;
