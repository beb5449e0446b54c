//! The keys of the cluster's history, and the judge of what they claim.

use std::collections::BTreeMap;

use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryWrite, MemberRequest, MemberRole};

use super::{MutationKind, Simulation};

#[derive(Debug, Default)]
pub(super) struct HistoryKeys {
    /// Each value with the revision of its last change.
    values: BTreeMap<String, (String, i64)>,
    revision: i64,
}

impl HistoryKeys {
    pub(super) fn read(&self, limit: usize) -> ClusterHistory {
        let pairs = self.values.iter().take(limit).map(|(key, (value, _))| (key.as_bytes(), value.as_bytes()));
        ClusterHistory::decode(pairs, self.revision)
    }

    pub(super) fn write(&mut self, write: &HistoryWrite) -> Option<i64> {
        if self.values.values().any(|(_, revision)| *revision > write.revision) {
            return None;
        }
        self.revision += 1;
        self.values
            .retain(|key, _| !write.changes.contains_key(key) && write.first_expired.as_ref().is_none_or(|it| key < it));
        let written = write.changes.iter().filter_map(|(key, value)| Some((key.clone(), (value.clone()?, self.revision))));
        self.values.extend(written);
        Some(self.revision)
    }
}

impl Simulation {
    /// Returns the history that the cluster stores.
    pub fn read_stored_history(&self) -> ClusterHistory {
        self.shared.history_keys.lock().unwrap().read(usize::MAX)
    }

    /// Checks that the entries form a chain, and that each of their changes has happened and is claimed only once. Returns the
    /// changes that no entry has.
    pub fn judge_history(&self) -> Result<Vec<MemberRequest>, String> {
        let role_after = |kind| match kind {
            MutationKind::Added => MemberRole::Learner,
            MutationKind::Promoted => MemberRole::Voter,
            MutationKind::Removed => MemberRole::Absent,
        };
        let mut unclaimed =
            Vec::from_iter(self.mutations().iter().map(|it| MemberRequest { id: it.id, role: role_after(it.kind) }));
        // These members were added with their vote.
        unclaimed.extend(self.rejoined().into_iter().map(|(_, id)| MemberRequest { id, role: MemberRole::Voter }));
        let history = self.read_stored_history();
        let chain = Vec::from_iter(history.entries.values().filter(|entry| entry.operation != EntryKind::Policy));
        for pair in chain.windows(2) {
            if pair[0].members_after.as_ref().is_none_or(|after| !after.list_changes(&pair[1].members_before).is_empty()) {
                return Err(format!("the history has a gap: {pair:#?}"));
            }
        }
        for change in chain.iter().flat_map(|entry| entry.list_changes()) {
            let at = unclaimed.iter().position(|made| *made == change);
            unclaimed.remove(at.ok_or_else(|| format!("the history claims {change:?} wrongly or twice: {chain:#?}"))?);
        }
        Ok(unclaimed)
    }
}
