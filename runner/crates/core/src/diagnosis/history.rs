//! Compares the data of members and clusters, also across a recovery.
//!
//! A restore begins the log anew, so indexes compare only within one cluster. Revisions go on, but a recovery adds a
//! bump to them. It therefore leaves its [`Origin`] in the new cluster.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::separation::WayBack;
use super::{Fact, Lineage, RecoveryClient, Separation};
use crate::cluster::MemberId;
use crate::human::count_noun;
use crate::message::Message;

/// How far a member's data reaches, as far as that is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The last committed entry of the log.
    pub index: Option<u64>,
    /// The revision of the keys.
    pub revision: Option<u64>,
    /// How many of the last revisions are known to have changed only runner's own keys.
    pub own_revisions: u64,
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
    /// What its data and this node's journals say about its cluster.
    pub lineage: Lineage,
}

/// What a working cluster has of a former member's data.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// Whether the member has writes that the cluster lacks.
    pub has_more: Fact,
    /// How many writes those are, if that is known. It is the most that there can be, unless `has_more` is yes.
    pub writes: Option<u64>,
    /// The steps from the cluster back to the member's data. Empty unless the cluster is known to be recovered from the member's.
    pub steps_back: Vec<Message>,
    /// Both sides in words.
    pub description: String,
}

impl Comparison {
    /// Returns `has 218 writes`, or as much of that as is known.
    pub fn describe_writes(&self) -> String {
        let writes = self.writes.map(|count| count_noun(count as usize, "write"));
        match (self.has_more, writes) {
            (Fact::Yes, Some(writes)) => format!("has {writes}"),
            (Fact::Yes, None) => "has writes".to_owned(),
            (Fact::No | Fact::Unknown, Some(writes)) => format!("may have up to {writes}"),
            (Fact::No | Fact::Unknown, None) => "may have writes".to_owned(),
        }
    }
}

impl Position {
    /// Returns the last revision that may be a client's write.
    pub fn get_written(&self) -> Option<u64> {
        self.revision.map(|revision| revision.saturating_sub(self.own_revisions))
    }

    /// Returns this stored position with the revision that the running member tells.
    #[must_use]
    pub fn update(self, revision: Option<u64>) -> Self {
        if revision == self.revision { self } else { Self { revision, own_revisions: 0, ..self } }
    }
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

    /// Returns the revision before the bump if data at this position has had no client's write since.
    pub fn undo_bump(&self, position: Position) -> Option<u64> {
        let added = position.revision?.checked_sub(self.bumped_revision)?;
        // The first write is that of this record.
        (added <= position.own_revisions.max(1)).then_some(self.revision.min(position.get_written()?))
    }

    /// Lists the ids that the recovery has left behind, and that of its own member before.
    pub(super) fn list_old_ids(&self) -> impl Iterator<Item = MemberId> {
        self.members.iter().chain(self.separation.fence.iter().flat_map(|fence| &fence.removed)).copied()
    }

    pub(super) fn has_fenced(&self, id: MemberId) -> bool {
        self.separation.fence.as_ref().is_some_and(|fence| fence.removed.contains(&id))
    }
}

