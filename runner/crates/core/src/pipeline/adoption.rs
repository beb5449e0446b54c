//! Decides whether a join may take over an existing member and the data on this node, or must stop.
//!
//! kubeadm adopts any member with the same peer URL. If it runs again after the data directory was wiped, it starts a
//! known member, even a voter, without its log. That breaks what raft relies on: etcd panics with
//! `tocommit(N) is out of range`, or worse.

use crate::cluster::remedy::Remedy;
use crate::cluster::{Member, MemberId, MemberList};
use crate::code::Code;
use crate::message::{Message, Only};
use crate::ports::{DataDir, Identity};
use crate::text::quote_for_shell;
use crate::{etcdctl, message, runner};

/// The code for a listed member's data on a node with another address.
pub(super) const AT_OTHER_URL: Code = Code::MemberAtOtherUrl;

/// What a join may do, according to the member list and the data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Adoption {
    /// This node has no member and no data: add a member and start it with an empty directory.
    Fresh,
    /// A learner was added for these peer URLs and has never started: start it.
    Adopt(MemberId),
    /// The learner has already started from this directory: continue with it.
    Resume(MemberId),
    /// The member is a voter and has its data: nothing is to be added, only started and verified.
    Voter(MemberId),
    /// The join must not go on.
    Blocked(Blocker),
}

impl Adoption {
    /// Returns this node's member, or `None` if it has none or the join must not go on.
    pub fn member(&self) -> Option<MemberId> {
        match self {
            Self::Adopt(id) | Self::Resume(id) | Self::Voter(id) => Some(*id),
            Self::Fresh | Self::Blocked(_) => None,
        }
    }
}

/// Why a join must not go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    /// A stable identifier for findings.
    pub code: Code,
    /// The reason, in one sentence.
    pub message: String,
    /// What to do about it.
    pub remedy: Message,
}

/// Decides what a join may do on this node.
///
/// `dir` is `None` or `Unknown` if the launcher cannot see the directory. The directory then counts as empty if the
/// member has never started, and as the member's own if it has.
pub fn decide(list: &MemberList, peer_urls: &[String], dir: Option<&DataDir>, path: &str) -> Adoption {
    let member = match list.by_peer_urls(peer_urls) {
        Some(member) => member,
        None => match list.using_peer_url(peer_urls) {
            Some(other) => return Adoption::Blocked(peer_url_taken(other)),
            None => return without_member(list, peer_urls, dir, path),
        },
    };
    let holds = match dir {
        Some(DataDir::Incomplete { what, owner }) => return Adoption::Blocked(incomplete(path, what, owner.as_ref())),
        None | Some(DataDir::Unknown) if member.started() => Holds::Its,
        None | Some(DataDir::Absent | DataDir::Empty | DataDir::Unknown) => Holds::Nothing,
        Some(DataDir::Member { cluster_id, member_id }) if *cluster_id == list.cluster_id && *member_id == member.id => {
            Holds::Its
        }
        Some(DataDir::Member { .. } | DataDir::Foreign { .. }) => Holds::Other,
    };
    match (member.learner, member.started(), holds) {
        (true, false, Holds::Nothing) => Adoption::Adopt(member.id),
        // A learner without a name may have its data here, too: it was started, but has not published itself yet.
        (true, _, Holds::Its) => Adoption::Resume(member.id),
        (true, true, Holds::Nothing) => Adoption::Blocked(without_its_log(member, path, "learner")),
        (true, _, Holds::Other) => Adoption::Blocked(other_data(list, peer_urls, path, dir)),
        (false, _, Holds::Its) => Adoption::Voter(member.id),
        (false, false, Holds::Nothing) => Adoption::Blocked(unstarted_voter(member)),
        (false, _, Holds::Nothing | Holds::Other) => Adoption::Blocked(without_its_log(member, path, "voter")),
    }
}

enum Holds {
    Nothing,
    Its,
    Other,
}

fn without_member(list: &MemberList, peer_urls: &[String], dir: Option<&DataDir>, path: &str) -> Adoption {
    match dir {
        None | Some(DataDir::Absent | DataDir::Empty | DataDir::Unknown) => Adoption::Fresh,
        // A removed member's data is of no use, whatever part of it is here.
        Some(DataDir::Incomplete { what, owner }) => match owner {
            Some(owner) if owner.cluster_id == list.cluster_id && list.get(owner.member_id).is_none() => {
                Adoption::Blocked(of_removed_member(path, owner.member_id))
            }
            _ => Adoption::Blocked(incomplete(path, what, owner.as_ref())),
        },
        Some(dir) if listed(list, dir).is_some() => Adoption::Blocked(other_data(list, peer_urls, path, Some(dir))),
        Some(DataDir::Member { cluster_id, member_id }) if *cluster_id == list.cluster_id => {
            Adoption::Blocked(of_removed_member(path, *member_id))
        }
        Some(dir) => Adoption::Blocked(other_data(list, peer_urls, path, Some(dir))),
    }
}

