//! The watcher of one cluster: it promotes learners, replaces lost voters, and reports the cluster's health.
//!
//! One controller owns the state, and makes every change of the members. Observers run beside it in the same task. They read the
//! controller's latest sighting, and only report. A [`WatchHost`] connects both to the program, or to the simulated cluster.

pub use self::consent::Consent;
pub use self::controller::watch;
pub use self::host::{ClusterAccess, CurrentPolicy, PlannedRun, RepairOutlook, Task, WatchEvent, WatchHost, WatchSettings};
pub use self::observers::old_members::OldMemberCount;
pub use self::observers::probes::{ClusterHealth, MemberHealth};
pub use self::overload::Overload;
pub use self::watcher::{Look, Wanted, Watcher};

mod alert;
mod consent;
mod controller;
mod host;
mod learner;
mod news;
mod observers;
mod obstacle;
mod overload;
mod policy;
mod revision;
mod selection;
mod watcher;
