//! Finds members that agree on the raft log, and yet have other keys or other members.
//!
//! Raft indexes cannot show this, because etcd's status does not read the index and the revision at one instant.

use std::collections::BTreeSet;

use super::{Cluster, Member, MemberId, MemberList, MemberView, View};

/// How often the voters are read. A difference counts only if each round shows it.
const ROUNDS: usize = 2;

/// What two voters disagree on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Disagreement {
    /// `behind` has answered with a lower revision after `ahead` had answered with a higher one.
    Revisions {
        /// The voter that answered first, with its revision.
        ahead: (Member, u64),
        /// The voter that answered later, with its revision.
        behind: (Member, u64),
    },
    /// `other` lists other members than `first` does.
    Members {
        /// The voter whose list the others are compared with.
        first: Member,
        /// The voter with another list.
        other: Member,
        /// How the lists differ, in words.
        difference: String,
    },
}

/// The result of a comparison of the healthy voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Agreement {
    /// The voters have the same revision and the same members.
    Same,
    /// The voters disagree.
    Different(Vec<Disagreement>),
    /// A voter has not answered, or the members have changed meanwhile.
    Unknown,
}

/// One voter's answers to linearizable reads.
struct Reading<'a> {
    voter: &'a Member,
    revision: u64,
    list: MemberList,
}

/// Compares the revisions and the member lists of the healthy voters. Writes nothing.
pub async fn compare_voters(cluster: &dyn Cluster, view: &View) -> Agreement {
    let voters: Vec<&MemberView> = view.voters().filter(|seen| seen.healthy()).collect();
    if voters.len() < 2 {
        return Agreement::Same;
    }
    let mut agreement = Agreement::Unknown;
    for _ in 0..ROUNDS {
        agreement = match read_in_both_orders(cluster, &voters).await {
            Some(readings) => judge(&readings),
            None => Agreement::Unknown,
        };
        if !matches!(agreement, Agreement::Different(_)) {
            break;
        }
    }
    agreement
}

/// Reads the voters one after the other, and then in reverse. Returns `None` if one of them does not answer.
async fn read_in_both_orders<'a>(cluster: &dyn Cluster, voters: &[&'a MemberView]) -> Option<Vec<Reading<'a>>> {
    let mut order = voters.to_vec();
    order.extend(voters.iter().rev().skip(1));
    let mut readings = Vec::new();
    for seen in order {
        let endpoint = seen.endpoint.as_deref()?;
        let revision = cluster.read_linearizable_revision(endpoint).await.ok()??;
        // After that read, the voter has applied every committed change of the members.
        let list = cluster.local_member_list(endpoint).await.ok()?;
        readings.push(Reading { voter: &seen.member, revision, list });
    }
    Some(readings)
}

/// Of two linearizable reads in sequence, the later one never has a lower revision.
fn judge(readings: &[Reading<'_>]) -> Agreement {
    let (Some(first), Some(last)) = (readings.first(), readings.last()) else { return Agreement::Unknown };
    if describe_other_members(&first.list, &last.list).is_some() {
        return Agreement::Unknown;
    }

    let mut found = Vec::new();
    if let Some([ahead, behind]) = readings.windows(2).find(|pair| pair[1].revision < pair[0].revision) {
        found.push(Disagreement::Revisions {
            ahead: (ahead.voter.clone(), ahead.revision),
            behind: (behind.voter.clone(), behind.revision),
        });
    }
    for reading in readings {
        if let Some(difference) = describe_other_members(&first.list, &reading.list) {
            found.push(Disagreement::Members { first: first.voter.clone(), other: reading.voter.clone(), difference });
            break;
        }
    }
    if found.is_empty() { Agreement::Same } else { Agreement::Different(found) }
}

/// Says how `list` differs from `expected`, such as "also lists cp-1". Returns `None` if both have the same members.
pub(crate) fn describe_other_members(expected: &MemberList, list: &MemberList) -> Option<String> {
    let name_surplus = |longer: &MemberList, shorter: &MemberList| {
        let known: BTreeSet<MemberId> = shorter.members.iter().map(|member| member.id).collect();
        let surplus = longer.members.iter().filter(|member| !known.contains(&member.id));
        surplus.map(Member::label).collect::<Vec<_>>().join(", ")
    };
    match (name_surplus(list, expected).as_str(), name_surplus(expected, list).as_str()) {
        ("", "") => None,
        (surplus, "") => Some(format!("also lists {surplus}")),
        ("", missing) => Some(format!("does not list {missing}")),
        (surplus, missing) => Some(format!("lists {surplus} in the place of {missing}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn make_member(id: u64) -> Member {
        Member { id: MemberId(id), name: format!("m{id}"), peer_urls: Vec::new(), client_urls: Vec::new(), learner: false }
    }

    /// Judges the readings of m1, m2, m3, m2 and m1. Each has a revision and the number of listed members.
    fn summarize(answers: [(u64, u64); 5]) -> String {
        let voters = [1, 2, 3, 2, 1].map(make_member);
        let make_list = |count| MemberList { cluster_id: 1, members: (1..=count).map(make_member).collect() };
        let readings = voters.iter().zip(answers);
        let readings: Vec<_> =
            readings.map(|(voter, (revision, count))| Reading { voter, revision, list: make_list(count) }).collect();
        match judge(&readings) {
            Agreement::Different(found) => match &found[..] {
                [Disagreement::Revisions { behind, .. }] => format!("{} is behind", behind.0.name),
                [Disagreement::Members { other, .. }] => format!("{} has another list", other.name),
                both => format!("{} differences", both.len()),
            },
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn only_a_revision_that_falls_or_a_list_that_stays_different_counts() {
        for (answers, expected) in [
            ([(7, 3); 5], "Same"),
            ([(7, 3), (9, 3), (9, 3), (12, 3), (40, 3)], "Same"),
            ([(5, 3), (7, 3), (7, 3), (7, 3), (5, 3)], "m1 is behind"),
            ([(7, 3), (8, 3), (6, 3), (9, 3), (9, 3)], "m3 is behind"),
            ([(7, 3), (7, 3), (7, 4), (7, 3), (7, 3)], "m3 has another list"),
            ([(7, 3), (7, 3), (7, 4), (7, 4), (7, 4)], "Unknown"),
            ([(7, 3), (7, 3), (1, 2), (7, 3), (7, 3)], "2 differences"),
        ] {
            assert_eq!(summarize(answers), expected, "{answers:?}");
        }
    }
}
