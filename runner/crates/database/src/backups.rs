//! A folder with backups of clusters' databases.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use parking_lot::Mutex;
use runner_core::cluster::{BackupSource, Cluster};
use runner_core::ports::{Backup, Backups, Tell};
use runner_core::{Problem, clock, human, owned};
use runner_etcd::EtcdCluster;
use runner_launch::{blocking, free_space};
use rustix::fs::{FileType, OFlags};

use super::receive::unreached;
use super::save::{is_whole, save};

/// The time in a file's name, with milliseconds: several nodes may use the same folder.
const TIME: &str = "%Y%m%dT%H%M%S%.3fZ";

/// How much lower the index may be than in the last backup of the same generation: two nodes may make theirs at the same time.
const SLACK: u64 = 1_000;

/// Keeps the newest backups of each cluster in a folder, named `<cluster id>-<generation>-<time>-<raft index>.db`.
///
/// A cluster that was lost and bootstrapped anew on the same nodes has its old id (`computeMemberID` and `genID`,
/// server/etcdserver/api/membership). Its log began anew, so its index is lower than in the last backup from before. That may be the
/// last one of the lost data. So backups of an earlier generation are neither used nor removed.
pub struct BackupFolder {
    cluster: Arc<EtcdCluster>,
    folder: PathBuf,
    keep: usize,
    max_age: Duration,
    verified: Mutex<Option<FileVersion>>,
}

/// A file with its size and the time of its last change.
type FileVersion = (PathBuf, u64, SystemTime);

/// A backup in the folder.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Kept {
    made: Timestamp,
    generation: u32,
    /// The last entry that the source had applied.
    index: u64,
    file: PathBuf,
}

impl BackupFolder {
    /// Keeps this many backups, and makes no new one if the newest is no older than `max_age`. Does nothing yet.
    pub fn new(cluster: Arc<EtcdCluster>, folder: PathBuf, keep: usize, max_age: Duration) -> Self {
        Self { cluster, folder, keep, max_age, verified: Mutex::default() }
    }

    /// Returns the newest of these backups and its age, if that is new enough.
    fn new_enough<'a>(&self, kept: &'a [Kept], now: Timestamp) -> Option<(&'a Kept, Duration)> {
        let newest = kept.last()?;
        // The clock may have been set back since.
        let age = Duration::try_from(now.duration_since(newest.made)).ok()?;
        (age <= self.max_age).then_some((newest, age))
    }

    /// Returns the backup's size if it is whole. A file that this run has read or written, and that is unchanged, is not read again.
    async fn verify(&self, file: &Path) -> Option<u64> {
        let version = read_version(file)?;
        let is_known = self.verified.lock().as_ref() == Some(&version);
        let path = file.to_owned();
        if !is_known && !blocking(move || is_whole(&path)).await.unwrap_or(false) {
            return None;
        }
        self.remember(file);
        Some(version.1)
    }

    fn remember(&self, file: &Path) {
        *self.verified.lock() = read_version(file);
    }

    fn cannot(&self, error: &io::Error) -> Problem {
        let folder = self.folder.display();
        let hint = match error.kind() {
            io::ErrorKind::NotFound => format!("create the directory above {folder}"),
            io::ErrorKind::PermissionDenied => {
                format!("{folder} must belong to the user that runs runner, and nobody else may write to it")
            }
            _ => return Problem::new(format!("cannot keep backups in {folder}: {error}")),
        };
        Problem::new(format!("cannot keep backups in {folder}: {error}")).hint(hint)
    }
}

#[async_trait]
impl Backups for BackupFolder {
    async fn preflight(&self, cluster: u64, source: &BackupSource) -> Result<(), Problem> {
        let (folder, now) = (self.folder.clone(), clock::now());
        let there = blocking(move || match open(&folder) {
            // It is made with the first backup.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                folder.parent().map_or(Ok(()), |above| fs::metadata(above).map(drop)).map(|()| Vec::new())
            }
            opened => opened.and_then(|_| kept(&folder, cluster)),
        });
        let there = there.await.map_err(|error| self.cannot(&error))?;
        let needed = source.db_size;
        match free_space(&self.folder).await {
            Some(free) if free < needed && self.new_enough(&there, now).is_none() => {
                let (free, folder, needed) = (human::bytes(free), self.folder.display(), human::bytes(needed));
                Err(Problem::new(format!("{free} are free for backups in {folder}, and the database has {needed}"))
                    .hint("free some space, or set another directory in the policy's spec.backup"))
            }
            _ => Ok(()),
        }
    }

    async fn make(&self, cluster: u64, source: &BackupSource, tell: Tell<'_>) -> Result<Backup, Problem> {
        let status = self.cluster.status(&source.endpoint).await.map_err(|error| unreached(&error))?;
        let (folder, now, index) = (self.folder.clone(), clock::now(), status.raft_applied_index);
        let before = blocking(move || made(&folder).and_then(|()| kept(&folder, cluster))).await;
        let mut before = before.map_err(|error| self.cannot(&error))?;
        let generation = generation(&before, index);
        before.retain(|backup| backup.generation == generation);
        while let Some((newest, age)) = self.new_enough(&before, now) {
            let file = newest.file.clone();
            if let Some(bytes) = self.verify(&file).await {
                return Ok(Backup { file, bytes, age: Some(age) });
            }
            // It stays for the operator to look at, and takes no whole backup's place.
            tracing::warn!("the backup {} is damaged, and is not used", file.display());
            before.pop();
        }
        let file = self.folder.join(format!("{cluster:016x}-{generation}-{}-{index}.db", now.strftime(TIME)));
        let bytes = save(&self.cluster, source, &file, tell).await?;
        self.remember(&file);
        before.truncate((before.len() + 1).saturating_sub(self.keep));
        let removed = blocking(move || before.iter().try_for_each(|old| gone(&old.file)));
        removed.await.map_err(|error| self.cannot(&error))?;
        Ok(Backup { file, bytes, age: None })
    }
}

