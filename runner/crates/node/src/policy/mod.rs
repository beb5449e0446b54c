//! Finds and reads the policies and plugins of a command.
//!
//! A [`request`] says what the command line asks for, and reading it gives this node's policy. The [`set`] adds the cluster's
//! policies, and keeps both up to date.

pub mod builtins;
pub mod bundled;
pub mod choice;
pub mod chosen_plugin;
pub mod cluster_policies;
pub mod effective;
pub mod large_settings;
pub mod plugin_entries;
pub mod policy_source;
pub mod profile_rules;
pub mod request;
pub mod resolver;
pub mod rule_files;
pub mod set;
pub mod signed;
mod standing;
pub mod store;
pub mod stored_set;
