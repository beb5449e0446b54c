//! The released methods that name a type of [`runner_core::compat`].

use runner_core::compat::{Adapter, Cluster};
use runner_core::pipeline::{Absent, JoinLock};

use crate::{Look, Watcher};

impl Watcher {
    /// Looks at the cluster once. `tell` gets a sentence whenever something has changed that an operator should know.
    /// `lock` is only read.
    ///
    /// Without a learner that may get a vote, this costs a member list and a read of the revision.
    pub async fn look(&mut self, cluster: &dyn Cluster, lock: &dyn JoinLock, tell: &(dyn Fn(String) + Sync)) -> Look {
        self.observe(&Adapter(cluster), lock, tell).await
    }

    /// Looks for a voter that has been absent for too long and may lose its place, and calls [`Self::set_lost`].
    pub async fn look_for_lost(&mut self, absent: &mut Absent, cluster: &dyn Cluster, tell: &(dyn Fn(String) + Sync)) {
        self.find_lost(absent, &Adapter(cluster), tell).await;
    }
}
