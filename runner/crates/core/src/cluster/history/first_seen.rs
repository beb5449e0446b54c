//! Remembers on this node when a dry run first saw a change that the history lacks.
//!
//! A dry run writes nothing to etcd. Without this note, such a change would look new at every try, and no wait would end a refusal
//! by a rule about the time since the last change.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::ClusterHistory;
use crate::cluster::{MemberId, MemberList, stored_key};
use crate::{clock, user_file, whole_file};

const MAX_FILE_BYTES: u64 = 64 << 10;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Note {
    difference: Difference,
    first_seen: Timestamp,
}

/// What tells one difference from every other one.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Difference {
    cluster: String,
    /// When the history's last entry about the members was written.
    after: Option<Timestamp>,
    voters: Vec<MemberId>,
}

/// Dates what `noticed` has beyond `stored` by the note in this file. A dry run writes the note if the difference is new. If the file
/// cannot be read or written, the difference keeps the present as its date, which refuses more and not less.
pub(crate) fn apply_note(
    file: &Path,
    stored: &ClusterHistory,
    noticed: &mut ClusterHistory,
    list: &MemberList,
    is_dry_run: bool,
) {
    if noticed == stored {
        return;
    }
    let mut voters = Vec::from_iter(list.voters().map(|voter| voter.id));
    voters.sort();
    let after = stored.find_last_change().map(|(_, entry)| entry.time);
    let difference = Difference { cluster: format!("{:x}", list.cluster_id), after, voters };

    let Some(Note { first_seen, .. }) = read_note(file).filter(|note| note.difference == difference) else {
        if is_dry_run {
            let _ = write_note(file, &Note { difference, first_seen: clock::today() });
        }
        return;
    };
    for (number, entry) in &mut noticed.entries {
        match stored.entries.get(number) {
            None => entry.time = entry.time.min(first_seen),
            Some(open) if open.noticed.is_none() => entry.noticed = entry.noticed.map(|now| now.min(first_seen)),
            Some(_) => {}
        }
    }
}

fn read_note(file: &Path) -> Option<Note> {
    stored_key::decode(&[], user_file::read_text(file, MAX_FILE_BYTES).ok()?.as_bytes()).ok()
}

fn write_note(file: &Path, note: &Note) -> std::io::Result<()> {
    if let Some(folder) = file.parent() {
        DirBuilder::new().mode(0o700).recursive(true).create(folder)?;
    }
    whole_file::write_private(file, stored_key::encode(note).as_bytes())
}
