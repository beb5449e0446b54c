//! The findings about the members themselves, which do not depend on a change.

use std::ops::RangeInclusive;

use super::{AlarmKind, Member, MemberId, MemberStatus, MemberView, Reason, Version, View, advice};
use crate::code::Code;
use crate::{Finding, etcdctl, human, message, runner};

/// The size in bytes from which on the free pages of a database are worth a word. Members load some 300 MB a second.
const LARGE: u64 = 200_000_000;

/// The versions whose database can become inconsistent if they stop during a defragmentation (etcd#14685).
const DEFRAGMENTS_BADLY: RangeInclusive<Version> =
    Version { major: 3, minor: 5, patch: 0 }..=Version { major: 3, minor: 5, patch: 5 };

/// How to defragment the members.
const DEFRAGMENT: &str = "one at a time and the leader last, and wait for `Finished` each time, as a member answers nobody meanwhile: \
                          etcdctl defrag --command-timeout=10m --endpoints=URL";

/// Checks an observation of the cluster while nobody joins: whether the members' own views agree, and which large
/// databases are half empty. Alarms and silent members are not among the findings.
pub(crate) fn of_members(view: &View) -> Vec<Finding> {
    let mut findings = Vec::new();
    views_agree(view, None, &mut findings);
    for (m, status) in view.voters().filter_map(|m| Some((m, m.status.as_ref().ok()?))) {
        if !half_empty(status) || !can_defragment(view) {
            continue;
        }
        let (size, used) = (human::bytes(status.db_size), human::bytes(status.db_size_in_use));
        let text = format!("{} uses {used} of the {size} that its database has", m.member.label());
        let remedy = format!("to free the rest, defragment the members while nobody joins, {DEFRAGMENT}");
        let mut found = Finding::info(Code::DatabaseHalfEmpty, text).with_remedy(remedy);
        found.member = Some(m.member.id.to_string());
        findings.push(found);
    }
    findings
}

/// Tells if a large database is at least half empty, as the new member may have to receive and load the free pages, too.
///
/// Only for a check: a member must not be defragmented while the leader sends its database. And only if the cluster serves
/// clients while one member does not.
pub(crate) fn half_empty_database(view: &View, findings: &mut Vec<Finding>) {
    let Some(status) = view.get_leader_status() else { return };
    if !half_empty(status) || !can_defragment(view) {
        return;
    }
    let text = format!(
        "the database has {} and uses {} of them: the new member may have to load all of it",
        human::bytes(status.db_size),
        human::bytes(status.db_size_in_use)
    );
    let remedy = format!("for a faster join, defragment the members before it, {DEFRAGMENT}");
    findings.push(Finding::info(Code::DatabaseHalfEmpty, text).with_remedy(remedy));
}

/// Whether at least half of a large database is free. A member that does not tell how much it uses says 0.
fn half_empty(status: &MemberStatus) -> bool {
    let (size, used) = (status.db_size, status.db_size_in_use);
    size >= LARGE && used > 0 && used <= size / 2
}

/// Whether the members can be defragmented one by one: the cluster serves clients meanwhile, and no version is known to
/// damage its database then.
fn can_defragment(view: &View) -> bool {
    let safe = |m: &MemberView| {
        let version = m.status.as_ref().ok().and_then(|status| Version::parse(&status.version));
        version.is_some_and(|version| !DEFRAGMENTS_BADLY.contains(&version))
    };
    view.voters().count() >= 3 && view.voters().all(safe)
}

/// `replaced` is a member that is still in the cluster, although the view may lack it.
pub(crate) fn alarms(view: &View, replaced: Option<&Member>, findings: &mut Vec<Finding>) {
    for alarm in &view.alarms {
        let replaced = replaced.filter(|member| member.id == alarm.member);
        let label = match view.get(alarm.member).map(|seen| &seen.member).or(replaced) {
            Some(member) => member.label(),
            None if alarm.member == MemberId(0) => "a member that etcd cannot identify".to_owned(),
            None => alarm.member.to_string(),
        };
        let (code, what, reason) = match alarm.kind {
            AlarmKind::Nospace => (Code::AlarmNospace, "has reached its database quota (NOSPACE)", Reason::NoSpace),
            AlarmKind::Corrupt => (Code::AlarmCorrupt, "is corrupt (CORRUPT)", Reason::Corrupt),
            AlarmKind::Unknown => {
                (Code::AlarmUnknown, "has an alarm that this version of runner does not know", Reason::Other)
            }
        };
        let mut found = Finding::error(code, format!("an alarm is raised: {label} {what}"));
        found.member = Some(alarm.member.to_string());
        found.remedy = match view.get(alarm.member) {
            None if alarm.member != MemberId(0) && replaced.is_none() => Some(message!(
                "that member has left, and an alarm outlives its member: run {} once no other alarm is raised",
                etcdctl!(AlarmDisarm)
            )),
            seen if alarm.member != MemberId(0) && alarm.kind == AlarmKind::Corrupt => {
                let is_needed =
                    seen.is_some_and(|seen| seen.member.voter() && seen.healthy()) && view.fault_tolerance() == 0;
                let first = if is_needed { "keep its etcd running, as the quorum needs it" } else { "stop its etcd" };
                Some(message!(
                    "make sure with etcdctl endpoint hashkv that {label} is the one that differs; then {first}, run {}, \
                     then {}, and join a node in its place",
                    runner!(Remove, alarm.member),
                    etcdctl!(AlarmDisarm)
                ))
            }
            None if replaced.is_some() => Some(message!(
                "{label} is the member that is replaced: stop its etcd, run {}, then {}, and join this node",
                runner!(Remove, alarm.member),
                etcdctl!(AlarmDisarm)
            )),
            _ => advice(reason),
        };
        findings.push(found);
    }
}

/// Checks that each member's own status agrees with the member list: etcd 3.5 has lost promotions (etcd#19557, #18347).
/// `ours` may have been promoted a moment ago and not know it yet.
pub(crate) fn views_agree(view: &View, ours: Option<MemberId>, findings: &mut Vec<Finding>) {
    for m in &view.members {
        let Ok(status) = &m.status else { continue };
        let who = m.member.label();
        if status.cluster_id != view.cluster_id {
            let text = format!(
                "{who} says it is in cluster {:x}, but the member list is that of cluster {:x}",
                status.cluster_id, view.cluster_id
            );
            findings.push(Finding::error(Code::ClusterDiffers, text));
        }
        if status.learner != m.member.learner {
            let (own, listed) = (role(status.learner), role(m.member.learner));
            let text = format!("{who} reports that it is a {own}, but the member list shows it as a {listed}");
            if ours == Some(m.member.id) {
                findings.push(Finding::warning(Code::RoleDiffers, text));
                continue;
            }
            let remedy = "a promotion was lost (etcd#19557): read that issue before you change anything; if the other voters have a quorum without \
                 this member, remove it and join it again with etcd 3.5.26 or later";
            findings.push(Finding::error(Code::RoleDiffers, text).with_remedy(remedy));
        }
        if m.member.voter() && status.leader.is_some() && status.leader != view.leader {
            let text =
                format!("{who} follows a different leader than the rest of the cluster; an election may be under way");
            findings.push(Finding::warning(Code::LeaderDiffers, text));
        }
    }
}

fn role(learner: bool) -> &'static str {
    if learner { "learner" } else { "voter" }
}
