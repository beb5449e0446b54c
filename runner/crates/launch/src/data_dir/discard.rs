//! Removes a member's data, or moves it aside.

use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::claim::{Claim, claim};
use super::{Directories, MEMBER, UNFINISHED, WRITE_TEST_FILE, guard, locks, look, names, seal, some, tombstone, wal_dir};
use crate::refuse;
use runner_core::Problem;
use runner_core::ports::{Discard, Guarded, Identity};

/// The entries that etcd and runner create in a data directory: a copy that was given up, the file with which etcd tries
/// whether it may write, and the member's data.
const OURS: &[&str] = &[UNFINISHED, WRITE_TEST_FILE, MEMBER];

/// Removes this member's data or moves it aside, but never another member's; see [`discard`] and [`set_aside`].
pub(crate) fn discard_its(dirs: &Directories, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
    if let Claim::Others(what) = claim(dirs, whose)? {
        return Ok(Guarded::NotOurs(what));
    }
    locks::require_unused(dirs)?;
    // A log that is apart from the data may be another member's than the data is. Then it can be moved back.
    let keep = how.keep || (dirs.wal.is_some() && look(&dirs.data.join(MEMBER))?.is_some());
    let aside = if keep { set_aside(dirs, how.folder)? } else { discard(dirs, how.folder).map(|()| None)? };
    seal::put_back(&dirs.data)?;
    Ok(Guarded::Done(aside))
}

/// Removes what etcd and runner write into the directories and, with `folder`, the directory itself. Other files in
/// it are kept; with `folder`, the directory is then kept too, and that is an error. Parent directories are kept.
/// Succeeds if there is nothing to remove. Does not follow links.
pub(crate) fn discard(dirs: &Directories, folder: bool) -> Result<(), Problem> {
    let path = &dirs.data;
    guard(path)?;
    discard_member(path)?;
    tombstone::lift(path)?;
    // Last, because it tells whose data it is: a removal that was interrupted can be repeated.
    dirs.wal.as_deref().map_or(Ok(()), wal_dir::discard)?;
    if !folder || look(path)?.is_none() {
        return Ok(());
    }
    wal_dir::remove_parents(dirs);
    let left = names(path)?;
    if !left.is_empty() {
        return Err(refuse(format!("{} also holds {}, which is not etcd's: not removed", path.display(), some(&left)), &[]));
    }
    fs::remove_dir(path).map_err(|e| refuse(format!("cannot remove {}: {e}", path.display()), &[]))
}

fn discard_member(path: &Path) -> Result<(), Problem> {
    for name in OURS.iter().filter(|name| **name != MEMBER || !seal::is_sealed(path)) {
        let doomed = path.join(name);
        let removed = match look(&doomed)? {
            None => Ok(()),
            Some(found) if found.is_symlink() => {
                return Err(refuse(format!("{} is a symbolic link: not removed", doomed.display()), &[]));
            }
            Some(found) if found.is_dir() => {
                // Under this name, what an interrupted removal leaves is nobody's data.
                let given_up = path.join(UNFINISHED);
                let renamed = fs::rename(&doomed, &given_up).is_ok();
                fs::remove_dir_all(if renamed { &given_up } else { &doomed })
            }
            Some(_) => fs::remove_file(&doomed),
        };
        removed.map_err(|e| refuse(format!("cannot remove {}: {e}", doomed.display()), &[]))?;
    }
    Ok(())
}

/// Moves the member's data to `<path>.undone-<time>` beside the directory and, with `folder`, removes the directory.
/// Returns the new path of the data. Files that [`discard`] keeps are kept here, too.
///
/// Only the newest data is kept: a join that is tried again and again must not fill the disk. If the directory is a
/// file system of its own, the data cannot be moved out of it, and there may be no room to copy it. Then the data is
/// removed, and `None` is returned.
///
/// A log that is apart from the data, but in the data directory, is moved with the data; one outside is moved aside beside
/// its own directory.
fn set_aside(dirs: &Directories, folder: bool) -> Result<Option<PathBuf>, Problem> {
    let path = &dirs.data;
    guard(path)?;
    let member = path.join("member");
    let aside = match look(&member)? {
        Some(found) if found.is_dir() => beside(path),
        _ => None,
    };
    if let Some(aside) = &aside {
        let cannot =
            |e: std::io::Error| refuse(format!("cannot move {} to {}: {e}", member.display(), aside.display()), &[]);
        let log = dirs.wal.as_ref().and_then(|wal| wal.strip_prefix(path).ok()?.iter().next()?.to_str());
        let is_data = |name: &String| name == MEMBER || Some(name.as_str()) == log;
        let older = put_aside_before(path, |names| !names.is_empty() && names.iter().all(is_data));
        DirBuilder::new().mode(0o700).create(aside).map_err(cannot)?;
        if let Err(error) = fs::rename(&member, aside.join("member")) {
            let _ = fs::remove_dir(aside);
            if error.kind() != ErrorKind::CrossesDevices {
                return Err(cannot(error));
            }
            return discard(dirs, folder).map(|()| None);
        }
        forget(&older);
    }
    wal_dir::set_aside(dirs, aside.as_deref())?;
    discard(dirs, folder).map(|()| aside)
}

