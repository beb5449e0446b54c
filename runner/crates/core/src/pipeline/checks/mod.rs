//! The built-in checks: whether the cluster is healthy enough for a join. Pure functions of what was observed.

use super::adoption::{AT_OTHER_URL, Adoption};
use super::plan::RunPlan;
use super::plan::workflow::Workflow;
use super::versions;
use crate::cluster::health::{alarms, half_empty_database, views_agree};
use crate::cluster::oracle::{Forecast, MemberChange, Prediction, Situation};
use crate::cluster::remedy::{NewNode, Remedy, list_steps_for_down_member};
use crate::cluster::{MemberId, MemberView, Reason, Version, View, leads_here, quorum};
use crate::code::Code;
use crate::diagnosis::is_local;
use crate::message::{Message, Only};
use crate::terms::{Severity, StaleLearner};
use crate::{Finding, human, message, runner};

pub(super) mod replacement;

/// What is known about the joining member.
#[derive(Clone, Copy, Debug, Default)]
pub struct Joiner<'a> {
    /// Its id, if it is already in the member list.
    pub ours: Option<MemberId>,
    /// The etcd version that it will run, if that is known.
    pub version: Option<&'a str>,
    /// The database size in bytes at which it will raise NOSPACE, if that is known.
    pub quota: Option<u64>,
    /// The free space in bytes for data that it does not have yet, if that is known.
    pub room: Option<u64>,
    /// Whether it does not join now, but may later.
    pub only_checked: bool,
}

/// The space in bytes that etcd reserves for each file of its write-ahead log (`SegmentSizeBytes`,
/// server/storage/wal/wal.go). It creates the next one while it still writes the current one.
const LOG_FILE: u64 = 64_000_000;

/// Returns the space in bytes that a member with a database of this size needs at least, to start at all.
pub(crate) fn least_room(database: u64) -> u64 {
    database.saturating_add(LOG_FILE)
}

/// Returns the space in bytes with which such a member can also receive the leader's database beside its own, or grow
/// to twice the size.
pub(crate) fn ample_room(database: u64) -> u64 {
    database.saturating_mul(2).saturating_add(2 * LOG_FILE)
}

/// Checks an observation of the cluster for the join of this node's member.
pub fn built_in(view: &View, plan: &RunPlan, workflow: &Workflow, adoption: &Adoption, joiner: Joiner<'_>) -> Vec<Finding> {
    let Joiner { ours, version, quota, room, only_checked } = joiner;
    let mut findings = Vec::new();
    quorum_now(view, &mut findings);
    quorum_if_the_newcomer_dies(view, ours, &mut findings);
    add_refused(view, plan, ours, &mut findings);
    quota_below_database(view, quota, &mut findings);
    disk_below_database(view, room, &mut findings);
    if only_checked {
        half_empty_database(view, &mut findings);
    }
    alarms(view, workflow.leaving_member(), &mut findings);
    if !workflow.is_promotion() {
        learners(view, plan, ours, &mut findings);
    }
    views_agree(view, ours, &mut findings);
    names(view, plan, ours, &mut findings);
    peers_use_tls(view, plan, ours, &mut findings);
    version_findings(view, ours, version, &mut findings);
    if let Adoption::Blocked(blocker) = adoption {
        // The member whose data this is would also be reported as lost, and its name as taken.
        if blocker.code == AT_OTHER_URL {
            findings.clear();
        }
        findings.push(Finding::error(blocker.code, &blocker.message).with_remedy(&blocker.remedy));
    }
    findings
}

/// Checks an observation of the cluster for the join of a worker node. A worker brings no member, so what counts is
/// that the whole cluster is healthy. A worker can wait, so a single unhealthy voter refuses it.
pub(crate) fn for_worker(view: &View) -> Vec<Finding> {
    let mut findings = Vec::new();
    quorum_now(view, &mut findings);
    for silent in findings.iter_mut().filter(|f| f.code == Code::VoterSilent) {
        silent.severity = Severity::Error;
        silent.remedy = Some(message!("{}; then the worker can join", advise_on_silent(view, NewNode::Other(Some(view)))));
    }
    alarms(view, None, &mut findings);
    for learner in view.list().learners() {
        let text = format!(
            "{} ({}) is a learner: a control-plane node is joining, or its join was left unfinished",
            learner.label(),
            learner.id
        );
        let mut found = Finding::warning(Code::LearnerPresent, text);
        found.member = Some(learner.id.to_string());
        findings.push(found.with_remedy(message!(
            "wait until it has joined; {} on its node shows an unfinished run",
            runner!(Status).elsewhere()
        )));
    }
    views_agree(view, None, &mut findings);
    findings
}

