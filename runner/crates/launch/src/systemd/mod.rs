//! etcd as a unit of this node's systemd.

pub use drop_ins::read_drop_ins;
pub use launcher::SystemdLauncher;
pub use systemctl::check_systemd_usable;

pub(super) mod drop_ins;
mod edit;
mod files;
mod launcher;
mod package;
pub(super) mod systemctl;
mod unit;