impl Holdings {
    /// Compares this data with that of the working cluster at `endpoint`. `own_url` is the member's client URL if it answers.
    pub async fn compare(
        &self,
        cluster: &dyn RecoveryClient,
        own_url: Option<&str>,
        endpoint: &str,
        theirs: &Lineage,
    ) -> Comparison {
        let (mut own, mut own_keys) = (self.clone(), None);
        if let Some(url) = own_url
            && let Some(revision) = cluster.read_revision(url).await
        {
            own.position = own.position.update(Some(revision));
            own_keys = cluster.count_keys(url).await;
        }
        let revision = cluster.read_revision(endpoint).await;

        let describe = |revision: Option<u64>, keys: Option<u64>| {
            let keys = keys.map(|keys| format!(" with {}", count_noun(keys as usize, "key"))).unwrap_or_default();
            format!("{}{keys}", Position { revision, ..Position::default() })
        };
        let found = own.find_origin(theirs);
        let more = match found.filter(|_| own.lineage.journaled.is_empty()) {
            _ if own.last_write == u64::MAX => ", and its log cannot be read to its end",
            Some(origin) if own.last_write > origin.index => ", and its log has writes from after the recovered data",
            _ => "",
        };
        let origin = match (found, &theirs.error) {
            (Some(origin), _) => format!("was recovered from revision {}", origin.revision),
            (None, Some(error)) => format!("its records of recoveries cannot be read: {error}"),
            (None, None) => "has no record of a recovery from this data".to_owned(),
        };
        let description = format!(
            "this node's data is at {}{more}; the cluster at {endpoint} is at {}, and {origin}",
            describe(own.position.revision, own_keys),
            describe(revision, cluster.count_keys(endpoint).await)
        );

        let way_back = WayBack::find(cluster, endpoint, &own.lineage, theirs).await;
        let steps_back = way_back.map(|way| way.list_steps(true)).unwrap_or_default();
        let has_more = own.has_more_than(revision, theirs);
        let writes = found.and_then(|origin| own.count_writes_after(origin, theirs));
        Comparison { has_more, writes, steps_back, description }
    }

    /// Counts the revisions after those that this recovery has kept, or else the entries that only the log has.
    fn count_writes_after(&self, origin: &Origin, theirs: &Lineage) -> Option<u64> {
        // A later recovery on this node has added its bump to the revision, and has begun another log.
        if self.lineage.journaled.iter().any(|own| !theirs.has_come_through(&own.run)) || self.last_write == u64::MAX {
            return None;
        }
        let revisions = self.position.get_written()?.saturating_sub(origin.revision);
        [revisions, self.last_write.saturating_sub(origin.index)].into_iter().find(|count| *count > 0)
    }

