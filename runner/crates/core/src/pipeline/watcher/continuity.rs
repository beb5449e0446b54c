//! Keeps a watcher with one cluster when another one with the same id is the only one that answers.
//!
//! A cluster changes its voters one at a time, while a second cluster has kept few of them. The log alone would not tell the two
//! apart, because a second cluster can overtake the term and the index of the first.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::cluster::{Cluster, ClusterError, MemberId, Reason, Result, View};
use crate::diagnosis::USUAL_BUMP;
use crate::history::{EntryKind, MemberRequest, MemberRole};
use crate::runner;

/// A rise of the term that only a recovery makes. The recovered member may have missed elections, so this is less than the bump.
const MIN_RECOVERY_TERM_RISE: u64 = USUAL_BUMP / 2;

/// How many of the history's newest keys are searched for removals that the watcher has missed.
const MAX_HISTORY_KEYS: usize = 32;

/// The watched cluster as it was last observed.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Continuity(Mutex<Option<Stage>>);

#[derive(Clone, Debug)]
struct Stage {
    /// The voters' labels by their ids.
    voters: BTreeMap<MemberId, String>,
    term: u64,
    index: u64,
}

impl Continuity {
    /// Takes the observed cluster for the watched one. Fails if the watched one cannot be seen to have become that cluster.
    pub(super) async fn follow(&self, cluster: &dyn Cluster, view: &View) -> Result<()> {
        let last = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut seen = Stage::of(view);
        if let Some(last) = &last {
            if !seen.continues(last) && !seen.has_removed_others(last, cluster, view.membership_endpoint()?).await? {
                let text = format!(
                    "a cluster with the voters {} answers in the place of the one with {}; it may have been founded again, restored, or \
                     left behind by a recovery; run {}, and restart the watcher only if that cluster has the data that counts",
                    seen.list_voters(),
                    last.list_voters(),
                    runner!("status")
                );
                return Err(ClusterError::new(Reason::Other, text, String::new()));
            }
            // A voter that is behind must not make the present term look like a recovery's.
            seen.term = seen.term.max(last.term);
        }
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(seen);
        Ok(())
    }
}

impl Stage {
    fn of(view: &View) -> Self {
        let statuses = || view.voters().filter_map(|voter| voter.status.as_ref().ok());
        Self {
            voters: view.voters().map(|voter| (voter.member.id, voter.member.label())).collect(),
            term: statuses().map(|status| status.raft_term).max().unwrap_or_default(),
            index: statuses().map(|status| status.raft_index).max().unwrap_or_default(),
        }
    }

    fn continues(&self, earlier: &Self) -> bool {
        let kept = self.voters.keys().filter(|id| earlier.voters.contains_key(id)).count();
        let most = self.voters.len().max(earlier.voters.len());
        // Where one of two voters is left, only the log tells a removal from a first member that has booted without its data.
        let is_gradual = 2 * kept >= most && self.index >= earlier.index;
        kept == most || is_gradual || self.term.saturating_sub(earlier.term) >= MIN_RECOVERY_TERM_RISE
    }

    /// Whether runs of this cluster have removed all voters that it lacks, and it has no new one. Several removals can fit between
    /// two looks.
    async fn has_removed_others(&self, earlier: &Self, cluster: &dyn Cluster, endpoint: &str) -> Result<bool> {
        if !self.voters.keys().all(|id| earlier.voters.contains_key(id)) {
            return Ok(false);
        }
        let history = cluster.read_history(endpoint, MAX_HISTORY_KEYS).await?;
        // A watcher may have noted the missing voters in a second cluster, too.
        let runs = || history.entries.values().filter(|entry| entry.operation != EntryKind::Unrecorded);
        let is_removed = |id| runs().any(|run| run.requests.contains(&MemberRequest { id, role: MemberRole::Absent }));
        Ok(earlier.voters.keys().all(|id| self.voters.contains_key(id) || is_removed(*id)))
    }

    fn list_voters(&self) -> String {
        let mut labels: Vec<_> = self.voters.values().map(String::as_str).collect();
        labels.sort_unstable();
        labels.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn make_stage(voters: &str, term: u64, index: u64) -> Stage {
        Stage { voters: voters.chars().map(|name| (MemberId(name.into()), name.to_string())).collect(), term, index }
    }

    #[test]
    fn a_cluster_continues_while_half_of_its_voters_stay() {
        for (before, after) in [("a", "ab"), ("ab", "b"), ("abc", "ab"), ("abc", "abd"), ("abc", "abcde"), ("abcde", "abc")]
        {
            assert!(make_stage(after, 7, 501).continues(&make_stage(before, 7, 500)), "{before} to {after}");
            assert!(!make_stage(after, 9, 499).continues(&make_stage(before, 7, 500)), "{before} to {after}");
        }
    }

    #[test]
    fn no_log_makes_up_for_other_voters_but_a_recovery_does() {
        for (before, after) in [("abc", "a"), ("bc", "a"), ("a", "abc"), ("aef", "abc"), ("a", "b"), ("abcde", "ab")] {
            assert!(!make_stage(after, 90, 9_000).continues(&make_stage(before, 7, 500)), "{before} to {after}");
            assert!(make_stage(after, USUAL_BUMP + 2, 3).continues(&make_stage(before, 7, 500)), "{before} to {after}");
        }
    }

    #[test]
    fn the_same_voters_continue_with_any_log() {
        assert!(make_stage("abc", 2, 3).continues(&make_stage("abc", 7, 500)));
    }
}
