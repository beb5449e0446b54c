//! Joins a control-plane node's etcd member to a cluster safely: as a learner first, and as a voter once the built-in
//! checks and sandboxed WebAssembly plugins approve.

pub mod cli;

#[doc(hidden)]
pub use aliases::surroundings;
pub use api::tls::pki;
pub use api::{
    authoring, capabilities, clock, cluster, config, event, grants, kubeadm, kubernetes, launch, pipeline, plugins,
    recording, report, scenario, seed, supply, terms, text, tls,
};
pub use distribution::Distribution;
pub use runner_core::Problem;

mod aliases;
mod api;
mod distribution;
