//! etcd as a unit of this node's systemd.

pub use launcher::SystemdLauncher;

mod edit;
mod files;
mod launcher;
mod package;
pub(super) mod systemctl;
mod unit;
