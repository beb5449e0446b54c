//! The cluster's history: one small key in etcd for each change of its members or of its policies.
//!
//! The entries about members form a chain, in which each begins with the members that the one before has left. Whatever
//! differs from the end of that chain was not recorded by runner.
//!
//! A writer reads the history, then reads the members, and writes only if the history is still the same. That order keeps an old
//! member list from being compared with a newer entry, and two writers from recording one change twice.

use std::collections::BTreeMap;

pub use self::edit::Scope;
pub use self::entry::{EntryKind, HistoryEntry};
pub use self::members::{ListedMember, MemberRequest, MemberRole, Members};
pub use self::recent::{RecentEntry, RecentHistory};
pub use self::report::HistoryReport;
use crate::cluster::stored_key::KeyError;
use crate::cluster::{Cluster, Result, stored_key};

mod binding;
mod edit;
mod entry;
pub(crate) mod first_seen;
mod losses;
mod members;
mod policies;
mod recent;
mod report;
#[cfg(test)]
mod tests;

/// How many entries a cluster keeps.
pub const MAX_ENTRIES: u64 = 500;

/// The most bytes of one entry, as JSON.
pub(crate) const MAX_ENTRY_BYTES: usize = 8 << 10;

/// How many keys are read to find the last change.
const RECENT_KEYS: usize = 8;

/// The keys count down from here, because etcd reads a whole range before it returns it in descending order.
const FIRST_KEY_NUMBER: u64 = 9_999_999_999;

/// A number with fewer digits would be sorted in the wrong place.
const LAST_KEY_NUMBER: u64 = 1_000_000_000;

/// The newest entries, as one member has them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterHistory {
    /// The entries by their numbers, which rise.
    pub entries: BTreeMap<u64, HistoryEntry>,
    /// The revision at which they were read.
    pub revision: i64,
    unreadable: BTreeMap<Vec<u8>, KeyError>,
}

/// One transaction on the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryWrite {
    /// No entry may have been written after this revision.
    pub revision: i64,
    /// The new values by their keys. `None` deletes a key.
    pub changes: BTreeMap<String, Option<String>>,
    /// This key is deleted with all older ones, which follow it.
    pub first_expired: Option<String>,
}

impl ClusterHistory {
    /// All keys begin with this.
    pub const PREFIX: &str = "/runner.dev/history/";

    /// The first key after them.
    pub const END: &str = "/runner.dev/history0";

    /// How many keys are read for the whole history. It leaves room for keys that other programs have written.
    pub const MAX_KEYS: usize = 2 * MAX_ENTRIES as usize;

    /// Reads these keys and values.
    pub fn decode<'a>(pairs: impl IntoIterator<Item = (&'a [u8], &'a [u8])>, revision: i64) -> Self {
        let mut history = Self { revision, ..Self::default() };
        for (key, value) in pairs {
            match decode_entry(key, value) {
                Ok((number, entry)) => drop(history.entries.insert(number, entry)),
                Err(error) => drop(history.unreadable.insert(key.to_vec(), error)),
            }
        }
        history
    }

    /// Reads as much as is needed to find the last change of the members, which is usually one small call.
    pub async fn read_recent(cluster: &dyn Cluster, endpoint: &str) -> Result<Self> {
        Self::read_until(cluster, endpoint, |recent| recent.find_last_change().is_some()).await
    }

    /// Reads the newest entries, and the whole history unless those are enough.
    pub(crate) async fn read_until(cluster: &dyn Cluster, endpoint: &str, is_enough: fn(&Self) -> bool) -> Result<Self> {
        let recent = cluster.read_history(endpoint, RECENT_KEYS).await?;
        if is_enough(&recent) || recent.entries.len() + recent.unreadable.len() < RECENT_KEYS {
            return Ok(recent);
        }
        cluster.read_history(endpoint, Self::MAX_KEYS).await
    }

    /// Returns the newest entry that is about the members, with its number.
    pub fn find_last_change(&self) -> Option<(u64, &HistoryEntry)> {
        self.entries.iter().map(|(number, entry)| (*number, entry)).rfind(|(_, entry)| entry.operation != EntryKind::Policy)
    }

    /// Returns what must be written so that this history becomes `after`, or `None` if both are the same.
    pub fn plan_write(&self, after: &Self) -> Option<HistoryWrite> {
        let last_expired = after.entries.keys().next_back().and_then(|newest| newest.checked_sub(MAX_ENTRIES));
        let numbers = self.entries.keys().chain(after.entries.keys()).filter(|number| Some(**number) > last_expired);
        let changes: BTreeMap<_, _> = numbers
            .filter(|number| self.entries.get(number) != after.entries.get(number))
            .map(|number| (name_key(*number), after.entries.get(number).map(HistoryEntry::encode)))
            .collect();
        (!changes.is_empty()).then(|| HistoryWrite {
            revision: self.revision,
            changes,
            first_expired: last_expired.map(name_key),
        })
    }

    /// Lists the numbers of the entries that only a later release can read.
    fn list_later_numbers(&self) -> impl Iterator<Item = u64> {
        let later = self.unreadable.iter().filter(|(_, error)| matches!(error, KeyError::Later(_)));
        later.filter_map(|(key, _)| read_number(key))
    }

    /// A key that cannot be read is only stepped over. If its number counted, a high one would make all entries expire.
    fn choose_next_number(&self) -> u64 {
        let newest = self.entries.keys().next_back().copied().or_else(|| self.list_later_numbers().max());
        let mut number = newest.map_or(0, |newest| newest + 1);
        while self.unreadable.contains_key(name_key(number).as_bytes()) {
            number += 1;
        }
        number
    }
}

fn name_key(number: u64) -> String {
    format!("{}{}", ClusterHistory::PREFIX, FIRST_KEY_NUMBER - number)
}

fn read_number(key: &[u8]) -> Option<u64> {
    let counted: u64 = str::from_utf8(key).ok()?.strip_prefix(ClusterHistory::PREFIX)?.parse().ok()?;
    FIRST_KEY_NUMBER.checked_sub(counted).filter(|number| counted > LAST_KEY_NUMBER && name_key(*number).as_bytes() == key)
}

fn decode_entry(key: &[u8], value: &[u8]) -> Result<(u64, HistoryEntry), KeyError> {
    let number = read_number(key).filter(|_| value.len() <= MAX_ENTRY_BYTES).ok_or(KeyError::Damaged)?;
    let mut entry: HistoryEntry = stored_key::decode(key, value)?;
    entry.unknown_fields.remove("version");
    Ok((number, entry))
}
