//! Asks each member for a sign of life. Each is asked on its own, so that one that hangs delays the news of no other.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use runner_core::cluster::{AlarmKind, Cluster, Member, MemberId, MemberList, MemberStatus, quorum};
use runner_core::overload::attend;
use runner_core::pipeline::absent::ask_status;
use tokio::time::Instant;

/// How long a voter must show no sign of life. A restart of etcd usually takes less.
const LOST_DELAY: Duration = Duration::from_secs(8);

/// The time between two probes of a member while all members are well, and otherwise.
const QUIET_INTERVAL: Duration = Duration::from_secs(4);
const BUSY_INTERVAL: Duration = Duration::from_secs(2);

/// Longer than the deadlines of a login and of a call together. A call that fails later was held up on this side.
const MAX_CALL_TIME: Duration = Duration::from_secs(11);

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
    /// There is no sign. The member itself was asked between these two times.
    Silent(Range<Instant>),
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
    /// Since when all probes have been silent while the watcher could look.
    silent_since: Option<Instant>,
    is_running: bool,
    is_lost: bool,
    started_at: Option<Instant>,
    witnesses_asked_at: Option<Instant>,
}

impl Probes {
    /// Returns a probe of this member, or `None` if none is due in the round that was planned for `round`. Its result is for
    /// [`Self::record`], and has no sign if the watcher was too slow to tell.
    pub(super) fn start(
        &mut self,
        cluster: &Arc<dyn Cluster>,
        list: &MemberList,
        member: &Member,
        round: Instant,
    ) -> Option<impl Future<Output = (MemberId, Option<Sign>)> + use<>> {
        let is_well = |probed: &Probed| probed.sign.as_ref().is_some_and(Sign::is_healthy);
        let interval = if self.members.values().all(is_well) { QUIET_INTERVAL } else { BUSY_INTERVAL };
        // After a probe that began between two rounds, a quiet member takes the earlier round.
        let is_busy = |probed: &Probed| {
            probed.is_running
                || probed.started_at.is_some_and(|at| round + BUSY_INTERVAL <= at + interval || round < at + BUSY_INTERVAL)
        };
        if self.members.get(&member.id).is_some_and(is_busy) {
            return None;
        }
        let began = Instant::now();
        let is_lost = self.is_lost(member);
        let committed = self.list_statuses().map(|status| status.raft_index).max().unwrap_or(0);
        let others = list.voters().filter(|voter| voter.id != member.id && self.is_alive(voter.id));
        let mut witnesses: Vec<String> = others.flat_map(|voter| voter.client_urls.clone()).collect();

        let probed = self.members.entry(member.id).or_default();
        (probed.is_running, probed.started_at) = (true, Some(round));
        let were_just_asked = probed.witnesses_asked_at.is_some_and(|at| at.elapsed() < LOST_WITNESS_INTERVAL);
        // The witnesses take seconds, so the probe that decides about a loss asks only the member.
        let is_decisive = probed.silent_since.is_some_and(|since| since.elapsed() + BUSY_INTERVAL >= LOST_DELAY);
        if member.learner || ((is_lost || is_decisive) && were_just_asked) {
            witnesses.clear();
        } else {
            probed.witnesses_asked_at = Some(began);
        }

        let cluster = Arc::clone(cluster);
        let member = member.clone();
        Some(async move {
            let probe = async {
                let (status, ended) = (ask_status(&*cluster, &member).await, Instant::now());
                Some(match status {
                    Some(status) => Sign::Answers { is_behind: status.raft_applied_index < committed, status },
                    None if began.elapsed() > MAX_CALL_TIME => return None,
                    None if is_heard(&*cluster, &witnesses, member.id).await => Sign::Heard,
                    None => Sign::Silent(began..ended),
                })
            };
            let (sign, is_in_time) = attend(probe).await;
            (member.id, sign.filter(|sign| is_in_time || !matches!(sign, Sign::Silent(_))))
        })
    }

    /// Takes the result of a probe.
    pub(super) fn record(&mut self, id: MemberId, sign: Option<Sign>) {
        let Some(probed) = self.members.get_mut(&id) else { return };
        probed.is_running = false;
        let Some(sign) = sign else { return };
        match &sign {
            Sign::Silent(asked) => {
                probed.is_lost |= asked.end >= *probed.silent_since.get_or_insert(asked.start) + LOST_DELAY
            }
            _ => (probed.silent_since, probed.is_lost) = (None, false),
        }
        probed.sign = Some(sign);
    }

    /// Lets the time of each silent member begin anew, because the watcher was too slow to look.
    pub(super) fn doubt_silence(&mut self) {
        self.members.values_mut().for_each(|probed| probed.silent_since = None);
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
        member.voter() && self.members.get(&member.id).is_some_and(|probed| probed.is_lost)
    }

    /// Returns the cluster's health, or `None` until every voter was probed. A learner counts from its first probe on.
    pub(super) fn summarize(&self, list: &MemberList) -> Option<ClusterHealth> {
        let voters: Vec<&Sign> = list.voters().map(|voter| self.find_sign(voter.id)).collect::<Option<_>>()?;
        let alive = voters.iter().filter(|sign| !matches!(sign, Sign::Silent(_))).count();
        let statuses = || voters.iter().filter_map(|sign| sign.status());
        let describe = |member: &Member| {
            let is_healthy = self.find_sign(member.id)?.is_healthy();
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
    fn is_healthy(&self) -> bool {
        match self {
            Self::Answers { status, is_behind } => status.leader.is_some() && !is_behind,
            Self::Heard => true,
            Self::Silent(_) => false,
        }
    }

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
