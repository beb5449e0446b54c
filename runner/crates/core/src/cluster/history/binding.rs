//! Says whether the nodes need a standing policy. A change under one that can refuse binds all nodes.
//!
//! A change from a node without such a file ends nothing, because it may be a repair or an override.

use super::{ClusterHistory, EntryKind, HistoryEntry};
use crate::policy::summary::StandingPolicy;
use crate::terms::Outcome;

impl ClusterHistory {
    /// Returns the standing policy that binds the nodes, with the entry of its change.
    pub fn find_binding(&self) -> Option<(&StandingPolicy, &HistoryEntry)> {
        let entry = self.find_deciding_entry()?;
        let policy = entry.standing_policy.as_ref()?;
        policy.can_refuse.then_some((policy, entry))
    }

    /// Whether older entries cannot change the answer.
    pub(crate) fn tells_binding(&self) -> bool {
        self.find_deciding_entry().is_some()
    }

    fn find_deciding_entry(&self) -> Option<&HistoryEntry> {
        let is_lift = |entry: &HistoryEntry| {
            entry.operation == EntryKind::Policy && entry.outcome.as_deref() == Some(Outcome::Lifted.name())
        };
        self.entries.values().rfind(|entry| entry.standing_policy.is_some() || is_lift(entry))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::MemberList;

    #[test]
    fn only_a_lift_or_a_harmless_file_ends_a_binding() {
        for (entries, is_bound) in [
            ("", false),
            ("none", false),
            ("harmless", false),
            ("strict", true),
            ("strict none none", true),
            ("strict harmless none", false),
            ("strict lift none", false),
            ("strict lift strict", true),
        ] {
            let mut history = ClusterHistory::default();
            for word in entries.split_whitespace() {
                let (kind, outcome) =
                    if word == "lift" { (EntryKind::Policy, "lifted") } else { (EntryKind::Join, "joined") };
                let mut entry = HistoryEntry::of_command(kind, outcome, &MemberList::default());
                if word == "strict" || word == "harmless" {
                    entry.standing_policy = Some(StandingPolicy { file: "p".to_owned(), can_refuse: word == "strict" });
                }
                history.append(entry);
            }
            assert_eq!(history.find_binding().is_some(), is_bound, "{entries}");
        }
    }
}
