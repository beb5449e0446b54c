//! The directory of the write-ahead log, if the operator keeps the log apart from the data (`--wal-dir`), for example on a
//! faster disk.
//!
//! At a member's first start etcd removes this directory with everything in it, and renames `<directory>.tmp` to it
//! (`Create` and `renameWAL` in `server/storage/wal/wal.go`, the same from 3.4 to 3.7). So it cannot be a mount point, and
//! whatever else is in it would be lost.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use runner_core::Problem;
use runner_core::ports::Identity;
use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};

use super::discard::{beside, forget, put_aside_before};
use super::{Directories, MEMBER, are_new, guard, look, names, some, writable};
use crate::data_dir::wal;
use crate::data_dir::wal::WalError;
use crate::refuse;

/// The place of the log in a data directory.
pub(crate) const USUAL: &str = "member/wal";

/// What the directory for the log holds.
pub(super) enum Log {
    /// Nothing, or only what etcd writes and removes there before it has a log.
    Empty,
    /// The log of this member.
    Of(Identity),
    /// Files that are not etcd's, as a clause.
    Files(String),
    /// What no member can use, as a clause.
    Unusable(String),
}

/// Returns what the directory holds. Does not follow links.
pub(super) fn inspect(path: &Path) -> Result<Log, Problem> {
    let unusable = |what: String| Log::Unusable(format!("data whose `--wal-dir` {} {what}", path.display()));
    match look(path)? {
        None => return Ok(Log::Empty),
        Some(found) if !found.is_dir() => return Ok(unusable("is not a directory".to_owned())),
        Some(_) => {}
    }
    Ok(match wal::read_header(path) {
        Ok(owner) => Log::Of(owner),
        Err(WalError::None) => match others(path)?.as_slice() {
            [] => Log::Empty,
            names => Log::Files(format!("no etcd data, but its `--wal-dir` {} holds {}", path.display(), some(names))),
        },
        Err(error) => unusable(format!("cannot be used: {error}")),
    })
}

/// Returns the names in a directory that are not etcd's.
fn others(path: &Path) -> Result<Vec<String>, Problem> {
    Ok(names(path)?.into_iter().filter(|name| !is_etcds(name)).collect())
}

/// Refuses a directory that etcd could not use, or in which it would delete what is not its own.
pub(crate) fn check(dirs: &Directories) -> Result<(), Problem> {
    let Some(path) = &dirs.wal else { return Ok(()) };
    let name = path.display();
    if !path.is_absolute() {
        let text = format!("`--wal-dir={name}` is a relative path, and etcd does not run in this directory");
        return Err(refuse(text, &["use an absolute path"]));
    }
    if path.components().any(|part| part == Component::ParentDir) {
        return Err(refuse(format!("`--wal-dir={name}` cannot be used: it contains `..`"), &["give the path without it"]));
    }
    if dirs.data.starts_with(path) || path.starts_with(dirs.data.join(MEMBER)) {
        let text = format!("`--wal-dir={name}` would make etcd delete its own data: it empties this directory");
        return Err(refuse(text, &["use a directory that holds nothing else"]));
    }
    guard(path)?;
    if !are_new(dirs)? {
        // The member has a place for its log. It would lose the log if it were given another one.
        return Ok(());
    }
    writable(path)?;
    let parent = path.parent().unwrap_or(path);
    if !path.starts_with(&dirs.data) && look(parent)?.is_none() {
        // If runner made it, it could be on the wrong disk.
        let text = format!("`--wal-dir` {name} has no parent on this node");
        return Err(refuse(text, &[&format!("mount the disk for the log, and create {} on it", parent.display())]));
    }
    if is_mount_point(parent) {
        let text = format!(
            "`--wal-dir` {name} could be lost: {} also exists while its disk is not mounted, and etcd would begin a new log there",
            parent.display()
        );
        return Err(refuse(text, &[&format!("use a directory further down, for example {}/etcd/wal", parent.display())]));
    }
    // etcd creates the log beside the directory, and removes what is there.
    let temporary = unfinished(path);
    if let Some(found) = look(&temporary)? {
        let names = if found.is_dir() { others(&temporary)? } else { Vec::new() };
        if !found.is_dir() || !names.is_empty() {
            let what = if found.is_dir() { format!("{} in it", some(&names)) } else { "a file".to_owned() };
            let text =
                format!("etcd would delete {} ({what}): it creates the log for `--wal-dir` there", temporary.display());
            return Err(refuse(text, &["move it away, if it is needed; or use another directory for the log"]));
        }
    }
    if look(path)?.is_none() {
        return Ok(());
    }
    writable(parent)?;
    let names = others(path)?;
    if !names.is_empty() {
        let text = format!("`--wal-dir` {name} holds {}, which etcd would delete", some(&names));
        return Err(refuse(text, &["use a directory that is empty or missing"]));
    }
    if is_mount_point(path) {
        let text = format!("`--wal-dir` {name} is a mount point, which etcd cannot replace by its own directory");
        return Err(refuse(text, &[&format!("use a directory further down, for example {name}/etcd/wal")]));
    }
    Ok(())
}

