//! Keeps a watcher with one cluster when another one with the same id is the only one that answers.
//!
//! The watcher leaves a mark in its cluster, and replaces the mark from time to time. A cluster that was founded again has no mark, and
//! one that has split off has only an earlier mark. A fresh copy has the mark, but lacks the voters that can go on without that copy.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jiff::Timestamp;

use crate::clock::{self, Moment};
use crate::cluster::{Cluster, ClusterError, MemberId, Reason, Result, View};
use crate::history::{ClusterHistory, EntryKind, HistoryEntry, MemberRole, Members};
use crate::runner;

/// How long a mark is used before a new one replaces it.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The pause after the cluster has not taken a new mark.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// How long etcd keeps a mark that nobody replaces. A watcher may be cut off for that long.
const MARK_TTL: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// How many of the history's newest keys are searched for a recovery and for removals.
const MAX_HISTORY_KEYS: usize = 32;

/// What a watcher knows its cluster by.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Continuity(Mutex<State>);

#[derive(Clone, Debug, Default)]
struct State {
    /// The voters at the last look. Empty until the cluster was read.
    voters: Vec<MemberId>,
    /// A lease without keys, which changes no revision and expires after its watcher has ended.
    mark: Option<i64>,
    /// When the cluster was last known to work, as of the last request for a mark.
    confirmed_at: Timestamp,
    /// When that request was made, unless a new mark is needed at once.
    renewed_at: Option<Moment>,
    has_renewal_failed: bool,
    is_refusing: bool,
}

impl Continuity {
    /// Whether a second cluster has answered since the watched one was last seen alone.
    pub fn is_refusing(&self) -> bool {
        self.lock().is_refusing
    }

    pub(super) fn note_second_cluster(&self) {
        self.lock().is_refusing = true;
    }

    /// Whether the next look must call [`Self::follow`].
    pub(super) fn is_renewal_due(&self) -> bool {
        let state = self.lock();
        let interval = if state.has_renewal_failed { RETRY_INTERVAL } else { RENEWAL_INTERVAL };
        state.renewed_at.is_none_or(|at| at.elapsed() >= interval)
    }

    /// Makes a new mark due, because a second cluster may have the present one.
    pub(super) fn outdate_mark(&self) {
        self.lock().renewed_at = None;
    }

    /// Takes the observed cluster for the watched one. Fails if the watched one cannot be seen to have become that cluster.
    pub(super) async fn follow(&self, cluster: &dyn Cluster, view: &View, tell: &(dyn Fn(String) + Sync)) -> Result<()> {
        let (endpoint, known) = (view.membership_endpoint()?, self.lock().clone());
        let voters: Vec<_> = view.voters().map(|voter| voter.member.id).collect();
        let is_marked = match known.mark {
            Some(lease) => cluster.renew_lease(endpoint, lease).await?,
            None => true,
        };

        let is_first_look = known.voters.is_empty();
        if !(is_first_look || is_marked && keeps_majority(&known.voters, &voters)) {
            let history = cluster.read_history(endpoint, MAX_HISTORY_KEYS).await?;
            let is_explained = is_marked && leads_through_runs(&history, &known.voters, &voters);
            if !is_explained && !has_recovered_since(&history, known.confirmed_at) {
                self.note_second_cluster();
                return Err(refuse_cluster(view));
            }
            self.outdate_mark();
        }

        self.lock().is_refusing = false;
        self.lock().voters = voters;
        if self.is_renewal_due() {
            self.renew_mark(cluster, endpoint, tell).await;
        }
        Ok(())
    }

