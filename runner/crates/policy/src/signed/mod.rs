//! Signed policies: the cluster names an artifact in a registry, and each node decides by its own trust entries whether to obey it.
//!
//! A node contacts only the repositories of its entries, and hands a component to the plugin host only after it has verified the
//! signature. What it has verified stays in its plugin store.

pub use node_trust::{NodeTrust, TRUST_VARIABLE, read_key};
pub use obstacle::Obstacle;
pub use publishing::PackedPolicy;
pub use supply::{Obtained, PolicySupply};

mod conversion;
mod node_trust;
mod obstacle;
mod publishing;
mod supply;
