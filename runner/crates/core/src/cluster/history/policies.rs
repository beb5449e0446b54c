//! Notices a change of the stored policies that no command has recorded.

use std::collections::BTreeMap;

use super::{ClusterHistory, EntryKind, HistoryEntry};
use crate::cluster::MemberList;
use crate::cluster::requirement::PolicyId;
use crate::terms::{Outcome, Word as _};

impl ClusterHistory {
    /// Returns the entry that the history lacks about these stored policies. The history must be whole, and not newer than they are.
    pub(crate) fn find_policy_difference(&self, stored: &[PolicyId], list: &MemberList) -> Option<HistoryEntry> {
        // An entry that cannot be read may be about any policy.
        if !self.unreadable.is_empty() {
            return None;
        }
        let is_about_stored = |entry: &&HistoryEntry| {
            let outcome = entry.outcome.as_deref().and_then(Outcome::from_name);
            let is_about_requirement = matches!(outcome, Some(Outcome::Required | Outcome::Lifted));
            entry.operation == EntryKind::Policy && !is_about_requirement
        };
        // `None` stands for a policy that is known to be gone.
        let mut known: BTreeMap<&str, Option<&PolicyId>> = BTreeMap::new();
        let mut since = None;
        for entry in self.entries.values().filter(is_about_stored) {
            known.extend(entry.ended_policies.iter().map(|policy| (&*policy.name, None)));
            known.extend(entry.policies.iter().map(|policy| (&*policy.name, Some(policy))));
            since = Some(entry.time);
        }

        // The entry that has stored a policy may have expired.
        let has_beginning = self.entries.contains_key(&0);
        let is_new = |policy: &&PolicyId| known.get(&*policy.name).map_or(has_beginning, |last| *last != Some(policy));
        let entry = HistoryEntry {
            since: since.or_else(|| self.entries.values().next().map(|first| first.time)),
            policies: stored.iter().filter(is_new).cloned().collect(),
            ended_policies: known.values().flatten().copied().filter(|policy| !stored.contains(policy)).cloned().collect(),
            ..HistoryEntry::new(EntryKind::Policy, list)
        };
        (!entry.policies.is_empty() || !entry.ended_policies.is_empty()).then_some(entry)
    }

    /// Adds that entry, if there is one.
    pub fn notice_policies(&mut self, stored: &[PolicyId], list: &MemberList) {
        if let Some(entry) = self.find_policy_difference(stored, list) {
            self.append(entry);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a1` is version 1 of the policy `a`.
    fn parse(policies: &str) -> Vec<PolicyId> {
        policies.split_whitespace().map(|policy| PolicyId::new(policy[..1].to_owned(), policy.to_owned())).collect()
    }

    #[test]
    fn only_what_no_entry_explains_is_noticed_and_only_once() {
        let list = MemberList::default();
        let mut history = ClusterHistory::default();
        for (outcome, added, ended) in [
            ("stored", "a1", ""),
            ("stored", "a2", "a1"),
            ("stored", "b1", ""),
            ("deleted", "", "b1"),
            ("required", "c1", ""),
        ] {
            let mut entry = HistoryEntry::of_command(EntryKind::Policy, outcome, &list);
            (entry.policies, entry.ended_policies) = (parse(added), parse(ended));
            history.append(entry);
        }
        for (is_expired, stored, added, ended) in [
            (false, "a2", "", ""),
            (false, "", "", "a2"),
            (false, "a1", "a1", "a2"),
            (false, "a2 b1", "b1", ""),
            (false, "a2 d1", "d1", ""),
            (true, "a2 d1", "", ""),
            (true, "", "", "a2"),
        ] {
            let mut history = history.clone();
            history.entries.retain(|number, _| !is_expired || *number > 0);
            let found =
                history.find_policy_difference(&parse(stored), &list).map(|entry| (entry.policies, entry.ended_policies));
            assert_eq!(found.unwrap_or_default(), (parse(added), parse(ended)), "{stored}");

            history.notice_policies(&parse(stored), &list);
            assert_eq!(history.find_policy_difference(&parse(stored), &list), None, "{stored}");
        }
    }
}
