//! Compares the data of members and clusters, also across a recovery.
//!
//! A restore begins the log anew, so indexes compare only within one cluster. Revisions go on, but a recovery adds a
//! bump to them. It therefore leaves its [`Origin`] in the new cluster.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Fact, RecoveryClient};
use crate::cluster::MemberId;

/// How far a member's data reaches, as far as that is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The last committed entry of the log.
    pub index: Option<u64>,
    /// The revision of the keys.
    pub revision: Option<u64>,
}

/// The data that a recovery began with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Origin {
    /// The recovery's id, which begins with its time.
    pub run: String,
    /// The members of the cluster that the data came from.
    pub members: Vec<MemberId>,
    /// The data's revision before the bump.
    pub revision: u64,
    /// The revision with which the new cluster began.
    pub bumped_revision: u64,
}

/// What this node's member has.
#[derive(Clone, Debug, Default)]
pub struct Holdings {
    /// The member's id, and the one that it had before a recovery on this node.
    pub ids: Vec<MemberId>,
    /// How far its database reaches.
    pub position: Position,
    /// Whether its log has committed writes that its database does not show yet, as after a kill.
    pub may_have_more: bool,
    /// The origin of the last recovery on this node.
    pub origin: Option<Origin>,
}

/// What a working cluster has of a former member's data.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// Whether the member has writes that the cluster lacks.
    pub has_more: Fact,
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
    /// Returns the revision before the bump if a cluster at `revision` has had no write since, but that of its origin.
    pub fn undo_bump(&self, revision: u64) -> Option<u64> {
        (self.bumped_revision..=self.bumped_revision.saturating_add(1)).contains(&revision).then_some(self.revision)
    }
}

impl Holdings {
    /// Compares this data with that of the working cluster at `endpoint`. `own_url` is the member's client URL if it answers.
    pub async fn compare(&self, cluster: &dyn RecoveryClient, own_url: Option<&str>, endpoint: &str) -> Comparison {
        let (mut own, mut own_keys) = (self.clone(), None);
        if let Some(url) = own_url
            && let Some(revision) = cluster.read_revision(url).await
        {
            (own.position.revision, own.may_have_more) = (Some(revision), false);
            own_keys = cluster.count_keys(url).await;
        }
        let revision = cluster.read_revision(endpoint).await;
        let origins = cluster.read_origins(endpoint).await.unwrap_or_default();

        let describe = |revision: Option<u64>, keys: Option<u64>| {
            let keys = keys.map(|keys| format!(" with {keys} keys")).unwrap_or_default();
            format!("{}{keys}", Position { index: None, revision })
        };
        let more = if own.may_have_more { ", and its log may have more" } else { "" };
        let origin = match own.find_origin(&origins) {
            Some(origin) => format!("was recovered from revision {}", origin.revision),
            None => "has no record of a recovery from this data".to_owned(),
        };
        let description = format!(
            "this node's data is at {}{more}; the cluster at {endpoint} is at {}, and {origin}",
            describe(own.position.revision, own_keys),
            describe(revision, cluster.count_keys(endpoint).await)
        );
        Comparison { has_more: own.has_more_than(revision, &origins), description }
    }

    fn find_origin<'a>(&self, origins: &'a [Origin]) -> Option<&'a Origin> {
        // The present id comes first: the cluster may descend from this node's own recovery.
        self.ids.iter().find_map(|id| origins.iter().rfind(|origin| origin.members.contains(id)))
    }

    /// Whether this data has writes that a cluster with this revision and these origins lacks.
    fn has_more_than(&self, other_revision: Option<u64>, origins: &[Origin]) -> Fact {
        let Some(mut revision) = self.position.revision else { return Fact::Unknown };
        if let Some(own) = self.origin.as_ref().filter(|own| !origins.contains(own)) {
            let Some(before_bump) = own.undo_bump(revision) else { return Fact::Yes };
            revision = before_bump;
        }
        // etcd begins at revision 1.
        let kept = self.find_origin(origins).map(|origin| origin.revision).or((revision <= 1).then_some(1));
        match kept {
            Some(kept) if revision > kept => Fact::Yes,
            Some(_) if !self.may_have_more => Fact::No,
            None if other_revision.is_some_and(|other| revision > other) => Fact::Yes,
            _ => Fact::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUMP: u64 = 1000;

    fn make_origin(run: &str, members: &[u64], revision: u64) -> Origin {
        let members = members.iter().copied().map(MemberId).collect();
        Origin { run: run.to_owned(), members, revision, bumped_revision: revision + BUMP }
    }

    fn hold(revision: u64) -> Holdings {
        let position = Position { index: None, revision: Some(revision) };
        Holdings { ids: vec![MemberId(1)], position, ..Holdings::default() }
    }

    #[test]
    fn a_bump_hides_no_write_that_was_left_behind() {
        let origins = [make_origin("first", &[1, 2], 11), make_origin("second", &[7], 5000)];
        for (revision, expected) in [(10, Fact::No), (11, Fact::No), (12, Fact::Yes)] {
            assert_eq!(hold(revision).has_more_than(Some(6000), &origins), expected, "{revision}");
        }
        assert_eq!(Holdings { may_have_more: true, ..hold(11) }.has_more_than(Some(6000), &origins), Fact::Unknown);
        assert_eq!(Holdings::default().has_more_than(Some(6000), &origins), Fact::Unknown);
    }

    #[test]
    fn a_cluster_without_an_origin_proves_nothing_by_a_higher_revision() {
        assert_eq!(hold(31).has_more_than(Some(1), &[]), Fact::Yes);
        assert_eq!(hold(31).has_more_than(Some(99), &[]), Fact::Unknown);
        assert_eq!(hold(31).has_more_than(None, &[]), Fact::Unknown);
        assert_eq!(hold(1).has_more_than(None, &[]), Fact::No);
    }

    #[test]
    fn of_two_recovered_nodes_one_has_more_only_if_it_took_writes() {
        let recovered = |revision| Holdings { origin: Some(make_origin("own", &[1, 2], 11)), ..hold(revision) };
        let origins = [make_origin("other", &[1, 2], 11)];
        assert_eq!(recovered(BUMP + 12).has_more_than(Some(6000), &origins), Fact::No);
        assert_eq!(recovered(BUMP + 13).has_more_than(Some(6000), &origins), Fact::Yes);
    }
}
