//! What a recovery does to this node: it suspends the member, prepares new data beside the old, and exchanges the two.
//!
//! etcd is forced only on a copy, in a process that no client can reach. So no unit or manifest ever has
//! `--force-new-cluster`, and the old data is never written to.

pub use crate::data_dir::format_archive_time;
pub use crate::data_dir::hold::find_hold;
pub use private_etcd::PrivateEtcd;
pub use programs::Programs;
pub(crate) use service::set_manifest_aside;
pub use service::{assign_identity, check_service, follow_own_manifest, follow_own_unit, lift_hold, reinstate, suspend};
pub use staging::{Staging, is_member_database};

mod private_etcd;
mod program_trust;
mod programs;
mod service;
mod staging;