/// Removes data that earlier undos have moved aside.
pub(super) fn forget(older: &[PathBuf]) {
    for old in older {
        if let Err(error) = fs::remove_dir_all(old) {
            tracing::warn!("cannot remove older data that was moved aside to {}: {error}", old.display());
        }
    }
}

/// Returns what earlier undos have moved aside: directories of that name that hold a member's data and nothing else, as
/// `is_data` tells from the names in them.
pub(super) fn put_aside_before(path: &Path, is_data: impl Fn(&[String]) -> bool) -> Vec<PathBuf> {
    let (Some(parent), Some(name)) = (path.parent(), path.file_name().and_then(|name| name.to_str())) else {
        return Vec::new();
    };
    let prefix = format!("{name}.undone-");
    let named = |entry: &fs::DirEntry| entry.file_name().to_str().is_some_and(|name| name.starts_with(&prefix));
    let entries = fs::read_dir(parent).into_iter().flatten().flatten().filter(named).map(|entry| entry.path());
    entries
        .filter(|path| look(path).is_ok_and(|found| found.is_some_and(|found| found.is_dir())))
        .filter(|path| names(path).is_ok_and(|names| is_data(&names)))
        .collect()
}

/// Returns an unused name beside the directory, with the current time in it.
pub(super) fn beside(path: &Path) -> Option<PathBuf> {
    let name = path.file_name()?.to_str()?;
    let time = runner_core::clock::now().strftime("%Y%m%dT%H%M%S.%3fZ");
    Some(path.with_file_name(format!("{name}.undone-{time}")))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::super::tests::made;
    use super::super::{inspect, size};
    use super::*;
    use runner_core::ports::DataDir;

    #[test]
    fn what_is_put_aside_is_whole_and_leaves_the_directory_as_it_was() {
        for folder in [true, false] {
            let (above, dir) = made(&["member/wal/0.wal", "member/snap/db"]);
            let aside = set_aside(&Directories::of(&dir), folder).unwrap().expect("it tells where");
            assert_eq!(aside.parent(), dir.parent());
            assert!(aside.file_name().unwrap().to_string_lossy().starts_with("data.undone-"), "{}", aside.display());
            assert!(aside.join("member/snap/db").is_file());
            assert_eq!(fs::metadata(&aside).unwrap().permissions().mode() & 0o777, 0o700);
            assert_eq!(inspect(&Directories::of(&dir)).unwrap(), if folder { DataDir::Absent } else { DataDir::Empty });
            // If there is nothing to move aside, `None` is returned and nothing is left behind.
            assert_eq!(set_aside(&Directories::of(&dir), folder).unwrap(), None);
            assert_eq!(fs::read_dir(above.path()).unwrap().count(), if folder { 1 } else { 2 });
        }
        // A link in the data's place is not followed.
        let (above, dir) = made(&[]);
        symlink(above.path(), dir.join("member")).unwrap();
        assert!(
            set_aside(&Directories::of(&dir), true)
                .unwrap_err()
                .message
                .plain()
                .ends_with("is a symbolic link: not removed")
        );
    }

    #[test]
    fn only_what_etcd_wrote_is_discarded() {
        let (_above, dir) = made(&["member/snap/db", "member/wal/x.wal", "precious"]);
        assert_eq!(size(&dir), 1, "the log's preallocated files are not counted");
        let message = discard(&Directories::of(&dir), true).unwrap_err().message;
        assert!(message.plain().ends_with("also holds `precious`, which is not etcd's: not removed"), "{message:?}");
        assert!(dir.join("precious").exists() && !dir.join("member").exists());
        assert_eq!(discard(&Directories::of(&dir), false), Ok(()));
    }

    #[test]
    fn discarding_follows_no_link() {
        let (_other, elsewhere) = made(&["member/snap/db"]);
        let (_above, dir) = made(&["member/snap/db"]);
        symlink(&elsewhere, dir.join("member/wal")).unwrap();
        assert_eq!(discard(&Directories::of(&dir), false), Ok(()));
        symlink(elsewhere.join("member"), dir.join("member")).unwrap();
        assert!(
            discard(&Directories::of(&dir), true).unwrap_err().message.plain().ends_with("is a symbolic link: not removed")
        );
        assert!(elsewhere.join("member/snap/db").exists());
    }
}
