//! The set-up of this node's member and the settings of its runs.

pub mod certificates;
pub mod default_launcher;
pub mod etcd_user;
pub mod issuer;
pub mod launcher;
pub mod member_setup;
pub mod planned;
pub mod plugin_site;
pub mod route;
pub mod run_settings;
pub mod stale_certificates;
mod stored_setup;
pub mod trust;
