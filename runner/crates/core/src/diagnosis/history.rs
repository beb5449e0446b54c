//! Compares the data of members and clusters, also across a recovery.
//!
//! A restore begins the log anew, so indexes compare only within one cluster. Revisions go on, but a recovery adds a
//! bump to them. It therefore leaves its [`Origin`] in the new cluster.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::separation::list_steps_back;
use super::{Fact, OriginsError, RecoveryClient, Separation, list_names};
use crate::cluster::MemberId;
use crate::stored_key::LaterKey;

/// How far a member's data reaches, as far as that is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The last committed entry of the log.
    pub index: Option<u64>,
    /// The revision of the keys.
    pub revision: Option<u64>,
}

/// The data that a recovery began with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Origin {
    /// The recovery's id, which begins with its time.
    pub run: String,
    /// The members of the cluster that the data came from.
    pub members: Vec<MemberId>,
    /// The last entry of their log that the data has.
    pub index: u64,
    /// The data's revision before the bump.
    pub revision: u64,
    /// The revision with which the new cluster began.
    pub bumped_revision: u64,
    /// What the recovery has done about the old members.
    #[serde(flatten)]
    pub separation: Separation,
}

/// What this node's member has.
#[derive(Clone, Debug, Default)]
pub struct Holdings {
    /// The member's id, and those that it had before recoveries on this node.
    pub ids: Vec<MemberId>,
    /// How far its database reaches.
    pub position: Position,
    /// The index of the last write in its log, which its database may not show yet. Zero if the log was not read.
    pub last_write: u64,
    /// The origins of the recoveries on this node that the data has come through, the oldest first.
    pub origins: Vec<Origin>,
    /// Where its data comes from, or `None` if its whole database was not read.
    pub ancestry: Option<Ancestry>,
}

/// What a member's database says about its cluster's past.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Ancestry {
    /// The cluster's members.
    pub members: Vec<MemberId>,
    /// The members that the cluster has removed.
    pub removed: Vec<MemberId>,
    /// The recoveries on any node that the data has come through.
    pub origins: Vec<Origin>,
}

/// What a working cluster has of a former member's data.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// Whether the member has writes that the cluster lacks.
    pub has_more: Fact,
    /// Whether the cluster is known to be recovered from the member's.
    pub is_successor: bool,
    /// Whether the cluster records a recovery that the member's data has not come through.
    pub has_other_origin: Fact,
    /// A record of the cluster that only a later release can read.
    pub later_key: Option<LaterKey>,
    /// The steps from the cluster back to the member's data. Empty unless the cluster is known to be recovered from the member's.
    pub steps_back: Vec<String>,
    /// Both sides in words.
    pub description: String,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.revision, self.index) {
            (Some(revision), Some(index)) => write!(f, "revision {revision} (entry {index})"),
            (Some(revision), None) => write!(f, "revision {revision}"),
            (None, Some(index)) => write!(f, "entry {index}"),
            (None, None) => write!(f, "an unknown revision"),
        }
    }
}

impl Origin {
    /// Each recovery leaves one key here, named after its run.
    pub const KEY_PREFIX: &str = "/runner.dev/recoveries/";

    /// Returns the revision before the bump if a cluster at `revision` has had no write since, but that of its origin.
    pub fn undo_bump(&self, revision: u64) -> Option<u64> {
        (self.bumped_revision..=self.bumped_revision.saturating_add(1)).contains(&revision).then_some(self.revision)
    }
}

impl Ancestry {
    /// Describes a database with these members, removed members and origins.
    pub fn new(members: Vec<MemberId>, removed: Vec<MemberId>, origins: Vec<Origin>) -> Self {
        Self { members, removed, origins }
    }

    /// Returns how many of the members in this recovery's data were in the same log as this database.
    pub fn count_common_members(&self, origin: &Origin) -> usize {
        // A fence names the members of an earlier log.
        let fenced = || self.origins.iter().flat_map(|own| &own.separation.fence).flat_map(|fence| &fence.removed);
        let was_member = |id: &MemberId| self.removed.contains(id) && fenced().all(|other| other != id);
        origin.members.iter().filter(|id| self.members.contains(id) || was_member(id)).count()
    }
}

