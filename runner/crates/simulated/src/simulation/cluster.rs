//! The calls to the simulated cluster, and the status that a member reports.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::cluster::history::{ClusterHistory, HistoryWrite};
use runner_core::cluster::metrics::{Reading, Scrape, Series};
use runner_core::cluster::policy_keys::PolicyKeys;
use tokio::time::{Instant, sleep, sleep_until};

use super::answers::{self, TIMED_OUT_APPLY};
use super::calls::{Attempt, Caller};
use super::faults::{Fault, Op};
use super::members::{Entry, Progress, Proposal};
use super::state::State;
use super::{By, Shared};
use jiff::Timestamp;
use runner_core::cluster::oracle::MemberChange;
use runner_core::cluster::{AlarmKind, Cluster, Member, MemberId, MemberList, MemberMetrics, MemberStatus, Reason, Result};

/// The simulated cluster as the runner calls it.
#[derive(Debug)]
pub struct SimulatedCluster {
    pub(super) caller: Caller,
}

impl SimulatedCluster {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        Self { caller: Caller { shared } }
    }

    /// Reads a member's metrics. The metrics port opens with raft, long before the client port.
    fn read_metrics(&self, url: &str) -> Result<MemberMetrics> {
        self.caller.shared.with(|s| {
            let node = s.nodes.iter().find(|n| n.metrics_url == url && n.raft());
            node.map(|n| n.metrics()).ok_or_else(|| answers::refused(url))
        })
    }

    /// Reads what the metrics of the member at this endpoint say of its link to another one.
    fn read_link(&self, endpoint: &str, other: MemberId, is_up: fn(&State, usize, usize) -> bool) -> Result<Option<bool>> {
        self.caller.shared.with(|s| {
            if let Some((_, reason)) = s.refused.iter().find(|(op, _)| *op == Op::Metrics) {
                return Err(answers::of(*reason, endpoint));
            }
            // A member has no connection to itself, and no metric for it.
            let ends = s.node_at(endpoint).zip(s.node_of(other)).filter(|(asked, other)| asked != other);
            Ok(ends.map(|(asked, other)| is_up(s, asked, other)))
        })
    }

    /// Makes one call that changes the member list.
    async fn change(&self, op: Op, endpoint: &str, change: MemberChange) -> Result<MemberId> {
        let proposal = Proposal { change, by: By::Runner };
        let mut ticket = None;
        self.caller
            .call(op, endpoint, Some(proposal.clone()), |s, node| {
                if let Some(outcome) = ticket.and_then(|t| s.committed.remove(&t)) {
                    return Attempt::Done(outcome);
                }
                if ticket.is_some() {
                    return Attempt::Wait;
                }
                match s.arrive_audited(node, &proposal) {
                    Progress::Done(outcome) => Attempt::Done(outcome),
                    Progress::Logged(number) => {
                        ticket = Some(number);
                        Attempt::Wait
                    }
                    Progress::Blocked | Progress::Hidden => Attempt::Wait,
                }
            })
            .await
    }
}

#[async_trait]
impl Cluster for SimulatedCluster {
    async fn member_list(&self, endpoint: &str) -> Result<MemberList> {
        let answer = |s: &mut State, node: usize| match s.nodes[node].id_in_own_cluster() {
            Some(id) => Attempt::Done(Ok(MemberList {
                cluster_id: s.cluster_id,
                members: vec![Entry::voter(id, &s.nodes[node], 0.0).member],
            })),
            None => s.through(node, |s| s.list()),
        };
        self.caller.call(Op::MemberList, endpoint, None, answer).await
    }

    async fn read_policy_keys(&self, _endpoint: &str) -> Result<PolicyKeys> {
        Ok(self.caller.shared.policy_keys.lock().unwrap().clone())
    }

    async fn write_policy_keys(&self, _endpoint: &str, before: &PolicyKeys, after: &PolicyKeys) -> Result<bool> {
        let mut keys = self.caller.shared.policy_keys.lock().unwrap();
        Ok((*keys == *before).then(|| keys.clone_from(after)).is_some())
    }

    async fn read_history(&self, endpoint: &str, limit: usize) -> Result<ClusterHistory> {
        let keys = &self.caller.shared.history_keys;
        self.caller.call(Op::ReadHistory, endpoint, None, |_, _| Attempt::Done(Ok(keys.lock().unwrap().read(limit)))).await
    }