/// Returns the voters that are not healthy, each with the reason, for messages.
fn silent_voters(view: &View) -> String {
    // On a cluster of one machine, such a URL is right.
    let elsewhere = view.voters().any(|m| m.member.peer_urls.iter().any(|url| !leads_here(url)));
    let why = |m: &MemberView| match &m.status {
        Err(error) if elsewhere && is_local(&error.endpoint) => {
            format!("{error}, which is this machine; the member advertises no other URL (--advertise-client-urls)")
        }
        _ => m.describe_fault(),
    };
    let silent = view.voters().filter(|m| !m.healthy()).map(|m| format!("{}: {}", m.member.label(), why(m)));
    silent.collect::<Vec<_>>().join("; ")
}

/// Returns what to do about each voter that is not healthy.
fn advise_on_silent(view: &View, new_node: NewNode<'_>) -> Message {
    let silent = view.voters().filter(|seen| !seen.healthy());
    Message::join(silent.flat_map(|seen| list_steps_for_down_member(Some(&seen.member), new_node)), "; ")
}

fn quorum_now(view: &View, findings: &mut Vec<Finding>) {
    let (healthy, voters) = (view.healthy_voters(), view.voters().count());
    if healthy < view.quorum() {
        let text = format!(
            "only {healthy} of {voters} voters are healthy, {} are needed; not healthy: {}",
            view.quorum(),
            silent_voters(view)
        );
        // The member list was read with a quorum, so voters that do not answer may well work.
        let remedy = match view.voters().any(|m| m.status.is_err()) {
            true => {
                message!(
                    "if they run, and only this machine cannot reach them, add a URL that leads to each to --endpoints; otherwise bring \
                     voters back first; {} tells which it is",
                    runner!(Status)
                )
            }
            false => "bring voters back first: a cluster without quorum accepts no change".into(),
        };
        findings.push(Finding::error(Code::NoQuorum, text).with_remedy(remedy));
    } else if healthy < voters {
        let text = format!("{healthy} of {voters} voters are healthy; not healthy: {}", silent_voters(view));
        findings.push(Finding::warning(Code::VoterSilent, text));
    }
}

/// Checks that the cluster keeps its quorum if the new voter fails. After the promotion there is one more voter, and it
/// is the most likely one to fail.
fn quorum_if_the_newcomer_dies(view: &View, ours: Option<MemberId>, findings: &mut Vec<Finding>) {
    let others: Vec<_> = view.voters().filter(|m| Some(m.member.id) != ours).collect();
    let healthy = others.iter().filter(|m| m.healthy()).count();
    let (voters, needed) = (others.len(), quorum(others.len() + 1));
    if voters == 1 {
        let text = "with two voters the loss of either stops the cluster, until a third has joined".to_owned();
        findings.push(Finding::info(Code::TwoVoters, text));
    } else if healthy < needed && healthy >= view.quorum() {
        let text = format!(
            "if the new voter fails, {healthy} of {} voters remain healthy and {needed} are needed; silent now: {}",
            voters + 1,
            silent_voters(view)
        );
        findings.push(Finding::error(Code::QuorumAtRisk, text).with_remedy(advise_on_silent(view, NewNode::This)));
    }
}

/// Checks whether etcd would refuse to add a member, by the rule of the leader's version. If a voter is down, etcd
/// refuses until that voter is back or removed, and a join would only wait for that. A voter that does not answer
/// runner may still be connected to the other members, and only that counts for etcd, so the message names the voter.
fn add_refused(view: &View, plan: &RunPlan, ours: Option<MemberId>, findings: &mut Vec<Finding>) {
    if ours.is_some() || findings.iter().any(|f| f.severity == Severity::Error) {
        return;
    }
    let forecast = Forecast::of(&Situation::of(view), &MemberChange::AddLearner(plan.peer_urls.clone()));
    if let (Prediction::Refused(Reason::UnhealthyCluster), Some(fix)) = (forecast.answer, forecast.fix) {
        let text = format!("etcd will refuse to add a member: {}", forecast.why);
        let is_down = view.healthy_voters() < view.voters().count();
        let remedy = if is_down { advise_on_silent(view, NewNode::This) } else { fix };
        findings.push(Finding::error(Code::VoterBlocksAdd, text).with_remedy(remedy));
    }
}