/// Whether something is mounted at this path.
pub(crate) fn is_mount_point(path: &Path) -> bool {
    let Ok(found) = statx(CWD, path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::TYPE) else { return false };
    if found.stx_attributes_mask.contains(StatxAttributes::MOUNT_ROOT) {
        return found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT);
    }
    // Linux before 5.8 does not tell it. Another disk does, but not a directory of the same one that is mounted here.
    let disk = |path: &Path| path.symlink_metadata().ok().map(|found| found.dev());
    path.parent().is_some_and(|parent| disk(parent) != disk(path))
}

/// Removes the log, the remains of one that etcd was creating, and the directory if nothing else is in it. Succeeds if there is
/// nothing to remove. Does not follow links.
pub(super) fn discard(path: &Path) -> Result<(), Problem> {
    for folder in [path.to_owned(), unfinished(path)] {
        if look(&folder)?.is_none() {
            continue;
        }
        guard(&folder)?;
        let cannot = |e: std::io::Error| refuse(format!("cannot remove {}: {e}", folder.display()), &[]);
        let names = names(&folder)?;
        for name in names.iter().filter(|name| is_etcds(name)) {
            fs::remove_file(folder.join(name)).map_err(cannot)?;
        }
        if names.iter().all(|name| is_etcds(name)) {
            match fs::remove_dir(&folder) {
                // An empty directory that another user has made, or a mount point.
                Err(error) if [ErrorKind::PermissionDenied, ErrorKind::ResourceBusy].contains(&error.kind()) => {}
                removed => removed.map_err(cannot)?,
            }
        }
    }
    Ok(())
}

/// Removes the folders between the data directory and the log's, if nothing is in them.
pub(super) fn remove_parents(dirs: &Directories) {
    let above = dirs.wal.iter().flat_map(|wal| wal.ancestors().skip(1));
    for folder in above.take_while(|folder| *folder != dirs.data && folder.starts_with(&dirs.data)) {
        if fs::remove_dir(folder).is_err() {
            return;
        }
    }
}

/// Moves the log to its place in `aside`, where the data is by now, if it is in the data directory; else to
/// `<path>.undone-<time>` beside its own directory, where only the newest one is kept. A log that cannot be moved because it
/// is on another disk is left for [`discard`].
pub(super) fn set_aside(dirs: &Directories, aside: Option<&Path>) -> Result<(), Problem> {
    let Some(path) = dirs.wal.as_deref().filter(|path| matches!(inspect(path), Ok(Log::Of(_)))) else {
        return Ok(());
    };
    let (to, older) = match (path.strip_prefix(&dirs.data), aside) {
        (Ok(inner), Some(aside)) => (aside.join(inner), Vec::new()),
        (Ok(_), None) => return Ok(()),
        (Err(_), _) => {
            let Some(to) = beside(path) else { return Ok(()) };
            (to, put_aside_before(path, |names| names.iter().all(|name| is_etcds(name))))
        }
    };
    let made = to.parent().map_or(Ok(()), fs::create_dir_all);
    match made.and_then(|()| fs::rename(path, &to)) {
        Ok(()) => forget(&older),
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {}
        Err(error) => {
            return Err(refuse(format!("cannot move {} to {}: {error}", path.display(), to.display()), &[]));
        }
    }
    Ok(())
}

