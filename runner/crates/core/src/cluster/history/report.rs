//! The history as the commands show it that only read.

use serde::Serialize;

use super::{ClusterHistory, EntryKind, HistoryEntry, Scope};
use crate::cluster::stored_key::{KeyError, show_key};
use crate::cluster::{Cluster, MemberList, Result, View};

/// A history, compared with the members.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct HistoryReport {
    /// The entries, the oldest first.
    pub entries: Vec<HistoryEntry>,
    /// What the members have beyond the last entry. A join that is under way shows here, too.
    pub difference: Option<HistoryEntry>,
    /// What the stored policies have beyond the entries. Only the whole history is compared with them.
    pub policy_difference: Option<HistoryEntry>,
    /// What could not be read or compared.
    pub warnings: Vec<String>,
}

impl HistoryReport {
    /// Compares a history with the members, which must not be older than the history.
    pub fn new(mut history: ClusterHistory, list: Option<&MemberList>) -> Self {
        let next = history.choose_next_number();
        list.iter().for_each(|list| history.notice(list, Scope::Members, None));
        let describe = |(key, error): (&Vec<u8>, &KeyError)| match error {
            KeyError::Later(later) => later.to_string(),
            KeyError::Damaged => format!("the key {} is damaged, or another program has written it", show_key(key)),
        };
        Self {
            warnings: history.unreadable.iter().map(describe).collect(),
            difference: history.entries.remove(&next),
            policy_difference: None,
            entries: history.entries.into_values().collect(),
        }
    }

    /// Reads the whole history, or only its end. Without a quorum it asks the voter with the newest data. Returns `None` if no voter answers.
    pub async fn read(cluster: &dyn Cluster, view: &View, has_quorum: bool, is_whole: bool) -> Option<Result<Self>> {
        let answering = view.voters().filter_map(|voter| {
            let rank = (has_quorum && Some(voter.member.id) == view.leader, voter.status.as_ref().ok()?.raft_applied_index);
            Some((rank, voter.endpoint.as_ref()?))
        });
        let (_, endpoint) = answering.max()?;
        let read = async {
            let history = match is_whole {
                true => cluster.read_history(endpoint, ClusterHistory::MAX_KEYS).await?,
                false => ClusterHistory::read_recent(cluster, endpoint).await?,
            };
            let list = if has_quorum { cluster.member_list(endpoint).await.ok() } else { None };
            let (mut policy_difference, mut uncompared) = (None, None);
            if is_whole && let Some(list) = &list {
                match cluster.read_policy_keys(endpoint).await {
                    Ok(keys) => policy_difference = history.find_policy_difference(&keys.list_stored_ids(), list),
                    Err(error) => {
                        uncompared = Some(format!("the stored policies were not compared with the history: {error}"))
                    }
                }
            }
            let mut report = Self { policy_difference, ..Self::new(history, list.as_ref()) };
            report.warnings.extend(uncompared);
            if list.is_none() {
                report.warnings.push(format!("{endpoint} reaches no quorum, so its history may lack the last changes"));
            }
            Ok(report)
        };
        Some(read.await)
    }

    /// Returns the newest entry that is about the members.
    pub fn find_last_change(&self) -> Option<&HistoryEntry> {
        self.entries.iter().rfind(|entry| entry.operation != EntryKind::Policy)
    }
}