    async fn write_history(&self, endpoint: &str, write: &HistoryWrite) -> Result<Option<i64>> {
        let serve = |s: &mut State, node| match s.alarm() {
            Some(text) => Attempt::Done(Err(text)),
            None => s.through(node, |_| self.caller.shared.history_keys.lock().unwrap().write(write)),
        };
        self.caller.call(Op::WriteHistory, endpoint, None, serve).await
    }

    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.caller.call(Op::MemberList, endpoint, None, |s, _| Attempt::Done(Ok(s.list()))).await
    }

    async fn status(&self, endpoint: &str) -> Result<MemberStatus> {
        let asked = Instant::now();
        let answer = |s: &mut State, node| Attempt::Done(Ok(s.status(node)));
        let mut status: MemberStatus = self.caller.call(Op::Status, endpoint, None, answer).await?;
        status.round_trip = asked.elapsed();
        Ok(status)
    }

    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.caller.call(Op::Propose, endpoint, None, |s, node| s.through(node, |s| s.index += 1.0)).await
    }

    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId> {
        self.change(Op::AddLearner, endpoint, MemberChange::AddLearner(peer_urls.to_vec())).await
    }

    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.change(Op::Promote, endpoint, MemberChange::Promote(id)).await.map(drop)
    }

    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.change(Op::Remove, endpoint, MemberChange::Remove(id)).await.map(drop)
    }

    async fn move_leader(&self, endpoint: &str, to: MemberId) -> Result<()> {
        let transfer = |s: &mut State, node: usize| {
            if s.nodes[node].id() != s.leader {
                return Attempt::Done(Err(answers::words(Reason::NotLeader)));
            }
            if let Some(successor) = s.node_of(to) {
                s.move_leader(Some(s.nodes[successor].name.clone()));
            }
            if s.leader == Some(to) { Attempt::Done(Ok(())) } else { Attempt::Wait }
        };
        self.caller.call(Op::MoveLeader, endpoint, None, transfer).await
    }

    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        let mut read_index = None;
        self.caller
            .call(Op::Read, endpoint, None, |s, node| {
                if read_index.is_none() && s.serves(node) {
                    read_index = Some(s.index.floor());
                }
                match read_index {
                    Some(index) if s.nodes[node].applied >= index => Attempt::Done(Ok(())),
                    Some(_) => Attempt::Soon(Duration::from_millis(50), TIMED_OUT_APPLY),
                    None => Attempt::Wait,
                }
            })
            .await
    }

    /// Every entry counts as a write.
    async fn read_revision(&self, endpoint: &str) -> Option<u64> {
        self.caller.shared.with(|s| {
            let node = s.node_at(endpoint).map(|node| &s.nodes[node]).filter(|node| node.client_open && !node.hidden)?;
            let is_empty = s.nodes_without_keys.contains(&node.name) || node.id_in_own_cluster().is_some();
            Some(if is_empty { 1 } else { node.applied as u64 })
        })
    }

    async fn read_linearizable_revision(&self, endpoint: &str) -> Result<Option<u64>> {
        self.read_revision(endpoint).await.map(Some).ok_or_else(|| answers::refused(endpoint))
    }

    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        let begun = self.caller.begin(Op::PeerMembers).await;
        sleep(begun.latency).await;
        let told = match begun.fault {
            Some(Fault::Fail(reason)) => Err(answers::of(reason, peer_url)),
            _ => self.caller.shared.with(|s| {
                let peer = s.nodes.iter().find(|n| n.peer_urls.iter().any(|url| url == peer_url) && n.raft() && !n.hidden);
                peer.map(|node| s.list_at_peer_port(&node.name)).ok_or_else(|| answers::refused(peer_url))
            }),
        };
        self.caller.end(&begun, Op::PeerMembers, peer_url, told.as_ref().err().map(|e| e.reason)).await;
        told
    }

    async fn connected(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.read_link(endpoint, other, State::is_connected)
    }

    /// The leader hears of every entry, so the index stands for the bytes.
    async fn received_bytes(&self, endpoint: &str, from: MemberId) -> Option<u64> {
        let is_heard = self.read_link(endpoint, from, State::linked).ok()??;
        Some(if is_heard { self.caller.shared.with(|s| s.index as u64) } else { 0 })
    }

    async fn hears_from(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.read_link(endpoint, other, State::linked)
    }

    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics> {
        let begun = self.caller.begin(Op::Metrics).await;
        sleep(begun.latency).await;
        let result = match begun.fault {
            Some(Fault::Fail(reason)) => Err(answers::of(reason, metrics_url)),
            Some(Fault::AnswerLost | Fault::ConnectionLost | Fault::AppliedLate(_)) => {
                sleep_until(begun.deadline).await;
                Err(answers::deadline(begun.allowed, metrics_url))
            }
            Some(Fault::Delay(delay) | Fault::DelayAnswer(delay)) => {
                sleep(delay.min(begun.allowed)).await;
                self.read_metrics(metrics_url)
            }
            None => self.read_metrics(metrics_url),
        };
        self.caller.end(&begun, Op::Metrics, metrics_url, result.as_ref().err().map(|e| e.reason)).await;
        result
    }

    /// Every series is a counter of the entries that the member has applied.
    async fn read_series(&self, endpoint: &str, series: &[Series]) -> Result<Scrape> {
        let answer = |s: &mut State, node: usize| {
            let reading = Reading { value: s.nodes[node].applied, is_cumulative: true, buckets: Vec::new() };
            let of_etcd = series.iter().filter(|series| !series.name.starts_with("process_"));
            let readings = of_etcd.map(|series| (series.clone(), reading.clone())).collect();
            Attempt::Done(Ok(Scrape { member: s.nodes[node].id(), readings }))
        };
        self.caller.call(Op::ReadSeries, endpoint, None, answer).await
    }

    /// A simulated connection needs no time and no certificate.
    async fn has_dialled(&self, _: &str, _: &Member, _: &Member) -> bool {
        true
    }

    async fn lacks_connection_from(&self, _: &Member, _: &Member, _: &MemberList) -> bool {
        false
    }

    async fn try_peer_port(&self, peer_url: &str) -> Result<Option<Timestamp>> {
        self.peer_members(peer_url).await.map(|_| None)
    }

    async fn is_forced(&self, _: &str) -> Option<bool> {
        Some(false)
    }

    async fn downgrade_target(&self, _: &str) -> Result<Option<String>> {
        Ok(None)
    }

    async fn certificate_end(&self, _url: &str) -> Option<Timestamp> {
        None
    }

    async fn listens(&self, peer_url: &str) -> bool {
        !self.peer_members(peer_url).await.is_err_and(|error| error.reason == Reason::Unreachable)
    }
}