/// Checks that the new member's quota is larger than the database. With a smaller quota it joins and votes without an
/// error, but raises NOSPACE at the next write, and then no member of the cluster accepts writes any more.
fn quota_below_database(view: &View, quota: Option<u64>, findings: &mut Vec<Finding>) {
    let size = view.get_leader_status().map(|status| status.db_size);
    let (Some(quota), Some(size)) = (quota, size) else { return };
    let severity = match size {
        _ if size >= quota => Severity::Error,
        // A busy cluster fills the rest within days, while the other members may have room for years.
        _ if size >= quota / 10 * 9 => Severity::Warning,
        _ => return,
    };
    let text = format!(
        "the new member's quota is {quota} bytes (--quota-backend-bytes) and the database has {size}: with a smaller quota than the other \
         members it raises NOSPACE, and the whole cluster refuses writes"
    );
    let remedy = "give it the other members' quota: --etcd-arg --quota-backend-bytes=BYTES; or compact and defragment the database first";
    findings.push(Finding::new(severity, Code::QuotaBelowDatabase, text).with_remedy(remedy));
}

/// Checks that the database fits on the new member's disk. Otherwise the leader sends all of it again and again, to a member
/// that can never store it.
fn disk_below_database(view: &View, room: Option<u64>, findings: &mut Vec<Finding>) {
    let size = view.get_leader_status().map(|status| status.db_size);
    let (Some(room), Some(size)) = (room, size) else { return };
    let (severity, needed, rest) = match size {
        _ if room < least_room(size) => (Severity::Error, least_room(size), "for the database and for etcd's log"),
        _ if room < ample_room(size) => (Severity::Warning, ample_room(size), "so that the database can grow"),
        _ => return,
    };
    let text = format!(
        "the disk for the member's data has {} free, and the database has {}: it needs {}, {rest}",
        human::bytes(room),
        human::bytes(size),
        human::bytes(needed)
    );
    findings.push(
        Finding::new(severity, Code::DiskBelowDatabase, text)
            .with_remedy("free some space on that disk, or use another one: --data-dir"),
    );
}

fn learners(view: &View, plan: &RunPlan, ours: Option<MemberId>, findings: &mut Vec<Finding>) {
    for learner in view.list().learners().filter(|m| Some(m.id) != ours && !m.has_peer_urls(&plan.peer_urls)) {
        let text = format!(
            "{} ({}, {}) is already a learner, and etcd allows only one by default",
            learner.label(),
            learner.id,
            learner.peer_urls.join(", ")
        );
        let severity = match plan.limits.stale_learner {
            StaleLearner::Wait => Severity::Warning,
            StaleLearner::Fail => Severity::Error,
        };
        let mut found = Finding::new(severity, Code::LearnerPresent, text);
        found.member = Some(learner.id.to_string());
        found.remedy = Some(match view.get(learner.id).is_some_and(|seen| seen.healthy()) {
            true => message!("wait if it is joining; if it is a standby, run {} on its node", runner!(Leave).elsewhere()),
            false => Remedy::remove(learner.id, Only::NobodyJoins).into(),
        });
        findings.push(found);
    }
}

/// Checks that no other member has this node's name: nobody could tell the two apart in messages, and a member that is
/// later added without runner would not start, because etcd merges members of one name.
fn names(view: &View, plan: &RunPlan, ours: Option<MemberId>, findings: &mut Vec<Finding>) {
    let taken = view
        .members
        .iter()
        .find(|m| m.member.name == plan.name && Some(m.member.id) != ours && !m.member.has_peer_urls(&plan.peer_urls));
    if let Some(m) = taken {
        let text = format!("the name {} is taken by member {} at {}", plan.name, m.member.id, m.member.peer_urls.join(", "));
        findings.push(Finding::error(Code::NameTaken, text).with_remedy("pass another --name"));
    }
}

/// Looks for voters whose peer URLs use TLS where the new member's use none, or the other way round. As a rule, neither side has
/// what it needs to connect to the other one. In a cluster that is changing from one to the other, some voters may have it.
fn peers_use_tls(view: &View, plan: &RunPlan, ours: Option<MemberId>, findings: &mut Vec<Finding>) {
    let secure = |urls: &[String]| urls.iter().any(|url| url.starts_with("https://"));
    let (list, own) = (view.list(), secure(&plan.peer_urls));
    let others = list.voters().filter(|voter| Some(voter.id) != ours);
    let (others, alike): (Vec<_>, Vec<_>) = others.partition(|voter| secure(&voter.peer_urls) != own);
    let Some(voter) = others.first() else { return };
    let (theirs, its, remedy) = match own {
        true => ("uses no TLS", "does", "use --insecure=peers if the members' peer URLs are http"),
        false => ("uses TLS", "does not", "omit --insecure=peers"),
    };
    let severity = if alike.is_empty() { Severity::Error } else { Severity::Warning };
    let text = format!("{}'s peer URL {theirs}, and the new member's {its}: they may not reach each other", voter.label());
    findings.push(Finding::new(severity, Code::PeerTlsDiffers, text).with_remedy(remedy));
}