fn of_removed_member(path: &str, id: MemberId) -> Blocker {
    Blocker {
        code: Code::DataOfRemovedMember,
        message: format!("{path} holds the data of member {id}, which is no longer in the cluster"),
        remedy: message!(
            "run {}, or take away the unit or manifest that starts its etcd and then, {} and run the join again: a removed member's data can never be used again",
            runner!(Leave),
            Remedy::move_aside(path, Only::NotInUse)
        ),
    }
}

/// Returns the member of this cluster whose data is in the directory, if it is in the member list.
fn listed<'a>(list: &'a MemberList, dir: &DataDir) -> Option<&'a Member> {
    match dir {
        DataDir::Member { cluster_id, member_id } if *cluster_id == list.cluster_id => list.get(*member_id),
        _ => None,
    }
}

/// Returns the blocker for the data of the member that is to be replaced.
pub fn has_its_data(old: &Member, path: &str) -> Blocker {
    Blocker {
        code: Code::DataOfReplacedMember,
        message: format!("{path} holds the data of {} ({}), which is to be replaced", old.label(), old.id),
        remedy: message!(
            "if a disk of this node is not mounted, mount it; if this data is whole, start that member again instead: \
             {}, or the way it was started before; if the data is damaged or the disk is new, {} \
             removes the member and the unit or manifest that restarts it, and then {} adds this node",
            runner!(Start),
            runner!(Leave),
            runner!(Join)
        ),
    }
}

fn peer_url_taken(other: &Member) -> Blocker {
    Blocker {
        code: Code::PeerUrlTaken,
        message: format!(
            "member {} ({}) already uses one of this node's peer URLs: {}",
            other.label(),
            other.id,
            other.peer_urls.join(", ")
        ),
        remedy: message!(
            "give this node's own address; if this node succeeds that member, run {} instead",
            runner!(Replace, other.id)
        ),
    }
}

fn without_its_log(member: &Member, path: &str, role: &str) -> Blocker {
    Blocker {
        code: Code::MemberWithoutItsData,
        message: format!(
            "{} ({}) is a {role} with these peer URLs, but {path} does not hold its data",
            member.label(),
            member.id
        ),
        remedy: message!(
            "if the member runs from another directory, pass that as --data-dir; {}, wait for 5 s and run the join again; a member must \
             never start again without its log",
            Remedy::remove(member.id, Only::GoneForGood)
        ),
    }
}

/// Returns the blocker for [`DataDir::Incomplete`]. It may be a part of a healthy member, whose other part runner cannot see.
/// So only what `kubeadm reset` leaves is to be moved: a log alone.
pub fn incomplete(path: &str, what: &str, owner: Option<&Identity>) -> Blocker {
    let otherwise = match owner {
        Some(_) => Message::from(Remedy::move_aside(path, Only::WasReset)),
        None => "give the `--wal-dir` that this data was written with, or another --data-dir for another member; if the log is lost \
                 permanently, the member must leave the cluster before this data is moved away"
            .into(),
    };
    Blocker {
        code: Code::DataIncomplete,
        message: format!("{path} holds {what}"),
        remedy: message!("if a disk of this node is not mounted, mount it; {}", otherwise),
    }
}

fn unstarted_voter(member: &Member) -> Blocker {
    Blocker {
        code: Code::VoterNotStarted,
        message: format!("{} was added for these peer URLs as a voter and has not started", member.id),
        remedy: message!(
            "it counts towards the quorum although it is not running; {}, and run the join again",
            Remedy::remove(member.id, Only::NotStarted)
        ),
    }
}

/// Returns the blocker for a listed member's data on a node with these other peer URLs.
pub(super) fn at_other_url(member: &Member, peer_urls: &[String], path: &str) -> Blocker {
    let role = if member.learner { "learner" } else { "voter" };
    // An update makes a learner unpromotable in some versions (etcd#21694).
    let update = match member.learner {
        true => Message::default(),
        false => message!(
            "; if the node's address has changed, stop its etcd, run {} and then {}",
            etcdctl!(MemberUpdate, member.id, format!("--peer-urls={}", quote_for_shell(&peer_urls.join(",")))),
            runner!(Join)
        ),
    };
    Blocker {
        code: AT_OTHER_URL,
        message: format!(
            "{path} holds the data of {} ({}), a {role} of this cluster at {}",
            member.label(),
            member.id,
            member.peer_urls.join(", ")
        ),
        remedy: message!(
            "keep this data, that member needs it: if this is the member's node, give its URL as --peer-url{}; to give up that member \
             and join anew, run {} first",
            update,
            runner!(Leave)
        ),
    }
}

