//! Inspects, creates and empties the member's data directory.

use std::fs::{self, DirBuilder, Metadata};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::{blocking, refuse};
use runner_core::Problem;
use runner_core::ports::{DataDir, Identity};

pub use archive::format_archive_time;
pub(super) use archive::{Vacancy, archive, archive_at, find_archives};
pub(super) use claim::{Claim, claimed};
pub(super) use discard::discard_its;
pub use path::resolved;
pub(super) use path::{guard, normal, writable};
pub use room::free_space;
use wal::WalError;
use wal_dir::Log;

mod archive;
mod claim;
mod database;
mod discard;
pub(super) mod hold;
pub(super) mod locks;
mod path;
mod room;
pub(super) mod seal;
pub(super) mod tombstone;
pub(crate) mod unfinished_copy;
pub mod wal;
pub(super) mod wal_dir;

/// The directories in which a member keeps its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Directories {
    /// The data directory.
    pub(super) data: PathBuf,
    /// The directory of the write-ahead log, if that is not at its usual place in the data directory: see [`wal_dir`].
    pub(super) wal: Option<PathBuf>,
}

impl Directories {
    /// Returns the directories of a member that keeps its log at the usual place.
    pub(super) fn of(data: &Path) -> Self {
        Self { data: data.to_owned(), wal: None }
    }

    /// Returns the name of both for messages.
    pub(super) fn name(&self) -> String {
        let data = self.data.display();
        self.wal.as_ref().map_or_else(|| data.to_string(), |wal| format!("{data} (with its log {})", wal.display()))
    }
}

/// The folder in the data directory in which etcd keeps all of the member's data.
pub const MEMBER: &str = "member";

/// The place of the database in a data directory.
pub(super) const DATABASE: &str = "member/snap/db";

/// The folder for data that is not, or no longer, the member's: a recovery's work, or an interrupted removal. etcd warns about a
/// folder of this name and otherwise ignores it.
pub const UNFINISHED: &str = "member.copy";

/// The file with which a starting etcd tests its data directory (`IsDirWriteable`, client/pkg/fileutil/fileutil.go).
const WRITE_TEST_FILE: &str = ".touch";

/// Entries of a data directory that counts as empty in spite of them: the folder that mkfs leaves in the root of a
/// disk, if etcd has a disk of its own, and what a copy that was given up has left.
const NOT_COUNTED: &[&str] = &["lost+found", UNFINISHED, WRITE_TEST_FILE, seal::LIFTED];

/// Runs [`inspect`] outside the async runtime's threads.
pub(super) async fn inspected(dirs: Directories) -> Result<DataDir, Problem> {
    blocking(move || inspect(&dirs)).await
}

/// Runs [`size`] outside the async runtime's threads.
pub(super) async fn sized(path: &Path) -> u64 {
    let path = path.to_owned();
    blocking(move || size(&path)).await
}

/// Returns what the directories hold. Does not follow links.
pub(super) fn inspect(dirs: &Directories) -> Result<DataDir, Problem> {
    Ok(match found(dirs)? {
        Found::Absent => DataDir::Absent,
        Found::Empty => DataDir::Empty,
        Found::Unborn => {
            DataDir::Foreign { what: "what an etcd wrote that ended before it had a write-ahead log".to_owned() }
        }
        Found::Member(Identity { cluster_id, member_id }) => DataDir::Member { cluster_id, member_id },
        Found::Part { what, owner } => DataDir::Incomplete { what, owner },
        Found::NoData(what) | Found::Foreign(what) => DataDir::Foreign { what },
    })
}

/// What a member's directories hold together.
enum Found {
    Absent,
    Empty,
    /// Files, but no member's data. Said as a clause.
    NoData(String),
    /// Only what etcd writes before it has a log.
    Unborn,
    Member(Identity),
    /// Either the data or the log of a member, whose ids only the log tells.
    Part {
        what: String,
        owner: Option<Identity>,
    },
    /// What no member can use, as a clause.
    Foreign(String),
}

