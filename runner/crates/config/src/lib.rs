//! Reads and checks the files that people write for runner: policies, profiles and kubeadm's documents. [`document`]
//! reads YAML and TOML for other crates, too. An error names the place of the mistake.
//!
//! [`grants`] holds what a policy grants its plugins and checks each of their requests against it. [`capabilities`]
//! defines these requests. This crate opens no connection.

pub mod capabilities;
pub mod clusters;
pub mod document;
pub mod grants;
pub mod kubeadm;
pub mod policy;
pub mod profile;
pub mod trust;

mod protected_file;
mod spelled;
mod text_value;
