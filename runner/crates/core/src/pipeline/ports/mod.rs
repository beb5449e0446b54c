//! The traits through which a run uses the node, the plugins and the platform.

pub(crate) mod backups;
pub(super) mod launcher;
pub(super) mod lock;
pub(super) mod platform;
pub(super) mod policy_engine;
pub(super) mod services;
pub(crate) mod successor;
