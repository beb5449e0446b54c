//! The configuration that a run keeps in its journal, and the services that are made of it.

pub mod certificates;
pub mod default_launcher;
pub mod etcd_user;
pub mod issuer;
mod journaled_policy;
pub mod launcher;
pub mod planned;
pub mod plugin_site;
pub mod route;
pub mod run_config;
pub mod stale_certificates;
pub mod trust;