impl Holdings {
    /// Compares this data with that of the working cluster at `endpoint`. `own_url` is the member's client URL if it answers.
    pub async fn compare(&self, cluster: &dyn RecoveryClient, own_url: Option<&str>, endpoint: &str) -> Comparison {
        let (mut own, mut own_keys) = (self.clone(), None);
        if let Some(url) = own_url
            && let Some(revision) = cluster.read_revision(url).await
        {
            own.position.revision = Some(revision);
            own_keys = cluster.count_keys(url).await;
        }
        let revision = cluster.read_revision(endpoint).await;
        let (origins, read_error) = match cluster.read_origins(endpoint).await {
            Ok(origins) => (origins, None),
            Err(error) => (Vec::new(), Some(error)),
        };
        let list = cluster.member_list(endpoint).await.unwrap_or_default();
        let members: Vec<_> = list.members.iter().map(|member| member.id).collect();

        let describe = |revision: Option<u64>, keys: Option<u64>| {
            let keys = keys.map(|keys| format!(" with {keys} key{}", if keys == 1 { "" } else { "s" })).unwrap_or_default();
            format!("{}{keys}", Position { index: None, revision })
        };
        let found = own.find_origin(&origins);
        let has_later_entry = own.origins.is_empty() && found.is_some_and(|origin| own.last_write > origin.index);
        let more = if has_later_entry { ", and its log has writes from after the recovered data" } else { "" };
        let origin = match (found, &read_error) {
            (Some(origin), _) => format!("was recovered from revision {}", origin.revision),
            (None, Some(error)) => format!("its records of recoveries cannot be read: {error}"),
            (None, None) => "has no record of a recovery from this data".to_owned(),
        };
        let description = format!(
            "this node's data is at {}{more}; the cluster at {endpoint} is at {}, and {origin}",
            describe(own.position.revision, own_keys),
            describe(revision, cluster.count_keys(endpoint).await)
        );
        let has_more = own.has_more_than(revision, &members, &origins);
        let has_other_origin = match (&read_error, self.find_other_origin(&origins), &self.ancestry) {
            (None, None, _) => Fact::No,
            (None, Some(_), Some(_)) => Fact::Yes,
            _ => Fact::Unknown,
        };
        let later_key = match read_error {
            Some(OriginsError::Later(key)) => Some(key),
            Some(OriginsError::Unreadable(_)) | None => None,
        };
        let mut steps_back = Vec::new();
        if let Some(origin) = found {
            let term = cluster.status(endpoint).await.ok().map(|status| status.raft_term);
            let first_term = origins.iter().filter_map(|origin| origin.separation.fence.as_ref()).map(|fence| fence.term);
            let highest = revision.into_iter().chain(term).chain(first_term).fold(origin.bumped_revision, u64::max);
            steps_back = list_steps_back(&origin.run, &list_names(&list.members), highest);
        }
        Comparison { has_more, is_successor: found.is_some(), has_other_origin, later_key, steps_back, description }
    }

    /// Whether this data is known to have come through the recovery with this id.
    pub fn has_come_through(&self, run: &str) -> bool {
        self.list_inherited_origins().any(|origin| origin.run == run)
    }

    fn list_inherited_origins(&self) -> impl Iterator<Item = &Origin> {
        self.origins.iter().chain(self.ancestry.iter().flat_map(|ancestry| &ancestry.origins))
    }

