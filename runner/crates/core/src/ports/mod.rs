//! The traits through which a run uses the node, the plugins and the platform.

pub use backups::{Backup, Backups, Tell, chain_backups};
pub use launcher::{
    DEFAULT_ELECTION_TIMEOUT, DEFAULT_MAX_LEARNERS, DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running,
    Started,
};
pub use lock::{JoinLock, Queue};
pub use platform::Platform;
pub use policy_engine::{PolicyEngine, PolicyUpdate, Readiness, Refreshed};
pub use successor::SuccessorNode;

mod backups;
mod launcher;
mod lock;
mod platform;
mod policy_engine;
mod successor;