impl State {
    fn list_at_peer_port(&self, node: &String) -> MemberList {
        let mut list = self.list();
        if self.nodes_with_removed_voter.contains(node) {
            let removed = Member { id: MemberId(0xdead), name: "removed".to_owned(), ..list.members[0].clone() };
            list.members.push(removed);
        }
        list
    }

    /// The status of a member, as the member itself sees it.
    fn status(&self, node: usize) -> MemberStatus {
        let target = &self.nodes[node];
        let leader = target.id_in_own_cluster().or(self.belief(node));
        let mut errors: Vec<String> = leader.is_none().then(|| answers::NO_LEADER.to_owned()).into_iter().collect();
        errors.extend(self.alarms.iter().map(|alarm| {
            let kind = if alarm.kind == AlarmKind::Corrupt { "CORRUPT" } else { "NOSPACE" };
            format!("memberID:{} alarm:{kind} ", alarm.member.0)
        }));
        // etcd answers a proposal right before it counts the entry as applied, so that a status may be one entry behind.
        let applied = if leader == target.id() { target.applied - 1.0 } else { target.counted() };
        let db_size = if self.sees_itself_learner(node) { target.size } else { self.db_size() } as u64;
        MemberStatus {
            cluster_id: self.cluster_id,
            member_id: target.id().or(target.founds_as).unwrap_or(MemberId(0)),
            version: target.version_text.clone(),
            db_size,
            db_size_in_use: db_size,
            leader,
            raft_index: target.matched as u64,
            raft_applied_index: applied as u64,
            raft_term: self.term,
            learner: self.sees_itself_learner(node),
            errors,
            round_trip: Duration::ZERO,
        }
    }
}