fn other_data(list: &MemberList, peer_urls: &[String], path: &str, dir: Option<&DataDir>) -> Blocker {
    if let Some(member) = dir.and_then(|dir| listed(list, dir)) {
        return at_other_url(member, peer_urls, path);
    }
    let what = match dir {
        Some(DataDir::Member { cluster_id, member_id }) => {
            format!("the data of member {member_id} of cluster {cluster_id:x}")
        }
        Some(DataDir::Foreign { what }) => what.clone(),
        _ => "something else".to_owned(),
    };
    let mut remedy = message!("pass another --data-dir; or, {}", Remedy::move_aside(path, Only::NotInUse));
    // After a recovery, an old member may have writes that the cluster lacks.
    if matches!(dir, Some(DataDir::Member { .. })) {
        let status = runner!(Status).elsewhere();
        remedy = message!("if that was this node's member, run {} here and follow its steps; otherwise {}", status, remedy);
    }
    Blocker { code: Code::DataDirNotOurs, message: format!("{path} holds {what}, not this member's data"), remedy }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::testing::Plain as _;

    const ID: MemberId = MemberId(0xa);

    fn urls() -> Vec<String> {
        vec!["https://10.0.0.9:2380".to_owned()]
    }

    fn list(member: Option<(&str, bool)>) -> MemberList {
        let members = member.map(|(name, learner)| Member {
            id: ID,
            name: name.to_owned(),
            peer_urls: urls(),
            client_urls: Vec::new(),
            learner,
        });
        MemberList { cluster_id: 7, members: members.into_iter().collect() }
    }

    fn code(member: Option<(&str, bool)>, dir: &DataDir) -> String {
        match decide(&list(member), &urls(), Some(dir), "/d") {
            Adoption::Blocked(blocker) => blocker.code.to_string(),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn the_truth_table() {
        let its = DataDir::Member { cluster_id: 7, member_id: ID };
        let removed = DataDir::Member { cluster_id: 7, member_id: MemberId(0xb) };
        let foreign = DataDir::Member { cluster_id: 8, member_id: ID };
        let rows = [
            (None, DataDir::Absent, "Fresh"),
            (None, DataDir::Empty, "Fresh"),
            (None, removed.clone(), Code::DataOfRemovedMember.name()),
            (None, foreign.clone(), Code::DataDirNotOurs.name()),
            (Some(("", true)), DataDir::Empty, "Adopt(a)"),
            (Some(("", true)), its.clone(), "Resume(a)"),
            (Some(("", true)), foreign.clone(), Code::DataDirNotOurs.name()),
            (Some(("n", true)), its.clone(), "Resume(a)"),
            (Some(("n", true)), DataDir::Absent, Code::MemberWithoutItsData.name()),
            (Some(("n", true)), removed.clone(), Code::DataDirNotOurs.name()),
            (Some(("n", false)), its, "Voter(a)"),
            (Some(("n", false)), DataDir::Empty, Code::MemberWithoutItsData.name()),
            (Some(("n", false)), removed, Code::MemberWithoutItsData.name()),
            (Some(("", false)), DataDir::Empty, Code::VoterNotStarted.name()),
        ];
        for (member, dir, expected) in rows {
            assert_eq!(code(member, &dir), expected, "{member:?} with {dir:?}");
        }
    }

    #[test]
    fn the_data_of_a_listed_member_is_never_to_be_moved() {
        // The node's address has changed, but its member is still listed with the old one.
        let its = DataDir::Member { cluster_id: 7, member_id: ID };
        let new = vec!["https://10.0.0.99:2380".to_owned()];
        for learner in [true, false] {
            let list = list(Some(("n", learner)));
            let Adoption::Blocked(blocker) = decide(&list, &new, Some(&its), "/d") else { panic!("must stop") };
            assert_eq!(blocker.code, Code::MemberAtOtherUrl);
            assert!(!blocker.remedy.plain().contains("aside"), "{}", blocker.remedy.plain());
        }
    }

    #[test]
    fn a_url_of_somebody_else_stops() {
        let mut list = list(Some(("other", false)));
        list.members[0].peer_urls.push("https://10.0.0.1:2380".to_owned());
        let Adoption::Blocked(blocker) = decide(&list, &urls(), Some(&DataDir::Absent), "/d") else { panic!("must stop") };
        assert_eq!(blocker.code, Code::PeerUrlTaken);
    }
}
