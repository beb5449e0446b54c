//! Moves the data of a member that has left out of etcd's way. Unlike an undo, this deletes nothing:
//! the data was a voter's.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use jiff::Timestamp;

use super::{Directories, MEMBER, ensure, guard, locks, look, names, seal, tombstone};
use runner_core::Problem;

/// How the name of an archive inside the data directory begins. etcd only warns about such a folder.
pub(super) const INNER_PREFIX: &str = "member.left-";

/// What takes the place of the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Vacancy {
    /// Nothing.
    Open,
    /// The [`seal`].
    Sealed,
}

/// Moves the data to `<data directory>.left-<time>`, or to `member.left-<time>` in the directory if
/// it cannot leave that, as on a disk of its own. A separate log is renamed in the same way. The
/// data directory itself stays, with its owner and the links to it. Returns the new places.
pub(crate) fn archive(dirs: &Directories, vacancy: Vacancy) -> Result<Vec<PathBuf>, Problem> {
    let places = move_aside(dirs, &format_archive_time(runner_core::clock::now()), vacancy)?;
    match vacancy {
        Vacancy::Sealed => ensure(&dirs.data).and_then(|_| seal::put(&dirs.data))?,
        // It was for the undo of the join that this member has finished.
        Vacancy::Open => drop(fs::remove_file(dirs.data.join(seal::LIFTED))),
    }
    tombstone::lift(&dirs.data)?;
    Ok(places)
}

/// Returns a time as it is in the names of archives.
pub fn format_archive_time(time: Timestamp) -> String {
    time.strftime("%Y%m%dT%H%M%S%3fZ").to_string()
}

/// Returns the places that [`archive_at`] has filled with this `time`.
pub(crate) fn find_archives(dirs: &Directories, time: &str) -> Vec<PathBuf> {
    let sources = [dirs.data.clone(), dirs.data.join(MEMBER)].into_iter().chain(dirs.wal.clone());
    sources.map(|source| name_archive(&source, time)).filter(|place| place.exists()).collect()
}

fn name_archive(path: &Path, time: &str) -> PathBuf {
    path.with_added_extension(format!("left-{time}"))
}

/// Like [`archive`], with a given time. A repeated call continues the same archive.
pub(crate) fn archive_at(dirs: &Directories, time: &str) -> Result<Vec<PathBuf>, Problem> {
    move_aside(dirs, time, Vacancy::Open)
}

fn move_aside(dirs: &Directories, time: &str, vacancy: Vacancy) -> Result<Vec<PathBuf>, Problem> {
    guard(&dirs.data)?;
    locks::require_unused(dirs)?;
    let beside = |path: &Path| name_archive(path, time);
    let outer = beside(&dirs.data);
    let inner = dirs.data.join(format!("{INNER_PREFIX}{time}"));

    let member = dirs.data.join(MEMBER);
    let mut sources = Vec::from_iter((!seal::is_sealed(&dirs.data)).then(|| member.clone()));
    // The log comes last: it tells a repeated command whose data this is.
    sources.extend(dirs.wal.clone());
    let mut places = Vec::new();
    for source in sources {
        let Some(found) = look(&source)? else { continue };
        if found.is_dir() && Some(&source) == dirs.wal.as_ref() && names(&source)?.is_empty() {
            continue;
        }
        let move_to = |target: &Path| match vacancy {
            Vacancy::Sealed if source == member => seal::exchange(&dirs.data, target),
            Vacancy::Sealed | Vacancy::Open => fs::rename(&source, target),
        };
        let rename = || move_to(&beside(&source)).map(|()| beside(&source));
        let moved = match source.strip_prefix(&dirs.data) {
            Ok(name) => {
                move_into(&move_to, &outer, name).or_else(|_| move_into(&move_to, &inner, name)).or_else(|_| rename())
            }
            Err(_) => rename(),
        };
        places.push(moved.map_err(|error| format!("cannot rename {}: {error}", source.display()))?);
    }
    places.dedup();
    Ok(places)
}

/// Calls `move_to` with `name` in `folder`, and returns the folder.
fn move_into(move_to: &dyn Fn(&Path) -> io::Result<()>, folder: &Path, name: &Path) -> io::Result<PathBuf> {
    let target = folder.join(name);
    let parent = target.parent().unwrap_or(folder);
    DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
    move_to(&target).map(|()| folder.to_owned()).inspect_err(|_| {
        for created in parent.ancestors().take_while(|path| path.starts_with(folder)) {
            let _ = fs::remove_dir(created);
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data_dir::inspect;
    use runner_core::ports::DataDir;

    fn fill(folder: &Path) {
        fs::create_dir_all(folder).unwrap();
        fs::write(folder.join("file"), "kept").unwrap();
    }

    #[test]
    fn data_and_log_are_kept_and_the_directories_count_as_empty() {
        for (wal, moved) in [("fast/wal", "file"), ("data/logs/wal", "logs/wal/file")] {
            let root = tempfile::tempdir().unwrap();
            let dirs = Directories { data: root.path().join("data"), wal: Some(root.path().join(wal)) };
            fill(&dirs.data.join(MEMBER));
            fill(&root.path().join(wal));

            let places = archive(&dirs, Vacancy::Open).unwrap();
            assert!(places[0].join("member/file").is_file());
            assert!(places.last().unwrap().join(moved).is_file());
            assert_eq!(inspect(&dirs).unwrap(), DataDir::Empty);
            assert_eq!(archive(&dirs, Vacancy::Open).unwrap(), Vec::<PathBuf>::new());
        }
    }

    #[test]
    fn data_that_cannot_leave_its_directory_is_kept_inside() {
        let root = tempfile::tempdir().unwrap();
        // No longer name is possible beside this one.
        let dirs = Directories::of(&root.path().join("d".repeat(250)));
        fill(&dirs.data.join(MEMBER));

        let places = archive(&dirs, Vacancy::Open).unwrap();
        assert!(places[0].starts_with(&dirs.data) && places[0].join("member/file").is_file());
        assert_eq!(inspect(&dirs).unwrap(), DataDir::Empty);
    }
}