    /// Returns the recovery whose revision compares with this data's, because it began from the same log.
    fn find_origin<'a>(&self, theirs: &'a Lineage) -> Option<&'a Origin> {
        let (ours, origins) = (&self.lineage, theirs.origins.as_ref()?);
        // A cluster that descends from this node's own recovery has gone on from there.
        let first = origins.iter().rposition(|origin| ours.journaled.contains(origin)).map_or(0, |own| own + 1);
        let named = self.ids.iter().find_map(|id| origins[first..].iter().rfind(|origin| origin.members.contains(id)));
        named.or_else(|| {
            // The member had not joined yet, or was removed already.
            let removed = ours.origins.as_ref().and(ours.removed.as_ref())?;
            let fork = origins.iter().find(|origin| !ours.has_come_through(&origin.run))?;
            // After another recovery, this data has a log that the cluster has never seen.
            let has_same_past = ours.list_origins().all(|own| theirs.has_come_through(&own.run));
            // One id proves nothing, as a cluster that was founded again can have its founder's.
            let has_same_log = has_same_past && fork.members.iter().filter(|id| ours.has_had(**id)).count() > 1;
            // Data that has removed one of those members is no earlier state of the recovered data, whatever its revision.
            // A forced start without a record leaves such data.
            let has_gone_on = fork.members.iter().any(|id| removed.contains(id));
            (has_same_log && (!has_gone_on || self.position.get_written() > Some(fork.revision))).then_some(fork)
        })
    }

    /// Whether this data has clients' writes that a cluster with this revision lacks.
    fn has_more_than(&self, other_revision: Option<u64>, theirs: &Lineage) -> Fact {
        let (mut position, mut undone) = (self.position, None);
        let Some(mut revision) = position.get_written() else { return Fact::Unknown };
        for own in self.lineage.journaled.iter().rev().take_while(|own| !theirs.has_come_through(&own.run)) {
            // An earlier release has not kept the revisions.
            if own.bumped_revision == 0 {
                continue;
            }
            let Some(before_bump) = own.undo_bump(position) else { return Fact::Yes };
            (revision, undone) = (before_bump, Some(own));
            position = position.update(Some(own.revision));
        }
        // A cluster that was founded again has one id of the old one at most.
        let is_old_cluster = |own: &Origin| own.members.iter().filter(|id| theirs.has_had(**id)).count() > 1;
        let stored_index = self.position.index.unwrap_or_default();
        let (kept_revision, kept_index) = match (self.find_origin(theirs), other_revision) {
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
    use crate::diagnosis::lineage::tests::describe;

    const BUMP: u64 = 1000;

    fn make_origin(run: &str, members: &[u64], revision: u64) -> Origin {
        let members = members.iter().copied().map(MemberId).collect();
        Origin { run: run.to_owned(), members, index: 50, revision, bumped_revision: revision + BUMP, ..Origin::default() }
    }

    fn hold(revision: u64) -> Holdings {
        let position = Position { revision: Some(revision), ..Position::default() };
        Holdings { ids: vec![MemberId(1)], position, ..Holdings::default() }
    }

    fn recover(holdings: Holdings, journaled: Vec<Origin>) -> Holdings {
        Holdings { lineage: Lineage { journaled, ..Lineage::default() }, ..holdings }
    }

    fn compare(holdings: &Holdings, origins: &[Origin]) -> Fact {
        holdings.has_more_than(Some(6000), &Lineage { origins: Some(origins.to_vec()), ..Lineage::default() })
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
            let removed = Some(removed.into_iter().map(MemberId).collect());
            let lineage = Lineage { removed, origins: Some(inherited), ..describe(None, &members, None) };
            let holdings = Holdings { lineage, ..hold(revision) };
            assert_eq!(compare(&holdings, &origins), expected, "{holdings:?}");
        }
    }

    #[test]
    fn own_keys_are_no_newer_writes_on_either_side_of_a_recovery() {
        let origins = [make_origin("other", &[1, 2], 11)];
        for (own_revisions, expected) in [(3, Fact::No), (2, Fact::Yes)] {
            let mut old = hold(14);
            let mut recovered = recover(hold(BUMP + 14), vec![make_origin("own", &[1, 2], 11)]);
            (old.position.own_revisions, recovered.position.own_revisions) = (own_revisions, own_revisions);
            assert_eq!([compare(&old, &origins), compare(&recovered, &origins)], [expected; 2]);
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
        assert_eq!(hold(31).has_more_than(Some(1), &Lineage::default()), Fact::Yes);
        assert_eq!(hold(31).has_more_than(Some(99), &Lineage::default()), Fact::Unknown);
        assert_eq!(hold(31).has_more_than(None, &Lineage::default()), Fact::Unknown);
        assert_eq!(hold(1).has_more_than(None, &Lineage::default()), Fact::No);
    }

    #[test]
    fn a_recovered_node_has_more_only_if_it_took_writes_after_any_of_its_recoveries() {
        let own = make_origin("own", &[1, 2, 3], 11);
        let recovered = |revision| recover(hold(revision), vec![own.clone()]);
        let origins = [make_origin("other", &[1, 2, 3], 2000)];
        assert_eq!(compare(&recovered(BUMP + 12), &origins), Fact::No);
        assert_eq!(compare(&recovered(BUMP + 13), &origins), Fact::Yes);
        assert_eq!(recovered(BUMP + 12).has_more_than(Some(20), &describe(None, &[2, 3], None)), Fact::No);

        let twice = recover(hold(2 * BUMP + 16), vec![own.clone(), make_origin("again", &[1], BUMP + 15)]);
        assert_eq!(compare(&twice, &origins), Fact::Yes);
    }

    #[test]
    fn a_recovered_member_that_was_replaced_later_has_left_nothing_behind() {
        let origins = [make_origin("own", &[1, 2], 11)];
        assert_eq!(compare(&recover(hold(BUMP + 90), origins.to_vec()), &origins), Fact::Unknown);
    }
}
