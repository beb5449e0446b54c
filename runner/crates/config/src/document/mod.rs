//! Documents that people write: YAML and TOML, read within limits into the same tree, in which every value has its place.
//!
//! A mistake is a [`Diagnostic`], which names the file, the line, the column and the key, and suggests the nearest valid
//! name. Policies, profiles, kubeadm's documents, scenarios and plugin projects are read here, so that mistakes in all of them
//! are reported alike.

pub use diagnostic::{Diagnostic, Location};
pub use format::{Format, MAX_SIZE};
pub(crate) use nearest::nearest;
pub use tree::Node;
pub(crate) use tree::{Content, Repeated};

mod controls;
mod decode;
mod diagnostic;
mod explain;
mod format;
mod nearest;
mod scalars;
#[cfg(test)]
mod tests;
mod toml;
mod tree;
mod yaml;
