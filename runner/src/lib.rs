//! Joins a control-plane node's etcd member to a cluster safely: as a learner first, and as a voter once the built-in
//! checks and sandboxed WebAssembly plugins approve.

pub mod cli;

#[doc(hidden)]
pub use aliases::surroundings;
pub use distribution::Distribution;
pub use runner_config::grants;
pub use runner_core::{Problem, clock, event, terms, text};
pub use runner_report as report;
pub use runner_seed as seed;
pub use runner_tls as tls;
pub use runner_tls::pki;

/// Tools for plugin authors: project files, templates and builds.
pub mod authoring {
    pub use crate::aliases::authoring::*;
    pub use runner_devkit::authoring::*;
}

/// The capabilities that plugins may use beyond the facts, and their implementation.
pub mod capabilities {
    pub use runner_capabilities::*;
    pub use runner_config::capabilities::*;
}

/// The types of an etcd cluster, and the client of a real one.
pub mod cluster {
    #[cfg(any(test, feature = "test-support"))]
    pub use crate::aliases::cluster::*;
    pub use runner_core::cluster::*;
    pub use runner_etcd as etcd;
}

/// Reads and checks policies, profiles and kubeadm's documents.
pub mod config {
    pub use crate::aliases::config::{policy, profile};
    pub use runner_config::*;
}

/// Runs kubeadm's phases, with runner's join in place of its etcd phase.
pub mod kubeadm {
    pub use crate::aliases::kubeadm::*;
    pub use runner_launch::kubeadm::*;
}

/// The Kubernetes side of a join: etcd's endpoints, the nodes, the Lease and progress reports.
pub mod kubernetes {
    pub use crate::aliases::kubernetes::*;
    pub use runner_kubernetes::*;
}

/// Starts and stops the member's etcd: as a process, a static pod or a systemd unit.
pub mod launch {
    pub use crate::aliases::launch::*;
    pub use crate::kubeadm;
    pub use runner_launch::*;
}

/// The steps that change a cluster's members, and the traits that they work on.
pub mod pipeline {
    pub use crate::aliases::pipeline::{adoption, *};
    pub use runner_core::pipeline::*;
}

/// Loads plugins, checks what they import, and calls them in a sandbox.
pub mod plugins {
    pub use crate::aliases::plugins::*;
    pub use runner_host::*;
}

/// Recordings of what plugins were asked and answered, and their replay.
pub mod recording {
    pub use crate::aliases::recording::*;
    pub use runner_devkit::recording::*;
}

/// Files with facts and expectations, to test a plugin without a cluster.
pub mod scenario {
    pub use crate::aliases::scenario::*;
    pub use runner_devkit::scenario::*;
}

/// Fetches, verifies and locks plugins.
pub mod supply {
    pub use crate::aliases::supply::*;
    pub use runner_supply::*;
}

mod aliases;
mod distribution;