    /// Returns the first of a cluster's recoveries that this data is not known to have come through.
    fn find_other_origin<'a>(&self, origins: &'a [Origin]) -> Option<&'a Origin> {
        origins.iter().find(|origin| self.list_inherited_origins().all(|inherited| inherited != *origin))
    }

    /// Returns the recovery from this member's log, even if the member had not joined yet or was removed already.
    fn find_fork<'a>(&self, origins: &'a [Origin]) -> Option<&'a Origin> {
        let ancestry = self.ancestry.as_ref()?;
        // After another recovery, this data has a log that the cluster has never seen.
        let has_same_past = self.list_inherited_origins().all(|inherited| origins.contains(inherited));
        // One id proves nothing, as a cluster that was founded again can have its founder's.
        let fork =
            self.find_other_origin(origins).filter(|fork| has_same_past && ancestry.count_common_members(fork) > 1)?;
        // Data that has removed one of those members is no earlier state of the recovered data, whatever its revision.
        // A forced start without a record leaves such data.
        let has_gone_on = fork.members.iter().any(|id| ancestry.removed.contains(id));
        (!has_gone_on || self.position.revision > Some(fork.revision)).then_some(fork)
    }

    fn find_origin<'a>(&self, origins: &'a [Origin]) -> Option<&'a Origin> {
        // A cluster that descends from this node's own recovery has gone on from there.
        let first = origins.iter().rposition(|origin| self.origins.contains(origin)).map_or(0, |own| own + 1);
        let named = self.ids.iter().find_map(|id| origins[first..].iter().rfind(|origin| origin.members.contains(id)));
        named.or_else(|| self.find_fork(origins))
    }

    /// Whether this data has writes that a cluster with this revision, these members and these origins lacks.
    fn has_more_than(&self, other_revision: Option<u64>, members: &[MemberId], origins: &[Origin]) -> Fact {
        let Some(mut revision) = self.position.revision else { return Fact::Unknown };
        let mut undone = None;
        for own in self.origins.iter().rev().take_while(|own| !origins.contains(own)) {
            let Some(before_bump) = own.undo_bump(revision) else { return Fact::Yes };
            (revision, undone) = (before_bump, Some(own));
        }
        // A cluster that was founded again has one id of the old one at most.
        let is_old_cluster = |own: &Origin| members.iter().filter(|id| own.members.contains(id)).count() > 1;
        let stored_index = self.position.index.unwrap_or_default();
        let (kept_revision, kept_index) = match (self.find_origin(origins), other_revision) {
            (Some(origin), _) if undone.is_none() => (origin.revision, origin.index),
            // This node's own recovery has begun another log.
            (Some(origin), _) => (origin.revision, stored_index),
            (None, Some(other)) if revision > other || undone.is_some_and(is_old_cluster) => (other, stored_index),
            // etcd begins at revision 1.
            (None, _) if revision <= 1 => (1, 0),
            (None, _) => return Fact::Unknown,
        };
        match (revision > kept_revision, self.last_write > kept_index) {
            (true, _) => Fact::Yes,
            (false, true) => Fact::Unknown,
            (false, false) => Fact::No,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUMP: u64 = 1000;

    fn make_origin(run: &str, members: &[u64], revision: u64) -> Origin {
        let members = members.iter().copied().map(MemberId).collect();
        Origin { run: run.to_owned(), members, index: 50, revision, bumped_revision: revision + BUMP, ..Origin::default() }
    }

    fn hold(revision: u64) -> Holdings {
        let position = Position { index: None, revision: Some(revision) };
        Holdings { ids: vec![MemberId(1)], position, ..Holdings::default() }
    }

    fn compare(holdings: &Holdings, origins: &[Origin]) -> Fact {
        holdings.has_more_than(Some(6000), &[], origins)
    }

    #[test]
    fn a_bump_hides_no_write_that_was_left_behind() {
        let origins = [make_origin("first", &[1, 2], 11), make_origin("second", &[7], 5000)];
        for (revision, expected) in [(10, Fact::No), (11, Fact::No), (12, Fact::Yes)] {
            assert_eq!(compare(&hold(revision), &origins), expected, "{revision}");
        }
        assert_eq!(compare(&Holdings::default(), &origins), Fact::Unknown);
    }

    #[test]
    fn a_member_that_no_origin_names_is_compared_only_within_its_own_log() {
        let (first, second) = (make_origin("first", &[2, 3], 11), make_origin("second", &[2, 7], 5000));
        let rival = make_origin("rival", &[2, 3], 5);
        let origins = [first.clone(), second];
        let list_ids = |ids: Vec<u64>| ids.into_iter().map(MemberId).collect();
        for (members, removed, inherited, revision, expected) in [
            (vec![2, 3], vec![], vec![], 11, Fact::No),
            (vec![2, 3], vec![], vec![], 12, Fact::Yes),
            (vec![], vec![2, 3], vec![], 12, Fact::Yes),
            (vec![2], vec![3], vec![], 11, Fact::Unknown),
            (vec![2, 7], vec![3], vec![first.clone()], 5000, Fact::No),
            (vec![2, 7], vec![3], vec![first], 5001, Fact::Yes),
            (vec![2], vec![], vec![], 11, Fact::Unknown),
            (vec![2, 3], vec![], vec![rival], 11, Fact::Unknown),
            (vec![2, 7], vec![3], origins.to_vec(), 11, Fact::Unknown),
        ] {
            let ancestry = Some(Ancestry::new(list_ids(members), list_ids(removed), inherited));
            let holdings = Holdings { ancestry, ..hold(revision) };
            assert_eq!(compare(&holdings, &origins), expected, "{holdings:?}");
        }
    }

    #[test]
    fn a_write_in_the_log_counts_only_after_the_recovered_data() {
        let origins = [make_origin("first", &[1, 2], 11)];
        assert_eq!(compare(&Holdings { last_write: 50, ..hold(8) }, &origins), Fact::No);
        assert_eq!(compare(&Holdings { last_write: 51, ..hold(11) }, &origins), Fact::Unknown);
    }

    #[test]
    fn a_cluster_without_an_origin_proves_nothing_by_a_higher_revision() {
        assert_eq!(hold(31).has_more_than(Some(1), &[], &[]), Fact::Yes);
        assert_eq!(hold(31).has_more_than(Some(99), &[], &[]), Fact::Unknown);
        assert_eq!(hold(31).has_more_than(None, &[], &[]), Fact::Unknown);
        assert_eq!(hold(1).has_more_than(None, &[], &[]), Fact::No);
    }

    #[test]
    fn a_recovered_node_has_more_only_if_it_took_writes_after_any_of_its_recoveries() {
        let own = make_origin("own", &[1, 2, 3], 11);
        let recovered = |revision| Holdings { origins: vec![own.clone()], ..hold(revision) };
        let origins = [make_origin("other", &[1, 2, 3], 2000)];
        assert_eq!(compare(&recovered(BUMP + 12), &origins), Fact::No);
        assert_eq!(compare(&recovered(BUMP + 13), &origins), Fact::Yes);
        assert_eq!(recovered(BUMP + 12).has_more_than(Some(20), &[MemberId(2), MemberId(3)], &[]), Fact::No);

        let twice = Holdings { origins: vec![own.clone(), make_origin("again", &[1], BUMP + 15)], ..hold(2 * BUMP + 16) };
        assert_eq!(compare(&twice, &origins), Fact::Yes);
    }

    #[test]
    fn a_recovered_member_that_was_replaced_later_has_left_nothing_behind() {
        let origins = [make_origin("own", &[1, 2], 11)];
        assert_eq!(compare(&Holdings { origins: origins.to_vec(), ..hold(BUMP + 90) }, &origins), Fact::Unknown);
    }
}
