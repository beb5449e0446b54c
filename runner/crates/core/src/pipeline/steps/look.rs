//! Observes the learner and its leader, from the start of the learner until its promotion.

use std::sync::Arc;

use crate::clock;
use crate::cluster::{Class, ClusterError, MemberId, MemberMetrics, MemberStatus, Reason, Result as ClusterResult};
use crate::pipeline::run::Run;
use crate::policy::Sample;
use crate::ports::Launcher;

/// The size of the database that etcd creates at its first start: bbolt's `AllocSize`, and a few pages.
const EMPTY_DATABASE_BYTES: u64 = (16 << 20) + (64 << 10);

/// One observation of the learner and its leader.
pub(super) struct Seen {
    pub(super) sample: Sample,
    pub(super) leader: MemberStatus,
    /// The learner's own status, or `None` if it did not answer.
    pub(super) candidate: Option<MemberStatus>,
    /// Whether nobody has answered in the learner's place, not even with an error.
    pub(super) silent: bool,
    pub(super) metrics: MemberMetrics,
    pub(super) data_size: u64,
}

impl Seen {
    /// Whether the learner hears the leader, is far behind, and neither gets a snapshot nor has got one.
    pub(super) fn waits_for_data(&self, max_lag: u64) -> bool {
        let has_snapshot = self.metrics.snapshot_in_flight == Some(true) || self.metrics.snapshots_received > Some(0);
        self.metrics.has_leader == Some(true) && self.sample.lag() > max_lag && !has_snapshot
    }

    /// Returns how much of the cluster's data the learner has. etcd counts a snapshot only at its end, so the files count, too.
    pub(super) fn count_arrived_bytes(&self) -> u64 {
        let has_data = self.sample.applied_index > 0;
        let on_disk = if has_data { self.data_size } else { self.data_size.saturating_sub(EMPTY_DATABASE_BYTES) };
        self.metrics.received_bytes.unwrap_or(0).max(on_disk)
    }
}

/// Asks the leader and the learner for their status at the same time.
pub(super) async fn look(run: &mut Run, id: MemberId) -> ClusterResult<Seen> {
    let endpoint = run.leader().await?;
    let cluster = Arc::clone(&run.services.cluster);
    let url = run.plan.client_urls.first().cloned().unwrap_or_default();
    let mut own = std::mem::take(&mut run.member.own_status);
    let read_data_size = async {
        match &run.launcher {
            Some(launcher) => launcher.data_size().await,
            None => 0,
        }
    };
    let (leader, candidate, data_size) = tokio::join!(cluster.status(&endpoint), own.ask(&cluster, &url), read_data_size);
    run.member.own_status = own;
    let leader = run.noted(leader)?;
    if leader.leader != Some(leader.member_id) {
        // There is an election or a new leader: make a new observation before the next sample.
        run.view = None;
    }
    let silent = match &candidate {
        Some(Ok(_)) => false,
        Some(Err(error)) => matches!(error.reason, Reason::Unreachable | Reason::DeadlineExceeded),
        None => true,
    };
    let candidate = candidate.and_then(Result::ok).filter(|c| c.member_id == id);
    let metrics = match (&candidate, run.launcher.as_deref().and_then(Launcher::metrics_url)) {
        (None, Some(url)) => cluster.metrics(&url).await.ok(),
        _ => None,
    };
    // If others start the learner, this may be the metrics listener of another member on this machine.
    let metrics = metrics.filter(|metrics| metrics.member.is_none_or(|its| its == id)).unwrap_or_default();
    let applied_index = candidate.as_ref().map(|c| c.raft_applied_index).or(metrics.applied_index).unwrap_or(0);
    let sample = Sample {
        at: clock::now(),
        leader_index: leader.raft_index,
        applied_index,
        leader: leader.leader,
        term: leader.raft_term,
        reachable: candidate.is_some(),
    };
    Ok(Seen { sample, leader, candidate, silent, metrics, data_size })
}

/// Looks at the leader and the learner like [`look`]. Fails only if a retry cannot help, and returns `None` after any
/// other error.
pub(super) async fn look_again(run: &mut Run, id: MemberId) -> Result<Option<Seen>, ClusterError> {
    match look(run, id).await {
        Ok(seen) => Ok(Some(seen)),
        Err(error) if error.class() == Class::Fatal => Err(error),
        Err(_) => Ok(None),
    }
}
