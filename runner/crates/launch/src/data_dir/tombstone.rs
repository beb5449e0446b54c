//! The tombstone: keeps etcd from starting on the data of a member that a cluster has removed.
//!
//! Such a member exits only when it reaches that cluster. Without the tombstone, the old members that a recovery has removed would form
//! their quorum again while the recovered node reboots. The file has the name of the [`hold`], and stops etcd in the same way.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::cluster::MemberId;

use super::{Directories, MEMBER, hold, inspect};
use crate::removal;

/// Tells a tombstone from a hold. It never changes, because units contain it.
pub(crate) const FIRST_LINE: &str = "This file is a tombstone by runner, version 1.";
pub(crate) const EXPLANATION: &str = "A cluster has removed this member, and etcd does not start while this file is here. Keep the data, and run runner status.";
/// A part of the line with which etcd exits on the file.
pub(crate) const REFUSAL_OF_ETCD: &str = "member and proxy directories exist";
const MAX_BYTES: u64 = 4096;

/// Returns the path of the data directory's tombstone, whether or not there is one.
pub(crate) fn locate(data_dir: &Path) -> PathBuf {
    data_dir.join(hold::NAME)
}

pub(crate) fn exists(data_dir: &Path) -> bool {
    read(data_dir).is_some()
}

fn read(data_dir: &Path) -> Option<String> {
    let mut text = String::new();
    File::open(hold::find_file(data_dir)?).ok()?.take(MAX_BYTES).read_to_string(&mut text).ok()?;
    text.starts_with(FIRST_LINE).then_some(text)
}

/// Whether a tombstone is there, and may be that of the present data.
pub(crate) fn is_in_force(dirs: &Directories) -> bool {
    let Some(text) = read(&dirs.data) else { return false };
    let owner = inspect(dirs).ok().and_then(|found| found.identify());
    match (removal::find_member(&text), owner) {
        (Some(removed), Some(owner)) => removed == owner.member_id,
        // The log's disk may not be mounted.
        _ => dirs.data.join(MEMBER).is_dir(),
    }
}

/// Writes the tombstone, unless there is one, or a hold. Returns whether it did.
pub(crate) fn put(data_dir: &Path, member: MemberId) -> Result<bool, Problem> {
    let path = locate(data_dir);
    let text = format!("{FIRST_LINE}\n{EXPLANATION}\n{}\n", removal::name_member(member));
    let write = || {
        let mut file = File::create_new(&path)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        File::open(data_dir)?.sync_all()
    };
    match write() {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(format!("cannot write {}: {error}", path.display()).into()),
    }
}

pub(crate) fn lift(data_dir: &Path) -> Result<(), Problem> {
    if !exists(data_dir) {
        return Ok(());
    }
    let path = locate(data_dir);
    match fs::remove_file(&path).and_then(|()| File::open(data_dir)?.sync_all()) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(format!("cannot remove {}: {error}", path.display()).into())
        }
        _ => Ok(()),
    }
}

/// Removes a tombstone whose member's data is gone.
pub(crate) fn lift_stale(dirs: &Directories) -> Result<(), Problem> {
    if is_in_force(dirs) { Ok(()) } else { lift(&dirs.data) }
}

#[cfg(test)]
mod tests {
    use runner_core::ports::{DataDir, Discard, Identity};

    use super::*;
    use crate::data_dir::tests::made;
    use crate::data_dir::wal::messages::{ConfState, Metadata};
    use crate::data_dir::{Vacancy, archive, discard_its, ensure_all, wal};

    const REMOVED: Identity = Identity { cluster_id: 7, member_id: MemberId(0xa1) };

    fn write_data(data: &Path, whose: Identity) {
        fs::create_dir_all(data.join("member/wal")).unwrap();
        let header = Metadata { member_id: whose.member_id.0, cluster_id: whose.cluster_id };
        let segment = wal::first_segment(header, 1, 1, ConfState::default());
        fs::write(data.join("member/wal").join(wal::FIRST_SEGMENT), segment).unwrap();
    }

    fn fence() -> (tempfile::TempDir, Directories) {
        let (above, data) = made(&["member/snap/db"]);
        write_data(&data, REMOVED);
        assert!(put(&data, REMOVED.member_id).unwrap());
        (above, Directories::of(&data))
    }

    #[test]
    fn it_outlasts_a_start_and_an_undone_recovery() {
        let (_above, dirs) = fence();
        ensure_all(&dirs).unwrap();
        hold::put(&dirs).unwrap();
        hold::lift(&dirs.data).unwrap();
        assert!(is_in_force(&dirs));
        assert_eq!(inspect(&dirs).unwrap().identify(), Some(REMOVED));
    }

    #[test]
    fn it_ends_with_its_members_data() {
        let ways: [fn(&Directories); 4] = [
            |dirs| drop(archive(dirs, Vacancy::Open).unwrap()),
            |dirs| drop(archive(dirs, Vacancy::Sealed).unwrap()),
            |dirs| drop(discard_its(dirs, &REMOVED, Discard { folder: true, keep: false }).unwrap()),
            |dirs| {
                fs::remove_dir_all(dirs.data.join(MEMBER)).unwrap();
                assert_eq!(inspect(dirs).unwrap(), DataDir::Empty);
                crate::lift_seal(&dirs.data).unwrap();
            },
        ];
        for end in ways {
            let (_above, dirs) = fence();
            end(&dirs);
            assert!(!locate(&dirs.data).exists());
        }
    }

    #[test]
    fn it_does_not_stop_another_members_data() {
        let (_above, dirs) = fence();
        write_data(&dirs.data, Identity { member_id: MemberId(0xb2), ..REMOVED });
        ensure_all(&dirs).unwrap();
        assert!(!locate(&dirs.data).exists());
    }
}