/// The directory in which etcd creates a log, before it renames it.
fn unfinished(path: &Path) -> PathBuf {
    path.with_added_extension("tmp")
}

/// Whether etcd gives a file in the log's directory such a name: a segment, one that is being prepared, one that was
/// repaired, and the file with which it tries whether it may write.
fn is_etcds(name: &str) -> bool {
    name == ".touch" || [".wal", ".tmp", ".broken"].iter().any(|end| name.ends_with(end))
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;
    use runner_core::message::testing::Plain as _;
    use runner_core::ports::{DataDir, Discard, Guarded};

    use super::super::tests::made;
    use super::super::{Claim, claim::claim, discard_its, normal};
    use super::*;
    use crate::data_dir::wal::messages::{ConfState, Metadata};

    const ITS: Identity = Identity { cluster_id: 0xcdf8, member_id: MemberId(0x8e9e) };

    /// Creates a member's directories, as etcd does: the database in one, the log in another.
    fn apart(files: &[&str]) -> (tempfile::TempDir, Directories) {
        logging_to("../log", files)
    }

    /// Creates a member's directories, with the log at this path from the data directory.
    fn logging_to(log: &str, files: &[&str]) -> (tempfile::TempDir, Directories) {
        let (above, data) = made(files);
        let log = normal(&data.join(log));
        write_log(&log, ITS);
        (above, Directories { data, wal: Some(log) })
    }

    fn write_log(log: &Path, whose: Identity) {
        fs::create_dir_all(log).unwrap();
        let metadata = Metadata { member_id: whose.member_id.0, cluster_id: whose.cluster_id };
        let segment = wal::first_segment(metadata, 1, 1, ConfState::default());
        fs::write(log.join("0000000000000000-0000000000000000.wal"), segment).unwrap();
    }

    fn message(dirs: &Directories) -> String {
        let above = dirs.data.parent().unwrap().display().to_string();
        check(dirs).unwrap_err().message.plain().replace(&above, "DIR")
    }

    #[test]
    fn the_log_tells_whose_data_it_is() {
        let (_above, dirs) = apart(&["member/snap/db"]);
        assert_eq!(claim(&dirs, &ITS), Ok(Claim::Its));
        assert!(matches!(claim(&dirs, &Identity { cluster_id: 1, ..ITS }), Ok(Claim::Others(_))));
        // Without the flag nobody can tell, so it is never this member's.
        assert!(matches!(claim(&Directories::of(&dirs.data), &ITS), Ok(Claim::Nobodys | Claim::Others(_))));
        assert_eq!(check(&dirs), Ok(()));
    }

    #[test]
    fn an_old_log_does_not_make_another_etcds_data_this_members() {
        let (_above, dirs) = apart(&["member/snap/db"]);
        write_log(&dirs.data.join(USUAL), Identity { cluster_id: 1, member_id: MemberId(2) });
        let Ok(Claim::Others(what)) = claim(&dirs, &ITS) else { panic!("must be the other's") };
        assert!(what.ends_with("with its write-ahead log in `member/wal`, not in the `--wal-dir`"), "{what}");
        assert!(matches!(discard_its(&dirs, &ITS, Discard { folder: true, keep: false }), Ok(Guarded::NotOurs(_))));
        assert!(dirs.data.join("member/snap/db").exists());
    }

    #[test]
    fn a_log_alone_is_only_to_be_undone() {
        let (_above, dirs) = apart(&[]);
        let found = super::super::inspect(&dirs).unwrap();
        assert!(matches!(found, DataDir::Incomplete { owner: Some(owner), .. } if owner == ITS), "{found:?}");
        assert_eq!(claim(&dirs, &ITS), Ok(Claim::Its));
    }

    #[test]
    fn both_are_moved_aside() {
        for log in ["../log", "log", "fast/log"] {
            let (above, dirs) = logging_to(log, &["member/snap/db"]);
            assert_eq!(claim(&dirs, &ITS), Ok(Claim::Its));
            let Guarded::Done(Some(aside)) = discard_its(&dirs, &ITS, Discard { folder: true, keep: false }).unwrap() else {
                panic!("{log} is not moved")
            };
            let mut left = names(above.path()).unwrap();
            left.iter_mut().for_each(|name| name.truncate(name.find("-").unwrap_or(name.len())));
            let outside = log == "../log";
            assert_eq!(left, if outside { vec!["data.undone", "log.undone"] } else { vec!["data.undone"] }, "{log}");
            assert!(outside || wal::read_header(&aside.join(log)).is_ok(), "{log}");
        }
    }

    #[test]
    fn a_log_that_a_reset_has_left_is_removed() {
        let (above, dirs) = apart(&["notes"]);
        assert_eq!(discard_its(&dirs, &ITS, Discard { folder: false, keep: false }), Ok(Guarded::Done(None)));
        assert_eq!(names(above.path()).unwrap(), ["data"]);
    }

    #[test]
    fn a_removal_that_was_interrupted_can_be_repeated() {
        let (above, dirs) = apart(&[]);
        assert_eq!(discard_its(&dirs, &ITS, Discard { folder: true, keep: false }), Ok(Guarded::Done(None)));
        assert_eq!(names(above.path()).unwrap(), [""; 0]);
    }

    #[test]
    fn what_etcd_would_delete_is_not_its_log_directory() {
        let (above, data) = made(&[]);
        let dirs = |wal: &Path| Directories { data: data.clone(), wal: Some(wal.to_owned()) };
        let log = data.parent().unwrap().join("log");
        assert_eq!(check(&dirs(&log)), Ok(()));
        assert_eq!(message(&dirs(&log.join("wal"))), "`--wal-dir` DIR/log/wal has no parent on this node");
        fs::create_dir(&log).unwrap();
        assert_eq!(check(&dirs(&log)), Ok(()));
        fs::write(log.join("precious"), "x").unwrap();
        assert_eq!(message(&dirs(&log)), "`--wal-dir` DIR/log holds `precious`, which etcd would delete");
        assert_eq!(discard(&log), Ok(()));
        assert!(log.join("precious").exists());
        fs::remove_dir_all(&log).unwrap();
        fs::create_dir(log.with_extension("tmp")).unwrap();
        assert_eq!(check(&dirs(&log)), Ok(()));
        fs::write(log.with_extension("tmp").join("precious"), "x").unwrap();
        assert_eq!(
            message(&dirs(&log)),
            "etcd would delete DIR/log.tmp (`precious` in it): it creates the log for `--wal-dir` there"
        );
        let inside = message(&dirs(&data.join("member/snap")));
        assert_eq!(
            inside,
            "`--wal-dir=DIR/data/member/snap` would make etcd delete its own data: it empties this directory"
        );
        assert!(message(&dirs(&data.join("none/../../log"))).ends_with("it contains `..`"));
        let above = above.path().canonicalize().unwrap();
        assert_eq!(message(&dirs(&above)), "`--wal-dir=DIR` would make etcd delete its own data: it empties this directory");
        assert!(message(&dirs(Path::new("wal"))).contains("is a relative path"));
        assert!(message(&dirs(Path::new("/proc"))).contains("cannot be"));
        // A voter whose disk is away is not told to make a new place for its log.
        fs::create_dir_all(data.join("member/snap")).unwrap();
        fs::write(data.join("member/snap/db"), r#"{"peerURLs":[]}"#).unwrap();
        assert_eq!(check(&dirs(&log.join("none/wal"))), Ok(()));
    }

    #[test]
    fn a_mount_point_is_known() {
        assert!(is_mount_point(Path::new("/proc")));
        let (_above, data) = made(&[]);
        assert!(!is_mount_point(&data));
    }
}