fn read_version(file: &Path) -> Option<FileVersion> {
    let metadata = fs::metadata(file).ok().filter(fs::Metadata::is_file)?;
    Some((file.to_owned(), metadata.len(), metadata.modified().ok()?))
}

/// Removes a file. Another node that uses the same folder may have done so already.
fn gone(file: &Path) -> io::Result<()> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Opens the folder if only this user can write to it.
fn open(folder: &Path) -> io::Result<File> {
    let flags = (OFlags::DIRECTORY | OFlags::NOFOLLOW).bits();
    let opened = OpenOptions::new().read(true).custom_flags(flags.cast_signed()).open(folder)?;
    owned::ours(&opened, FileType::Directory).map(|()| opened)
}

/// Makes the folder if it does not exist, and checks it.
fn made(folder: &Path) -> io::Result<()> {
    match DirBuilder::new().mode(0o700).create(folder) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => open(folder).map(drop),
    }
}

/// Returns the backups of this cluster and of its earlier generations, the oldest first.
fn kept(folder: &Path, cluster: u64) -> io::Result<Vec<Kept>> {
    let prefix = format!("{cluster:016x}-");
    let read = |file: PathBuf| {
        let name = file.file_name()?.to_str()?.strip_prefix(&prefix)?.strip_suffix(".db")?;
        let [generation, time, index] = name.split('-').collect::<Vec<_>>().try_into().ok()?;
        let made = TimeZone::UTC.to_timestamp(DateTime::strptime(TIME, time).ok()?).ok()?;
        Some(Kept { made, generation: generation.parse().ok()?, index: index.parse().ok()?, file })
    };
    let mut kept = Vec::new();
    for entry in fs::read_dir(folder)? {
        kept.extend(read(entry?.path()));
    }
    kept.sort();
    Ok(kept)
}

/// Returns the generation of a cluster that has applied this many entries, and has these backups.
fn generation(kept: &[Kept], index: u64) -> u32 {
    let Some(last) = kept.last() else { return 1 };
    last.generation.saturating_add(u32::from(last.index > index.saturating_add(SLACK)))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn only_backups_of_the_same_cluster_are_found() {
        let folder = tempfile::tempdir().unwrap();
        let names = [
            "00000000000000a1-1-20261224T101500.007Z-9000.db",
            "00000000000000a1-1-20261223T235959.000Z-20.db",
            "00000000000000b2-1-20261224T101500.000Z-7.db",
            "00000000000000a1-1-20261224T101500.007Z-900.db.part",
            "00000000000000a1-1-yesterday-1.db",
            "mine.db",
        ];
        names.iter().for_each(|name| fs::write(folder.path().join(name), "").unwrap());
        let found = kept(folder.path(), 0xa1).unwrap();
        let files: Vec<_> = found.iter().map(|kept| kept.file.clone()).collect();
        assert_eq!(files, [folder.path().join(names[1]), folder.path().join(names[0])]);
        // A cluster with a much shorter log was bootstrapped anew.
        assert_eq!([9_001, 8_500, 500].map(|index| generation(&found, index)), [1, 1, 2]);
        assert_eq!(generation(&[], 500), 1);
    }

    #[test]
    fn a_folder_that_others_can_write_to_is_refused() {
        let above = tempfile::tempdir().unwrap();
        let folder = above.path().join("backups");
        made(&folder).unwrap();
        assert_eq!(fs::metadata(&folder).unwrap().permissions().mode() & 0o777, 0o700);
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
        assert_eq!(made(&folder).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        assert_eq!(made(&above.path().join("a/b")).unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}
