//! Finds and reads the policies and plugins of a run.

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
pub mod rule_files;
pub mod store;
