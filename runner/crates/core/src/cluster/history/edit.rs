//! Decides what the history gets. Nothing here sends a request.

use jiff::Timestamp;

use super::entry::RESTORED_OUTCOME;
use super::{ClusterHistory, EntryKind, HistoryEntry, MemberRequest, MemberRole, Members};
use crate::clock;
use crate::cluster::MemberList;
use crate::terms::Outcome;

/// Which differences from the history a writer may call unrecorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All of them, because no other run holds the lock.
    Members,
    /// Those of the voters. A learner may belong to a join that has not come to its entry yet.
    Voters,
}

impl ClusterHistory {
    /// Adds an entry as it is.
    pub fn append(&mut self, entry: HistoryEntry) {
        if entry.operation != EntryKind::Policy {
            self.settle(&entry.members_before);
        }
        self.entries.insert(self.choose_next_number(), entry);
    }

    /// Adds an entry for what the history lacks of these members. `seen_at` is when the history was last known to be complete.
    pub fn notice(&mut self, list: &MemberList, scope: Scope, seen_at: Option<Timestamp>) {
        match scope {
            Scope::Members => self.settle(&Members::of(&list.members)),
            // The run that holds the lock will look by itself.
            Scope::Voters if self.find_last_change().is_some_and(|(_, last)| last.members_after.is_none()) => return,
            Scope::Voters => {}
        }
        self.notice_except(&[], list, scope, seen_at);
    }

    /// Begins an empty history with a change from the members that a watcher has seen itself.
    pub fn notice_first(&mut self, seen: &Members, list: &MemberList, scope: Scope, seen_at: Option<Timestamp>) {
        if self.entries.is_empty() && self.unreadable.is_empty() {
            self.append_difference(seen.clone(), &[], list, scope, seen_at);
        }
    }

    /// Adds or renews the entry of a run, which is open unless it has an outcome. Can be repeated.
    pub(crate) fn record(&mut self, draft: &HistoryEntry, list: &MemberList, scope: Scope) {
        let present = Members::of(&list.members);
        let is_own = |entry: &HistoryEntry| {
            (&entry.run, &entry.author) == (&draft.run, &draft.author)
                && (entry.finished.is_none() || entry.finished == draft.finished)
        };
        let own = self.entries.iter().rfind(|(_, entry)| is_own(entry)).map(|(number, entry)| (*number, entry.clone()));
        let mut entry = draft.clone();

        if let Some((number, earlier)) = own {
            let is_last = self.find_last_change().is_some_and(|(last, _)| last == number);
            let mut renewed = HistoryEntry { time: earlier.time, members_before: earlier.members_before, ..draft.clone() };
            if draft.outcome.as_deref() != Some(Outcome::Overtaken.name()) {
                // A killed process announces a removal here before it sends the request, and the resumed one cannot know more.
                let is_announced = |it: &&MemberRequest| it.role == MemberRole::Absent && !draft.requests.contains(it);
                renewed.requests.extend(earlier.requests.iter().filter(is_announced));
            }
            if !is_last {
                // The next entry begins with these members.
                renewed.members_after = earlier.members_after;
            }
            self.entries.remove(&number);
            self.entries.extend(complete(renewed, &present).map(|renewed| (number, renewed)));
            if is_last {
                if draft.outcome.is_some() {
                    self.notice_except(&[], list, scope, None);
                }
                return;
            }
            entry.is_undone = false;
        }

        self.notice_except(&draft.requests, list, scope, None);
        entry.members_before = match self.find_baseline() {
            Some(baseline) => baseline.find_members_after(&present),
            None => draft.members_before.advance(&present, |change| !draft.requests.contains(change)),
        };
        if let Some(entry) = complete(entry, &present) {
            self.append(entry);
        }
    }

    /// Completes the members of the last entry, if its run has not done that.
    pub(super) fn settle(&mut self, present: &Members) {
        self.date_open_entry(present);
        if let Some(last) = self.entries.values_mut().rfind(|entry| entry.operation != EntryKind::Policy) {
            last.members_after = Some(last.find_members_after(present));
        }
    }

    /// Notes the time if the last entry is open, and its change of the voters is seen for the first time.
    pub(crate) fn date_open_entry(&mut self, present: &Members) {
        let last = self.entries.values_mut().rfind(|entry| entry.operation != EntryKind::Policy);
        if let Some(open) = last.filter(|last| last.members_after.is_none() && last.has_changed_voters(present)) {
            open.noticed.get_or_insert_with(clock::today);
        }
    }

    /// Adds an entry for what the history lacks, apart from the requests of the run that asks.
    pub(crate) fn notice_except(
        &mut self,
        own: &[MemberRequest],
        list: &MemberList,
        scope: Scope,
        seen_at: Option<Timestamp>,
    ) {
        let Some(baseline) = self.find_baseline() else { return };
        let known = baseline.find_members_after(&Members::of(&list.members));
        // Only a restore gives a cluster's data another cluster id.
        let is_restored = baseline.cluster != format!("{:x}", list.cluster_id)
            && list.members.iter().all(|member| known.get_role(member.id) == MemberRole::Absent);
        let number = self.choose_next_number();
        self.append_difference(known, own, list, scope, seen_at.max(Some(baseline.time)));
        if is_restored && let Some(entry) = self.entries.get_mut(&number) {
            entry.outcome = Some(RESTORED_OUTCOME.to_owned());
        }
    }

    fn append_difference(
        &mut self,
        known: Members,
        own: &[MemberRequest],
        list: &MemberList,
        scope: Scope,
        since: Option<Timestamp>,
    ) {
        let present = Members::of(&list.members);
        let is_unrecorded = |change: &MemberRequest| {
            let is_of_voter = [known.get_role(change.id), change.role].contains(&MemberRole::Voter);
            !own.contains(change) && (scope == Scope::Members || is_of_voter)
        };
        let entry = HistoryEntry {
            since,
            members_after: Some(known.advance(&present, is_unrecorded)),
            members_before: known,
            ..HistoryEntry::new(EntryKind::Unrecorded, list)
        };
        if !entry.list_changes().is_empty() {
            self.append(entry);
        }
    }

    /// Returns the entry with which today's members are compared, unless a later release has written a newer one.
    ///
    /// Policies change without the lock, also in the middle of a run. So their entries only begin the chain.
    fn find_baseline(&self) -> Option<&HistoryEntry> {
        let oldest = self.entries.first_key_value().map(|(number, entry)| (*number, entry));
        let (number, entry) = self.find_last_change().or(oldest)?;
        let newer = number..self.choose_next_number();
        (!self.list_later_numbers().any(|later| newer.contains(&later))).then_some(entry)
    }
}

/// Gives the entry of a run that has ended its members. Returns `None` if the run has left the members alone, as after a refusal.
fn complete(mut entry: HistoryEntry, present: &Members) -> Option<HistoryEntry> {
    let Some(outcome) = &entry.outcome else { return Some(entry) };
    let may_still_change = outcome == Outcome::Stuck.name();
    entry.members_after = Some(entry.find_members_after(present));
    (!entry.list_changes().is_empty() || entry.is_undone || may_still_change).then_some(entry)
}
