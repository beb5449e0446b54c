//! Ranks the voters whose database a backup can read.

use crate::cluster::{MemberId, MemberStatus, MemberView, View};

/// How many entries a follower may be behind to be preferred to the leader: more than are written between two questions.
const FOLLOWS: u64 = 200;

/// A member whose database is copied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupSource {
    /// Its id.
    pub id: MemberId,
    /// Its name.
    pub name: String,
    /// The endpoint at which it answers.
    pub endpoint: String,
    /// The size of its database in bytes, as it last reported it.
    pub db_size: u64,
}

/// Returns the voter whose database is best saved, or `None` if none is healthy. One with an alarm is the last choice: its data
/// may be damaged, or it may be full.
pub fn backup_source(view: &View) -> Option<BackupSource> {
    // Of equal ones, this is the first.
    sources(view).into_iter().min_by_key(|(_, alarmed)| *alarmed).map(|(source, _)| source)
}

/// Returns the healthy voters, the best one to back up first, and whether each has an alarm. Followers come before the leader,
/// because every write waits for that, except those that are catching up.
fn sources(view: &View) -> Vec<(BackupSource, bool)> {
    // An alarm without a member is about a member that etcd cannot identify.
    let alarmed = |id: MemberId| view.alarms.iter().any(|alarm| alarm.member == id || alarm.member == MemberId(0));
    let healthy = view.voters().filter(|voter| voter.healthy());
    let mut voters: Vec<_> = healthy.filter_map(|voter| Some((voter, voter.status.as_ref().ok()?))).collect();
    let last = voters.iter().map(|(_, status)| status.raft_index).max().unwrap_or(0);
    voters.sort_by_key(|(voter, status)| {
        let behind = last.saturating_sub(status.raft_applied_index);
        (behind > FOLLOWS, view.leader == Some(voter.member.id), behind)
    });
    let source = |(voter, status): (&MemberView, &MemberStatus)| {
        let (id, name, endpoint) = (voter.member.id, voter.member.label(), voter.endpoint.clone()?);
        Some((BackupSource { id, name, endpoint, db_size: status.db_size }, alarmed(id)))
    };
    voters.into_iter().filter_map(source).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::{Alarm, AlarmKind, Member};

    fn member(id: u64) -> Member {
        let urls = vec![format!("http://{id}:1")];
        Member { id: MemberId(id), name: format!("n{id}"), peer_urls: urls.clone(), client_urls: urls, learner: false }
    }

    /// Returns a healthy voter. The size of its database in bytes is its id.
    fn voter(id: u64) -> MemberView {
        let status = MemberStatus {
            cluster_id: 1,
            member_id: MemberId(id),
            version: "3.6.16".to_owned(),
            db_size: id,
            db_size_in_use: 0,
            leader: Some(MemberId(1)),
            raft_index: 0,
            raft_applied_index: 0,
            raft_term: 0,
            learner: false,
            errors: Vec::new(),
            round_trip: Duration::ZERO,
        };
        MemberView { member: member(id), endpoint: Some(format!("http://{id}:1")), status: Ok(status) }
    }

    /// Returns an observation in which member 1 is the leader.
    fn view(members: Vec<MemberView>) -> View {
        let observed_at = crate::clock::now();
        View { cluster_id: 1, members, leader: Some(MemberId(1)), alarms: Vec::new(), observed_at, silent: Vec::new() }
    }

    #[test]
    fn followers_come_first_and_alarms_are_named() {
        let mut seen = view(vec![voter(1), voter(2), voter(3)]);
        let list = |seen: &View| Vec::from_iter(sources(seen).into_iter().map(|(source, alarmed)| (source.id.0, alarmed)));
        seen.alarms.push(Alarm { member: MemberId(2), kind: AlarmKind::Corrupt });
        assert_eq!(list(&seen), [(2, true), (3, false), (1, false)]);
        seen.alarms[0].member = MemberId(0);
        assert_eq!(list(&seen), [(2, true), (3, true), (1, true)]);
    }

    #[test]
    fn followers_that_catch_up_are_backed_up_last() {
        let with = |id, applied| {
            let mut voter = voter(id);
            if let Ok(status) = &mut voter.status {
                (status.raft_index, status.raft_applied_index) = (10_000, applied);
            }
            voter
        };
        let seen = view(vec![with(1, 10_000), with(2, 4_000), with(3, 9_990), with(4, 9_999)]);
        let names: Vec<_> = sources(&seen).into_iter().map(|(source, _)| source.name).collect();
        assert_eq!(names, ["n4", "n3", "n1", "n2"]);
    }
}
