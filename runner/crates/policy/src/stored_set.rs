//! The policies that a cluster stores, as far as this node can use them.

use std::time::Duration;

use runner_core::Failure;
use runner_core::cluster::policy_keys::{StoredEntry, StoredPolicy};
use runner_launch::blocking;
use runner_supply::ProgressFn;
use tokio::time::Instant;

use super::cluster_policies::ClusterPolicy;
use super::signed::{NodeTrust, PolicySupply};

/// How long a node waits before it tries again to obtain a signed policy.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// What a node has made of the cluster's keys.
#[derive(Clone, Debug, Default)]
pub struct StoredSet {
    pub entries: Vec<StoredEntry>,
    /// The policies that apply, each with its key's content.
    pub(super) usable: Vec<(StoredPolicy, ClusterPolicy)>,
    pub(super) unusable: Vec<Unusable>,
    /// The trust entries under which the signed policies were read, if there are any such policies.
    trust: Option<NodeTrust>,
    /// When to try again for a signed policy that cannot be used.
    retry_at: Option<Instant>,
}

/// Why a node cannot use a stored policy.
#[derive(Clone, Debug)]
pub struct Unusable {
    /// The refusal of a change.
    pub refusal: Failure,
    /// Whether the node has only not tried to fetch the policy. A change would do that.
    pub is_unfetched: bool,
}

/// When a refresh reads the signed policies again although the cluster's keys are the same.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Renewal {
    Never,
    /// If the node's trust has changed, or another try is due.
    IfDue,
    /// Also if all was well, because the store may have lost a file.
    Always,
}

impl From<Failure> for Unusable {
    fn from(refusal: Failure) -> Self {
        Self { refusal, is_unfetched: false }
    }
}

impl StoredSet {
    /// Reads the policies with what the node has. Sends no request, and writes nothing.
    pub fn read(entries: &[StoredEntry], supply: &PolicySupply) -> Self {
        let mut set = Self { entries: entries.to_vec(), ..Self::default() };
        for entry in entries {
            match entry {
                Ok(stored) => set.add(stored, supply.read_stored(stored).map(|(policy, _)| policy)),
                Err(refusal) => set.unusable.push(refusal.clone().into()),
            }
        }
        set
    }

    /// Returns the set for these keys, or `None` if this one still holds. Fetches the signed policies that the node lacks.
    /// `cluster` is the cluster's name in a watcher's list.
    pub(super) async fn renew(
        &self,
        cluster: Option<&str>,
        entries: &[StoredEntry],
        renewal: Renewal,
        open_supply: impl FnOnce() -> PolicySupply,
        progress: ProgressFn<'_>,
    ) -> Option<Self> {
        let has_same_keys = entries == self.entries;
        if has_same_keys && (renewal == Renewal::Never || self.trust.is_none()) {
            return None;
        }
        let supply = open_supply();
        let is_due = self.retry_at.map_or(renewal == Renewal::Always, |at| Instant::now() >= at);
        if has_same_keys && !is_due && self.trust.as_ref() == Some(&supply.trust) {
            return None;
        }

        let mut set = Self { entries: entries.to_vec(), ..Self::default() };
        // A try that is repeated is not announced again.
        let progress: ProgressFn<'_> = if has_same_keys { &|_| {} } else { progress };
        for entry in entries {
            let stored = match entry {
                Ok(stored) => stored,
                Err(refusal) => {
                    set.unusable.push(refusal.clone().into());
                    continue;
                }
            };
            let obtained = supply.obtain_stored(stored, progress).await;
            if stored.artifact.is_some() {
                set.trust = Some(supply.trust.clone());
                if obtained.is_err() {
                    set.retry_at = Some(Instant::now() + RETRY_DELAY);
                    set.usable.extend(self.read_predecessor(stored, &supply));
                }
            }
            set.add(stored, obtained);
        }
        // A key that cannot be read may name any policy.
        if (set.trust.is_some() || self.trust.is_some()) && entries.iter().all(Result::is_ok) {
            let policies = entries.iter().flatten().chain(set.usable.iter().map(|(stored, _)| stored));
            let artifacts = Vec::from_iter(policies.filter_map(|policy| policy.artifact.clone()));
            let cluster = cluster.map(str::to_owned);
            blocking(move || supply.keep_only(cluster.as_deref(), &artifacts)).await;
        }
        Some(set)
    }

    fn add(&mut self, stored: &StoredPolicy, read: Result<ClusterPolicy, Unusable>) {
        match read {
            Ok(policy) => self.usable.push((stored.clone(), policy)),
            Err(unusable) => self.unusable.push(unusable),
        }
    }

    /// Returns the version that has applied so far. It stays beside the refusal, because a replacement that has removed its voter
    /// refuses nothing any more, and must not go on without a policy.
    fn read_predecessor(&self, successor: &StoredPolicy, supply: &PolicySupply) -> Option<(StoredPolicy, ClusterPolicy)> {
        let (earlier, _) = self.usable.iter().find(|(earlier, _)| earlier.id.name == successor.id.name)?;
        let (policy, _) = supply.read_stored(earlier).ok()?;
        Some((earlier.clone(), policy))
    }
}
