//! The seal: a plain file in the place of the folder `member`. etcd 3.4 to 3.7 exit on it, whoever starts them.
//!
//! It keeps another tool's unit or manifest from founding an empty cluster on a node that has left its cluster.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;

use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

use super::MEMBER;
use crate::installation::quote;
use runner_core::Problem;

/// The name of a seal that is not in force: before it is complete, and after a join has lifted it.
pub(super) const LIFTED: &str = "member.seal";

/// Tells the seal from any other file. It never changes.
const FIRST_LINE: &str = "This file is runner's seal, version 1.\n";

/// Whether the data directory is sealed.
pub fn is_sealed(data_dir: &Path) -> bool {
    let path = data_dir.join(MEMBER);
    let mut start = [0; FIRST_LINE.len()];
    path.symlink_metadata().is_ok_and(|found| found.is_file())
        && File::open(&path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == FIRST_LINE.as_bytes()
}

/// Returns what an operator must know of a seal, as a sentence.
pub fn describe_seal(data_dir: &Path) -> String {
    // Without `-r`, the command cannot delete the data of a later member.
    format!(
        "{} is sealed, so that no etcd can bootstrap a second cluster there; before another tool adds this node, take away \
         the old units and manifests of its etcd, and only then run `rm {}`",
        data_dir.display(),
        quote(&data_dir.join(MEMBER))
    )
}

/// Takes the seal out of etcd's way, if there is one, and keeps it for an undo. Also removes a tombstone without data.
pub fn lift_seal(data_dir: &Path) -> Result<(), Problem> {
    if !data_dir.join(MEMBER).is_dir() {
        super::tombstone::lift(data_dir)?;
    }
    if !is_sealed(data_dir) {
        return Ok(());
    }
    fs::rename(data_dir.join(MEMBER), data_dir.join(LIFTED))
        .and_then(|()| sync(data_dir))
        .map_err(|error| Problem::new(format!("cannot lift the seal of {}: {error}", data_dir.display())))
}

/// Puts a lifted seal back, unless there is data.
pub(crate) fn put_back(data_dir: &Path) -> Result<(), Problem> {
    if data_dir.join(LIFTED).exists() { put(data_dir) } else { Ok(()) }
}

/// Seals a data directory, unless there is data or a seal.
pub(super) fn put(data_dir: &Path) -> Result<(), Problem> {
    let (draft, path) = (data_dir.join(LIFTED), data_dir.join(MEMBER));
    if path.symlink_metadata().is_ok() {
        return Ok(());
    }
    // A file cannot replace a folder, so this takes away no data that has appeared meanwhile.
    write(&draft, data_dir)
        .and_then(|()| fs::rename(&draft, &path))
        .and_then(|()| sync(data_dir))
        .map_err(|error| Problem::new(format!("cannot seal {}: {error}", data_dir.display())))
}

/// Moves the folder `member` to `target`, and leaves the seal in its place. Both happen in one step, except on the file systems
/// that cannot exchange two names. There, the caller must [`put`] the seal.
pub(super) fn exchange(data_dir: &Path, target: &Path) -> io::Result<()> {
    let source = data_dir.join(MEMBER);
    let exchanged =
        write(target, data_dir).and_then(|()| Ok(renameat_with(CWD, &source, CWD, target, RenameFlags::EXCHANGE)?));
    let Err(error) = exchanged else { return sync(data_dir).or(Ok(())) };
    fs::remove_file(target)?;
    match Errno::from_io_error(&error) {
        Some(Errno::INVAL | Errno::NOSYS) => fs::rename(source, target),
        _ => Err(error),
    }
}

/// The data directory may belong to etcd's user, so a link at the path is not followed.
fn write(path: &Path, data_dir: &Path) -> io::Result<()> {
    let text = format!(
        "{FIRST_LINE}\nThis node has left its etcd cluster, and its data was moved aside. etcd does not start while this file is here.\n\
         Without it, an old unit or manifest could found a second, empty cluster.\n\n\
         A join by runner lifts the seal. Before another tool adds this node to a cluster,\n\
         take away the old units and manifests of this etcd. Only then run:\n\n    rm {}\n",
        quote(&data_dir.join(MEMBER))
    );
    let _ = fs::remove_file(path);
    let mut file = File::create_new(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;
    use runner_core::ports::{DataDir, Discard, Identity};

    use super::*;
    use crate::data_dir::tests::made;
    use crate::data_dir::{Directories, Vacancy, archive, discard_its, ensure_all, inspect};

    #[test]
    fn a_start_lifts_the_seal_and_only_an_undo_puts_it_back() {
        let (_above, data) = made(&["member/snap/db"]);
        let dirs = Directories::of(&data);
        let places = archive(&dirs, Vacancy::Sealed).unwrap();
        assert!(is_sealed(&data) && places[0].join("member/snap/db").is_file());
        assert_eq!(inspect(&dirs).unwrap(), DataDir::Empty);
        assert!(archive(&dirs, Vacancy::Sealed).unwrap().is_empty());

        let undo = || {
            let whose = Identity { cluster_id: 1, member_id: MemberId(1) };
            discard_its(&dirs, &whose, Discard { folder: false, keep: false }).unwrap()
        };
        undo();
        assert!(is_sealed(&data));
        ensure_all(&dirs).unwrap();
        fs::create_dir(data.join(MEMBER)).unwrap();
        undo();
        assert!(is_sealed(&data));

        // runner's own member leaves no seal, and neither does the undo of the next join.
        ensure_all(&dirs).unwrap();
        archive(&dirs, Vacancy::Open).unwrap();
        undo();
        assert_eq!(fs::read_dir(&data).unwrap().count(), 0);
    }

    #[test]
    fn another_file_of_that_name_is_no_seal() {
        let (_above, data) = made(&["member"]);
        ensure_all(&Directories::of(&data)).unwrap();
        assert!(!is_sealed(&data) && data.join(MEMBER).is_file());
    }
}