fn found(dirs: &Directories) -> Result<Found, Problem> {
    let part = |what: String, owner| Found::Part { what, owner };
    let log = dirs.wal.as_deref().map_or(Ok(Log::Empty), wal_dir::inspect)?;
    Ok(match (content(dirs)?, log) {
        (_, Log::Unusable(what)) | (Content::Foreign(what), _) => Found::Foreign(what),
        (Content::Member(owner), _) if dirs.wal.is_none() => Found::Member(owner),
        // An etcd without the flag uses this directory, whatever lies in the one that the flag names.
        (Content::Member(_), _) => {
            part(format!("a member's data with its write-ahead log in `{}`, not in the `--wal-dir`", wal_dir::USUAL), None)
        }
        (Content::NoLog, Log::Of(owner)) => Found::Member(owner),
        (Content::NoLog, _) if database::unborn(&dirs.data)? => Found::Unborn,
        (Content::NoLog, _) => part("a member's data without its write-ahead log".to_owned(), None),
        (Content::Absent | Content::Empty | Content::NoData(_), Log::Of(owner)) => {
            let Identity { cluster_id, member_id } = owner;
            part(format!("only the write-ahead log of member {member_id} of cluster {cluster_id:x}"), Some(owner))
        }
        (Content::NoData(what), _) | (Content::Absent | Content::Empty, Log::Files(what)) => Found::NoData(what),
        (Content::Absent, Log::Empty) => Found::Absent,
        (Content::Empty, Log::Empty) => Found::Empty,
    })
}

/// What a data directory holds, wherever the log is.
enum Content {
    Absent,
    Empty,
    /// Files, but no member's data. Said as a clause.
    NoData(String),
    /// A member's data without a log.
    NoLog,
    /// A member's data with its log at the usual place.
    Member(Identity),
    /// What no member can use, as a clause.
    Foreign(String),
}

fn content(dirs: &Directories) -> Result<Content, Problem> {
    let path = &dirs.data;
    match look(path)? {
        None => return Ok(Content::Absent),
        Some(found) if found.is_symlink() => return Ok(Content::Foreign("a symbolic link".to_owned())),
        Some(found) if !found.is_dir() => return Ok(Content::Foreign("a file".to_owned())),
        Some(_) => {}
    }
    let mut names = names(path)?;
    // The folder on the way to the log.
    names.retain(|name| !dirs.wal.as_ref().is_some_and(|wal| wal.starts_with(path.join(name))));
    names.retain(|name| name != MEMBER || !seal::is_sealed(path));
    names.retain(|name| name != hold::NAME || hold::find_file(path).is_none());
    if names.is_empty() {
        return Ok(Content::Empty);
    }
    if !names.iter().any(|name| name == MEMBER) {
        // A package's etcd keeps its data one level down.
        if let Some(name) = names.iter().find(|name| path.join(name).join(wal_dir::USUAL).is_dir()) {
            return Ok(Content::NoData(format!("the data of another etcd in `{name}`")));
        }
        return Ok(Content::NoData(format!("no etcd data, but {}", some(&names))));
    }
    Ok(match wal::read_header(&path.join(wal_dir::USUAL)) {
        Ok(header) => Content::Member(header),
        Err(WalError::None) => Content::NoLog,
        Err(error) => Content::Foreign(format!("etcd data, but {error}")),
    })
}

/// Whether no member has begun to use the directories.
pub(super) fn are_new(dirs: &Directories) -> Result<bool, Problem> {
    Ok(matches!(found(dirs)?, Found::Absent | Found::Empty | Found::NoData(_) | Found::Unborn))
}

/// Whether no member's data is in the data directory, whatever the directory of the log holds.
pub(super) fn is_empty(dirs: &Directories) -> Result<bool, Problem> {
    Ok(matches!(content(dirs)?, Content::Absent | Content::Empty))
}

/// Creates the data directory with missing parents and mode 0700, and the folders in it that lead to the log. Returns
/// whether the data directory was missing. etcd itself creates the log's directory. Lifts a seal, and another member's tombstone.
pub(super) fn ensure_all(dirs: &Directories) -> Result<bool, Problem> {
    seal::lift_seal(&dirs.data)?;
    tombstone::lift_stale(dirs)?;
    let made = ensure(&dirs.data)?;
    let above = dirs.wal.as_deref().and_then(Path::parent).filter(|above| above.starts_with(&dirs.data));
    above.map_or(Ok(false), ensure)?;
    Ok(made)
}

/// Removes the directory that [`ensure_all`] has made, unless something is in it.
pub(super) fn remove_made(dirs: &Directories) {
    wal_dir::remove_parents(dirs);
    if let Err(error) = fs::remove_dir(&dirs.data) {
        tracing::warn!("cannot remove the new directory {}: {error}", dirs.data.display());
    }
}

