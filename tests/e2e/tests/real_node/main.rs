//! Tests with real control planes on this machine, set up by the real kubeadm and by runner: see
//! `runner_harness::ControlPlane`.
//!
//! They need root and the programs that `cargo xtask node` builds, which then runs them all. `cargo xtask test --full` runs
//! two of them if the programs are already built.

mod copied_files;
mod documents;
mod faults;
mod field;
mod guide;
mod joins;
mod link;
mod members;
mod orders;
mod printed_line;
mod recovery;
mod rolling;
mod standins;
mod successor;
mod watcher_pods;

use runner_harness::{ControlPlane, Parts};

/// The newest version of Kubernetes that `cargo xtask node` builds.
const NEWEST: &str = "1.37";

/// Creates this many nodes with this version of Kubernetes, and a cluster of one on the first node.
async fn begun(minor: &str, nodes: usize) -> ControlPlane {
    let plane = ControlPlane::of(&Parts::of(minor), nodes);
    plane.init().await;
    plane
}
