//! Says whether a cluster has fewer voters than it had before a loss.

use super::{ClusterHistory, EntryKind, MemberRole, Members};
use crate::cluster::MemberList;

/// The fewest voters that survive the loss of one.
const MIN_TOLERANT_VOTERS: usize = 3;

impl ClusterHistory {
    /// Whether a further voter would make up for a lost one. Every voter that has left counts as lost, unless runner saw it work.
    pub(crate) fn lacks_voter(&self, list: &MemberList) -> bool {
        let present = Members::of(&list.members);
        let voters = count_voters(&present);
        // Nothing is known about the past, but nobody plans for an even number.
        if self.find_last_change().is_none() {
            return voters.is_multiple_of(2);
        }

        let (mut wanted, mut known) = (0, 0);
        for entry in self.entries.values().filter(|entry| entry.operation != EntryKind::Policy) {
            let before = known.max(count_voters(&entry.members_before));
            known = count_voters(&entry.find_members_after(&present));
            if entry.operation == EntryKind::Recover {
                wanted = wanted.max(before).max(MIN_TOLERANT_VOTERS);
            } else if known < before {
                wanted = if entry.is_planned { 0 } else { wanted.max(before) };
            }
        }
        wanted = wanted.max(known);
        // A fourth or a sixth voter is there only until its predecessor leaves.
        if wanted > MIN_TOLERANT_VOTERS && wanted.is_multiple_of(2) {
            wanted -= 1;
        }
        voters < wanted
    }
}

fn count_voters(members: &Members) -> usize {
    members.0.iter().filter(|member| member.role == MemberRole::Voter).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::history::HistoryEntry;
    use crate::cluster::{Member, MemberId};

    fn make_list(voters: u64) -> MemberList {
        let make =
            |id| Member { id: MemberId(id), name: String::new(), peer_urls: vec![], client_urls: vec![], learner: false };
        MemberList { cluster_id: 1, members: (1..=voters).map(make).collect() }
    }

    #[test]
    fn only_a_loss_that_is_not_made_up_for_counts() {
        use EntryKind::{Join, Recover, Remove, Unrecorded};
        const PLANNED: bool = true;
        for (entries, voters, lacks_voter) in [
            (&[][..], 1, false),
            (&[], 2, true),
            (&[], 3, false),
            (&[(Join, 1, 2, false)], 2, false),
            (&[(Join, 2, 3, false)], 2, true),
            (&[(Remove, 3, 2, false)], 2, true),
            (&[(Remove, 3, 2, PLANNED)], 2, false),
            (&[(Remove, 3, 2, false), (Join, 2, 3, false)], 3, false),
            (&[(Remove, 5, 4, false), (Unrecorded, 4, 3, false)], 3, true),
            (&[(Remove, 5, 4, false), (Remove, 4, 3, PLANNED)], 3, false),
            (&[(Join, 3, 4, false), (Remove, 4, 3, false)], 3, false),
            (&[(Recover, 1, 1, false), (Join, 1, 2, false)], 2, true),
            (&[(Recover, 5, 1, false), (Join, 1, 2, false), (Join, 2, 3, false)], 3, true),
        ] {
            let mut history = ClusterHistory::default();
            for &(kind, before, after, is_planned) in entries {
                let members_before = Members::of(&make_list(before).members);
                history.append(HistoryEntry { members_before, is_planned, ..HistoryEntry::new(kind, &make_list(after)) });
            }
            assert_eq!(history.lacks_voter(&make_list(voters)), lacks_voter, "{entries:?}, then {voters}");
        }
    }
}
