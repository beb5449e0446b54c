//! The policy of a command: finds and reads the policies, loads their plugins, and keeps both up to date.
//!
//! A [`request`] says what the command line asks for, and reading it gives this node's policy. The [`set`] adds the cluster's
//! policies. A [`Policy`] is such a set with its loaded plugins. The [`defaults`] apply where no policy and no flag says otherwise.

#![allow(missing_docs, reason = "its items are public only for the node and the command line")]

pub use engine::Policy;

pub mod backups;
pub mod builtins;
pub mod bundled;
pub mod choice;
pub mod chosen_plugin;
pub mod cluster_policies;
pub mod defaults;
pub mod distribution;
pub mod effective;
mod engine;
pub mod large_settings;
mod loaded_layer;
mod news;
mod notes;
pub mod paths;
pub mod plugin_entries;
pub mod policy_source;
pub mod profile_rules;
pub mod rehearsal;
mod rehearsal_report;
pub mod request;
pub mod resolver;
pub mod resumption;
pub mod rule_files;
pub mod set;
pub mod signed;
pub mod site;
mod standing;
pub mod store;
pub mod stored_set;
pub mod stored_status;
mod unasked_rules;

/// The most characters of a line about a policy. Such a line quotes what the cluster stores.
pub const MAX_LINE_CHARS: usize = 2000;