    /// A failure stops nothing, because a cluster with a full database must still be watched.
    async fn renew_mark(&self, cluster: &dyn Cluster, endpoint: &str, tell: &(dyn Fn(String) + Sync)) {
        let granted = cluster.grant_lease(endpoint, MARK_TTL).await;
        let outdated = {
            let mut state = self.lock();
            (state.renewed_at, state.confirmed_at) = (Some(Moment::present()), clock::today());
            let has_failed_before = std::mem::replace(&mut state.has_renewal_failed, granted.is_err());
            match granted {
                Ok(lease) => state.mark.replace(lease),
                Err(_) if has_failed_before => None,
                Err(error) => {
                    tell(format!("cannot mark the cluster, so a second one with its id may go unnoticed: {error}"));
                    None
                }
            }
        };
        if let Some(lease) = outdated
            && let Err(error) = cluster.revoke_lease(endpoint, lease).await
        {
            tracing::debug!(%error, "the watcher's last mark was not revoked; it ends by itself");
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Two clusters cannot both keep a majority of the same voters.
fn keeps_majority(earlier: &[MemberId], later: &[MemberId]) -> bool {
    2 * earlier.iter().filter(|id| later.contains(id)).count() > earlier.len()
}

/// Whether the history leads from the `known` voters to the `present` ones, so that a majority stays outside the finished runs.
fn leads_through_runs(history: &ClusterHistory, known: &[MemberId], present: &[MemberId]) -> bool {
    // etcd gives no id twice, so the removal of a known voter is newer than the last look, whatever the clocks say.
    let removes_known =
        |(before, after): &(Vec<_>, Vec<_>)| known.iter().any(|id| before.contains(id) && !after.contains(id));
    let mut voters = known.to_vec();
    for (before, after) in history.entries.values().filter_map(list_voters_around_run).skip_while(|run| !removes_known(run))
    {
        // The last look may have been in the middle of a replacement, when both the old and the new member voted.
        if !keeps_majority(&voters, &[&before[..], &after].concat()) {
            return false;
        }
        voters = after;
    }
    keeps_majority(&voters, present)
}

/// Returns the voters before and after a finished run that a quorum has agreed to.
///
/// A second cluster notes its missing voters as unrecorded or as a recovery, or fills them into a killed run's entry.
fn list_voters_around_run(entry: &HistoryEntry) -> Option<(Vec<MemberId>, Vec<MemberId>)> {
    let is_agreed = matches!(entry.operation, EntryKind::Join | EntryKind::Replace | EntryKind::Promote | EntryKind::Remove);
    let after = entry.members_after.as_ref().filter(|_| is_agreed && entry.outcome.is_some())?;
    let list_voters =
        |members: &Members| members.0.iter().filter(|it| it.role == MemberRole::Voter).map(|it| it.id).collect();
    Some((list_voters(&entry.members_before), list_voters(after)))
}

fn has_recovered_since(history: &ClusterHistory, time: Timestamp) -> bool {
    history.entries.values().any(|entry| entry.operation == EntryKind::Recover && entry.time > time)
}

fn refuse_cluster(view: &View) -> ClusterError {
    let mut voters: Vec<_> = view.voters().map(|voter| voter.member.label()).collect();
    voters.sort_unstable();
    let text = format!(
        "the cluster of {} may be a second one with the same id, because the watcher's lease or half of the voters are missing; if \
         that lasts, run {} on each node, make sure that only the cluster whose data counts is running, and then restart the watcher",
        voters.join(", "),
        runner!("status")
    );
    ClusterError::new(Reason::Other, text, String::new())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Member, MemberList};
    use EntryKind::{Join, Recover, Remove, Replace, Unrecorded};

    /// Each letter is a voter.
    fn list_ids(letters: &str) -> Vec<MemberId> {
        letters.bytes().map(|letter| MemberId(letter.into())).collect()
    }

    /// Returns a history of finished entries. Each begins with the voters that the entry before it has left.
    fn write_history(first: &str, changes: &[(EntryKind, &str)]) -> ClusterHistory {
        let make_voter = |id| Member { id, name: String::new(), peer_urls: vec![], client_urls: vec![], learner: false };
        let make_list =
            |letters| MemberList { cluster_id: 1, members: list_ids(letters).into_iter().map(make_voter).collect() };
        let (mut history, mut before) = (ClusterHistory::default(), first);
        for (kind, after) in changes {
            let mut entry = HistoryEntry::of_command(*kind, "done", &make_list(before));
            entry.members_after = Some(Members::of(&make_list(after).members));
            history.append(entry);
            before = after;
        }
        history
    }

    #[test]
    fn finished_runs_may_change_any_number_of_voters() {
        for (first, changes, known, present) in [
            ("ab", &[(Remove, "a")][..], "ab", "a"),
            ("a", &[(Join, "ab"), (Remove, "b")], "a", "b"),
            ("a", &[(Replace, "b")], "a", "b"),
            ("a", &[(Replace, "b")], "ab", "b"),
            ("abc", &[(Replace, "abd"), (Replace, "ade"), (Replace, "def")], "abc", "def"),
            ("abc", &[(Replace, "abd"), (Unrecorded, "ad"), (Remove, "d")], "abc", "d"),
            ("abc", &[(Replace, "abd")], "abc", "ad"),
            ("a", &[(Join, "ab"), (Join, "abc"), (Recover, "a"), (Join, "ad"), (Remove, "a")], "ad", "a"),
        ] {
            assert!(leads_through_runs(&write_history(first, changes), &list_ids(known), &list_ids(present)), "{changes:?}");
        }
    }

    #[test]
    fn nothing_else_may_take_half_of_the_voters() {
        for (changes, present) in [
            (&[(Recover, "a")][..], "a"),
            (&[(Replace, "abd")], "a"),
            (&[(Replace, "abd"), (Replace, "ade")], "a"),
            (&[(Replace, "abd"), (Recover, "a")], "a"),
            (&[(Replace, "abd"), (Unrecorded, "a"), (Join, "as"), (Join, "ast")], "ast"),
            (&[(Unrecorded, "a"), (Replace, "s")], "s"),
            (&[(Remove, "")], "s"),
        ] {
            assert!(
                !leads_through_runs(&write_history("abc", changes), &list_ids("abc"), &list_ids(present)),
                "{changes:?}"
            );
        }
    }

    #[test]
    fn only_a_run_that_has_ended_explains_a_missing_voter() {
        let finished = write_history("ab", &[(Remove, "a")]);
        let unfinish: [fn(&mut HistoryEntry); 2] = [|entry| entry.outcome = None, |entry| entry.members_after = None];
        for change in unfinish {
            let mut history = finished.clone();
            history.entries.values_mut().for_each(change);
            assert!(!leads_through_runs(&history, &list_ids("ab"), &list_ids("a")));
        }
    }
}
