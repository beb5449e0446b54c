//! Keeps a watcher with one cluster when another one with the same id is the only one that answers.
//!
//! The ids cannot tell the two apart. But a cluster's committed log never goes back, while a cluster that was founded again or
//! restored begins a new log, and the old members of a recovery stay in a lower term.

use std::sync::{Mutex, PoisonError};

use crate::cluster::{Cluster, ClusterError, MemberStatus, Reason, Result, View};
use crate::diagnosis::USUAL_BUMP;
use crate::runner;

/// A rise of the term that only a recovery makes. The recovered member may have missed elections, so this is less than the bump.
const MIN_RECOVERY_TERM_RISE: u64 = USUAL_BUMP / 2;

/// How far the log of the watched cluster was seen to reach.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct LogMark(Mutex<Position>);

#[derive(Clone, Copy, Debug, Default)]
struct Position {
    term: u64,
    index: u64,
}

impl LogMark {
    /// Moves the mark to the log of the observed cluster. Fails if that log does not continue the watched one.
    pub(super) async fn follow(&self, cluster: &dyn Cluster, view: &View) -> Result<()> {
        let voter = view.leader_view().into_iter().chain(view.voters()).find(|voter| voter.status.is_ok());
        if voter.and_then(|voter| voter.status.as_ref().ok()).is_some_and(|status| self.advance(status).is_ok()) {
            return Ok(());
        }

        // A member that has just started or won an election can be behind, but not after a linearizable read.
        let endpoint = voter.and_then(|voter| voter.endpoint.as_deref()).unwrap_or(view.membership_endpoint()?);
        cluster.member_list(endpoint).await?;
        let status = cluster.status(endpoint).await?;
        self.advance(&status).map_err(|mark| {
            let text = format!(
                "the etcd at {endpoint} is at entry {} of term {}, but the watched cluster had reached entry {} of term {}; that etcd \
                 was founded again, restored, or left behind by a recovery; run {}, and restart the watcher only if that etcd has the \
                 data that counts",
                status.raft_index,
                status.raft_term,
                mark.index,
                mark.term,
                runner!("status")
            );
            ClusterError::new(Reason::Other, text, String::new())
        })
    }

    /// Moves the mark to the log of this voter of the watched cluster. A voter that is silent or behind changes nothing.
    pub(super) async fn renew(&self, cluster: &dyn Cluster, endpoint: &str) {
        if let Ok(status) = cluster.status(endpoint).await {
            let _ = self.advance(&status);
        }
    }

    /// Returns the mark as an error if the member's log is behind it.
    fn advance(&self, status: &MemberStatus) -> std::result::Result<(), Position> {
        let mut mark = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let seen = Position { term: status.raft_term, index: status.raft_index };
        if !seen.continues(*mark) {
            return Err(*mark);
        }
        *mark = seen;
        Ok(())
    }
}

impl Position {
    /// A recovery may begin a new log.
    fn continues(self, earlier: Self) -> bool {
        self.term.checked_sub(earlier.term).is_some_and(|rise| self.index >= earlier.index || rise >= MIN_RECOVERY_TERM_RISE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recovery_may_shorten_the_log_and_nothing_may_lower_the_term() {
        let earlier = Position { term: 7, index: 500 };
        for (term, index, expected) in
            [(7, 500, true), (9, 501, true), (USUAL_BUMP + 2, 3, true), (7, 499, false), (90, 499, false), (6, 9_000, false)]
        {
            assert_eq!(Position { term, index }.continues(earlier), expected, "term {term}, index {index}");
        }
    }
}
