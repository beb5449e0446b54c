//! Recognises the log that `etcdutl snapshot restore` writes, until its member sees an election.
//!
//! etcdutl ends that log with a snapshot of term 1, and raft elects its first leader in term 2.
//! Source: `saveWALAndSnap` in etcd's `etcdutl/snapshot/v3_snapshot.go`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufReader, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use prost::Message;

use super::messages::{HardState, LogSnapshot};
use super::writes::read_record;
use super::{FIRST_SEGMENT, kind};

const RESTORED_TERM: u64 = 1;

/// A member without a quorum leaves its log as it is, so only this file shows which restore runner has accepted. The file
/// lies beside the log, so that it goes with the log. etcd warns of any other ending there.
const ACCEPTED_FILE: &str = "accepted-by-runner.tmp";

/// The first line of that file. A file of another version accepts nothing.
const VERSION_LINE: &str = "version 1\n";

/// Whether the member's data is a restore that has seen no election, and that runner has not accepted.
pub(crate) fn is_new_restore(log: &Path, snapshots: &Path) -> bool {
    let is_accepted = || io::Result::Ok(fs::read_to_string(log.join(ACCEPTED_FILE))? == identify_restore(snapshots)?);
    is_unused_restore(log) && !is_accepted().unwrap_or(false)
}

/// Whether the member's data is a restore that has seen no election.
pub(crate) fn is_unused_restore(log: &Path) -> bool {
    // etcdutl's log is whole and has one segment, so a log that cannot be read is another one.
    is_as_restored(&log.join(FIRST_SEGMENT)).unwrap_or(false)
}

/// Marks a new restore as accepted. Leaves any other data alone.
pub(crate) fn accept_restore(log: &Path, snapshots: &Path) -> io::Result<()> {
    if is_new_restore(log, snapshots) {
        let mut file = File::create(log.join(ACCEPTED_FILE))?;
        file.write_all(identify_restore(snapshots)?.as_bytes())?;
        file.sync_all()?;
        File::open(log)?.sync_all()?;
    }
    Ok(())
}

/// Two restores can have the same bytes, and one may be copied over the other. They differ in the time at which etcdutl wrote its
/// snapshot file, which etcd never changes.
fn identify_restore(snapshots: &Path) -> io::Result<String> {
    let mut times = BTreeSet::new();
    for entry in snapshots.read_dir()? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "snap") {
            let file = path.metadata()?;
            times.insert(format!("{}.{:09}\n", file.mtime(), file.mtime_nsec()));
        }
    }
    Ok(VERSION_LINE.to_owned() + &String::from_iter(times))
}

fn is_as_restored(segment: &Path) -> io::Result<bool> {
    let (mut reader, mut has_snapshot) = (BufReader::new(File::open(segment)?), false);
    while let Some(record) = read_record(&mut reader)? {
        let data = record.data.as_deref().unwrap_or_default();
        match record.kind {
            kind::STATE if HardState::decode(data)?.term > RESTORED_TERM => return Ok(false),
            kind::SNAPSHOT => has_snapshot = LogSnapshot::decode(data)?.term == RESTORED_TERM,
            _ => {}
        }
    }
    Ok(has_snapshot)
}
