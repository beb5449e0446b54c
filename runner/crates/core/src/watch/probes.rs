//! Asks each member for a sign of life. Each is asked on its own, so that one that hangs delays the news of no other.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;

use crate::cluster::{AlarmKind, Cluster, Member, MemberId, MemberList, MemberStatus, quorum};
use crate::pipeline::absent::ask_status;

/// How long a voter must show no sign of life. A restart of etcd usually takes less.
const LOST_DELAY: Duration = Duration::from_secs(8);

/// How often the other voters are asked about one that is lost. That reads their metrics for seconds.
const LOST_WITNESS_INTERVAL: Duration = Duration::from_secs(30);

/// A cluster as the latest probes have found it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterHealth {
    /// The members of the latest member list.
    pub members: Vec<MemberHealth>,
    /// Whether any voter answers this machine. If none does, the rest says nothing about the cluster.
    pub is_reachable: bool,
    /// Whether most voters are alive, and one of them knows a leader.
    pub has_quorum: bool,
    /// The alarms that members report.
    pub alarms: Vec<AlarmKind>,
}

/// A member as its latest probe has found it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberHealth {
    /// Its entry in the member list.
    pub member: Member,
    /// Whether it knows a leader and applies new entries. One that does not answer this machine is healthy if another
    /// voter hears from it.
    pub is_healthy: bool,
    /// Whether it is a voter that has shown no sign of life for some seconds.
    pub is_lost: bool,
}

/// What a probe has found.
pub(super) enum Sign {
    /// The member answers. It is behind if it has not applied what was committed before the probe began.
    Answers { status: MemberStatus, is_behind: bool },
    /// It does not answer this machine, but a voter hears from it.
    Heard,
    /// There has been no sign since this time.
    Silent(Instant),
}

/// The latest probe of each member.
#[derive(Default)]
pub(super) struct Probes {
    members: BTreeMap<MemberId, Probed>,
}

#[derive(Default)]
struct Probed {
    /// `None` until the first probe has ended.
    sign: Option<Sign>,
    is_running: bool,
    witnesses_asked_at: Option<Instant>,
}

impl Probes {
    /// Returns a probe of this member, or `None` if its last one is still running. Its result is for [`Self::record`].
    pub(super) fn start(
        &mut self,
        cluster: &Arc<dyn Cluster>,
        list: &MemberList,
        member: &Member,
    ) -> Option<impl Future<Output = (MemberId, Sign)> + use<>> {
        let began = Instant::now();
        let is_lost = self.is_lost(member);
        let committed = self.list_statuses().map(|status| status.raft_index).max().unwrap_or(0);
        let others = list.voters().filter(|voter| voter.id != member.id && self.is_alive(voter.id));
        let mut witnesses: Vec<String> = others.flat_map(|voter| voter.client_urls.clone()).collect();

        let probed = self.members.entry(member.id).or_default();
        if std::mem::replace(&mut probed.is_running, true) {
            return None;
        }
        let were_just_asked = probed.witnesses_asked_at.is_some_and(|at| at.elapsed() < LOST_WITNESS_INTERVAL);
        if member.learner || (is_lost && were_just_asked) {
            witnesses.clear();
        } else {
            probed.witnesses_asked_at = Some(began);
        }

        let cluster = Arc::clone(cluster);
        let member = member.clone();
        Some(async move {
            let sign = match ask_status(&*cluster, &member).await {
                Some(status) => Sign::Answers { is_behind: status.raft_applied_index < committed, status },
                None if is_heard(&*cluster, &witnesses, member.id).await => Sign::Heard,
                None => Sign::Silent(began),
            };
            (member.id, sign)
        })
    }

    /// Takes the result of a probe.
    pub(super) fn record(&mut self, id: MemberId, sign: Sign) {
        let Some(probed) = self.members.get_mut(&id) else { return };
        probed.is_running = false;
        if !matches!((&probed.sign, &sign), (Some(Sign::Silent(_)), Sign::Silent(_))) {
            probed.sign = Some(sign);
        }
    }

    /// Forgets the members that have left.
    pub(super) fn retain(&mut self, list: &MemberList) {
        self.members.retain(|id, _| list.get(*id).is_some());
    }

    /// Whether the member has shown a sign of life at its latest probe, or has had none yet.
    pub(super) fn is_alive(&self, id: MemberId) -> bool {
        !matches!(self.find_sign(id), Some(Sign::Silent(_)))
    }

    pub(super) fn is_lost(&self, member: &Member) -> bool {
        member.voter() && matches!(self.find_sign(member.id), Some(Sign::Silent(since)) if since.elapsed() >= LOST_DELAY)
    }

    /// Returns the cluster's health, or `None` until every voter was probed. A learner counts from its first probe on.
    pub(super) fn summarize(&self, list: &MemberList) -> Option<ClusterHealth> {
        let voters: Vec<&Sign> = list.voters().map(|voter| self.find_sign(voter.id)).collect::<Option<_>>()?;
        let alive = voters.iter().filter(|sign| !matches!(sign, Sign::Silent(_))).count();
        let statuses = || voters.iter().filter_map(|sign| sign.status());
        let describe = |member: &Member| {
            let is_healthy = match self.find_sign(member.id)? {
                Sign::Answers { status, is_behind } => status.leader.is_some() && !is_behind,
                Sign::Heard => true,
                Sign::Silent(_) => false,
            };
            Some(MemberHealth { member: member.clone(), is_healthy, is_lost: self.is_lost(member) })
        };
        Some(ClusterHealth {
            members: list.members.iter().filter_map(describe).collect(),
            is_reachable: statuses().next().is_some(),
            has_quorum: alive >= quorum(voters.len()) && statuses().any(|status| status.leader.is_some()),
            alarms: statuses().flat_map(MemberStatus::alarms).map(|alarm| alarm.kind).collect(),
        })
    }

    fn find_sign(&self, id: MemberId) -> Option<&Sign> {
        self.members.get(&id)?.sign.as_ref()
    }

    fn list_statuses(&self) -> impl Iterator<Item = &MemberStatus> {
        self.members.values().filter_map(|probed| probed.sign.as_ref()?.status())
    }
}

impl Sign {
    fn status(&self) -> Option<&MemberStatus> {
        match self {
            Self::Answers { status, .. } => Some(status),
            Self::Heard | Self::Silent(_) => None,
        }
    }
}

/// Whether a member at one of these endpoints hears from this one. Returns at the first that does.
async fn is_heard(cluster: &dyn Cluster, witnesses: &[String], id: MemberId) -> bool {
    let mut answers: FuturesUnordered<_> = witnesses.iter().map(|witness| cluster.hears_from(witness, id)).collect();
    while let Some(answer) = answers.next().await {
        if answer == Ok(Some(true)) {
            return true;
        }
    }
    false
}