fn version_findings(view: &View, ours: Option<MemberId>, version: Option<&str>, findings: &mut Vec<Finding>) {
    let members: Vec<(String, Version)> = view
        .members
        .iter()
        .filter(|m| Some(m.member.id) != ours)
        .filter_map(|m| Some((m.member.label(), Version::parse(&m.status.as_ref().ok()?.version)?)))
        .collect();
    findings.extend(versions::judge(&members, version.and_then(Version::parse)));
    findings.extend(versions::find_untested(view, version));
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::Member;

    use crate::cluster::{ClusterError, MemberStatus, Reason};
    use crate::message::testing::Plain as _;

    #[test]
    fn a_silent_voter_is_told_with_its_url_and_the_reason() {
        let view = |ip: &str, advertised: &str| {
            let member = Member {
                id: MemberId(1),
                name: "cp-1".to_owned(),
                peer_urls: vec![format!("https://{ip}:2380")],
                client_urls: vec![advertised.to_owned()],
                learner: false,
            };
            let status = Err(ClusterError::new(Reason::Unreachable, "connection refused", advertised));
            let members = vec![MemberView { member, endpoint: Some(advertised.to_owned()), status }];
            let observed_at = crate::clock::now();
            View { cluster_id: 7, members, leader: None, alarms: Vec::new(), observed_at, silent: Vec::new() }
        };
        let local = "https://127.0.0.1:2379";
        let theirs = silent_voters(&view("10.0.0.1", "https://10.0.0.1:2379"));
        assert_eq!(theirs, "cp-1: connection refused (at https://10.0.0.1:2379)");
        let here = silent_voters(&view("10.0.0.1", local));
        assert!(here.starts_with("cp-1: connection refused (at https://127.0.0.1:2379), which is this machine"), "{here}");
        assert!(!silent_voters(&view("127.0.0.1", local)).contains("this machine"));
    }

    /// A cluster of one, whose database has this size and uses this much of it.
    fn with_database(db_size: u64, db_size_in_use: u64) -> View {
        let id = MemberId(1);
        let status = MemberStatus {
            cluster_id: 7,
            member_id: id,
            version: "3.7.3".to_owned(),
            db_size,
            db_size_in_use,
            leader: Some(id),
            raft_index: 0,
            raft_applied_index: 0,
            raft_term: 0,
            learner: false,
            errors: Vec::new(),
            round_trip: Duration::ZERO,
        };
        let member = Member { id, name: "cp-1".to_owned(), peer_urls: vec![], client_urls: vec![], learner: false };
        let members = vec![MemberView { member, endpoint: None, status: Ok(status) }];
        let observed_at = crate::clock::now();
        View { cluster_id: 7, members, leader: Some(id), alarms: vec![], observed_at, silent: vec![] }
    }

    #[test]
    fn a_large_database_that_is_half_empty_is_told() {
        let told = |size, used, voters: usize, version: &str| {
            let mut view = with_database(size, used);
            let mut one = view.members.remove(0);
            one.status.as_mut().unwrap().version = version.to_owned();
            view.members = vec![one; voters];
            let mut findings = Vec::new();
            half_empty_database(&view, &mut findings);
            findings.pop().map(|finding| finding.message)
        };
        let text = "the database has 953.7 MiB and uses 286.1 MiB of them: the new member may have to load all of it";
        assert_eq!(told(1_000_000_000, 300_000_000, 3, "3.5.6").plain().as_deref(), Some(text));
        for (size, used) in [(1_000_000_000, 501_000_000), (199_000_000, 1_000_000), (1_000_000_000, 0)] {
            assert_eq!(told(size, used, 3, "3.5.6"), None, "{size} {used}");
        }
        // Nobody would answer meanwhile, or the database could be damaged.
        assert_eq!(told(1_000_000_000, 300_000_000, 1, "3.5.6"), None);
        assert_eq!(told(1_000_000_000, 300_000_000, 3, "3.5.5"), None);
    }

    #[test]
    fn a_disk_must_have_room_for_the_database() {
        let view = with_database(400_000_000, 0);
        let found = |room| {
            let mut findings = Vec::new();
            disk_below_database(&view, room, &mut findings);
            findings.pop().map(|finding| finding.severity)
        };
        assert_eq!(found(Some(463_999_999)), Some(Severity::Error));
        assert_eq!(found(Some(464_000_000)), Some(Severity::Warning));
        assert_eq!(found(Some(927_999_999)), Some(Severity::Warning));
        assert_eq!((found(Some(928_000_000)), found(None)), (None, None));
    }
}
