//! etcd as a unit of this node's systemd.

pub use launcher::SystemdLauncher;

pub(super) mod drop_ins;
mod edit;
mod files;
mod launcher;
mod package;
pub(super) mod systemctl;
mod unit;