/// Creates the directory and missing parents with mode 0700. Returns whether the directory was missing.
pub fn ensure(path: &Path) -> Result<bool, Problem> {
    let cannot = |e: std::io::Error| refuse(format!("cannot create {}: {e}", path.display()), &[]);
    if look(path)?.is_some() {
        return Ok(false);
    }
    if let Some(parent) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(parent).map_err(cannot)?;
    }
    match DirBuilder::new().mode(0o700).create(path) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(cannot(error)),
    }
}

/// Returns the size in bytes of the database and of snapshots that are being received, or zero if there are none. Files
/// that cannot be read or disappear meanwhile are not counted. Neither is the write-ahead log, because etcd makes its
/// files 64 MB large before there is anything in them.
pub(super) fn size(path: &Path) -> u64 {
    measure(&path.join("member/snap"))
}

/// Returns the size of a file, or of all that is in a directory. What cannot be read counts as empty.
pub(crate) fn measure(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| measure(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |file| file.len()),
    }
}

fn look(path: &Path) -> Result<Option<Metadata>, Problem> {
    match path.symlink_metadata() {
        Ok(found) => Ok(Some(found)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(refuse(format!("cannot access {}: {error}", path.display()), &[])),
    }
}

fn names(path: &Path) -> Result<Vec<String>, Problem> {
    let cannot = |e: std::io::Error| refuse(format!("cannot read {}: {e}", path.display()), &[]);
    let mut names = Vec::new();
    for entry in fs::read_dir(path).map_err(cannot)? {
        names.push(entry.map_err(cannot)?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| !NOT_COUNTED.contains(&name.as_str()) && !name.starts_with(archive::INNER_PREFIX));
    names.sort();
    Ok(names)
}

fn some(names: &[String]) -> String {
    match names {
        [] => "nothing".to_owned(),
        [one] => format!("`{one}`"),
        [one, rest @ ..] => format!("`{one}` and {} more", rest.len()),
    }
}

/// Refuses to discard the data of an etcd that runs.
pub(super) fn refuse_running(data_dir: &Path) -> Problem {
    Problem::new(format!("the member's etcd is running: {} is in use", data_dir.display())).hint("stop it first")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;
    use std::path::PathBuf;

    use super::discard::discard;
    use super::*;

    pub(super) fn made(files: &[&str]) -> (tempfile::TempDir, PathBuf) {
        let above = tempfile::tempdir().unwrap();
        let dir = normal(&above.path().join("data"));
        fs::create_dir(&dir).unwrap();
        for file in files {
            let path = dir.join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "x").unwrap();
        }
        (above, dir)
    }

    fn foreign(files: &[&str]) -> String {
        let (_above, dir) = made(files);
        match inspect(&Directories::of(&dir)).unwrap() {
            DataDir::Foreign { what } => what,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn what_is_not_a_members_data_is_said() {
        assert_eq!(inspect(&Directories::of(Path::new("/no/such/dir"))).unwrap(), DataDir::Absent);
        let (_above, dir) = made(&["lost+found/x"]);
        assert_eq!(inspect(&Directories::of(&dir)).unwrap(), DataDir::Empty);
        assert_eq!(foreign(&["b", "a", "c"]), "no etcd data, but `a` and 2 more");
        assert_eq!(foreign(&["member/snap/db"]), "what an etcd wrote that ended before it had a write-ahead log");
        let what = foreign(&["member/wal/0000000000000000-0000000000000000.wal"]);
        assert_eq!(what, "etcd data, but the write-ahead log's header is damaged: it is cut short");
    }

    #[test]
    fn a_new_directory_is_private_and_can_be_discarded() {
        let above = tempfile::tempdir().unwrap();
        let dir = normal(&above.path().join("a/b"));
        assert_eq!(writable(&dir), Ok(()));
        assert!(ensure(&dir).unwrap());
        assert!(!ensure(&dir).unwrap());
        assert_eq!(fs::metadata(&dir).unwrap().permissions().mode() & 0o777, 0o700);
        assert_eq!(discard(&Directories::of(&dir), true), Ok(()));
        assert!(!dir.exists() && dir.parent().unwrap().exists());
        assert_eq!(discard(&Directories::of(&dir), true), Ok(()), "twice is once");
    }
}
