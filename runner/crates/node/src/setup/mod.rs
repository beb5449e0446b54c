//! The configuration that a run keeps in its journal, and the services that are made of it.

pub mod certificates;
pub mod default_launcher;
pub mod etcd_user;
pub mod issuer;
pub mod launcher;
mod news;
pub mod planned;
pub mod policy_notes;
pub mod rehearsal;
pub mod resumed_policy;
pub mod route;
pub mod run_config;
pub mod run_plugins;
mod run_policies;
pub mod stale_certificates;
pub mod trust;
