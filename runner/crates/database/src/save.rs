//! Saves a member's database in a file, as `etcdctl snapshot save` does.

use std::fs::{self, DirEntry, File};
use std::io::{self, BufRead as _, BufReader, Seek as _, Write as _};
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::fs::{Advice, fadvise};
use tempfile::NamedTempFile;
use tokio::time::timeout;

use super::StreamCheck;
use super::receive::{Transfer, unreached};
use super::source_watch::given_up;
use runner_core::cluster::{AlarmKind, BackupSource, MemberStatus};
use runner_core::lockable_file::LockableFile;
use runner_core::ports::Tell;
use runner_core::{Problem, human};
use runner_etcd::EtcdCluster;
use runner_launch::blocking;

const READ_BYTES: usize = 1 << 20;

/// The end of an unfinished file's name.
const UNFINISHED: &str = ".runner-unfinished";

/// How old an unfinished file must be to be removed. A new one is locked a moment after it was created.
const ABANDONED: Duration = Duration::from_secs(60);

/// How long a write may take. Meanwhile the source keeps all old pages.
const HANGS: Duration = Duration::from_secs(60);

/// The percentage of its quota at which the source's database ends a copy of it. Somebody may want to save a database that is
/// almost full.
const FULL: u64 = 98;

/// Saves the member's database, and returns its size in bytes. `etcdutl snapshot restore` reads the file. It appears under its
/// name once it is complete and on the disk; only this user can read it, as it may hold secrets. `tell` gets the bytes so far,
/// and all.
///
/// This proves that the database arrived as it was sent, and not that the member's own data is whole.
///
/// # Errors
///
/// Fails if the file exists or cannot be written, if the database does not arrive completely, or if the source runs out of
/// space meanwhile.
pub async fn save(cluster: &EtcdCluster, source: &BackupSource, file: &Path, tell: Tell<'_>) -> Result<u64, Problem> {
    if file.exists() {
        return Err(Problem::new(format!("{} exists already", file.display())).hint("give another name"));
    }
    let before = cluster.status_and_quota(&source.endpoint).await.map_err(|error| unreached(&error))?;
    let quota = cluster.quota(&source.endpoint).await.and_then(|bytes| u64::try_from(bytes).ok());
    let watch = given_up(cluster, source, |now, reported| check_space(source, &before.0, &now, reported.or(quota)));
    let cannot = |error: io::Error| Problem::new(format!("cannot write {}: {error}", file.display()));
    let (draft, length) = tokio::select! {
        biased;
        received = receive(cluster, source, file, tell, &cannot) => received?,
        error = watch => return Err(error),
    };
    let (path, folder) = (file.to_owned(), folder(file));
    let kept = blocking(move || {
        draft.as_file().sync_all()?;
        // etcd's tools lock a database that they open.
        drop(LockableFile::from(draft.persist_noclobber(path).map_err(|error| error.error)?));
        File::open(folder)?.sync_all()
    });
    kept.await.map_err(cannot)?;
    Ok(length)
}

/// Whether a saved database ends with the checksum of its data.
///
/// # Errors
///
/// Fails if the file cannot be read.
pub fn is_whole(path: &Path) -> io::Result<bool> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut reader = BufReader::with_capacity(READ_BYTES, file);
    let mut check = StreamCheck::default();
    loop {
        let piece = reader.fill_buf()?;
        let size = piece.len();
        if size == 0 {
            return Ok(check.finish().is_ok());
        }
        if check.push(piece, length.saturating_sub(check.length() + size as u64)).is_err() {
            return Ok(false);
        }
        reader.consume(size);
    }
}

/// Fails if the source has run out of space since the copy began, or is about to.
fn check_space(source: &BackupSource, before: &MemberStatus, now: &MemberStatus, quota: Option<u64>) -> Result<(), Problem> {
    let is_near_quota = quota.is_some_and(|quota| u128::from(now.db_size) * 100 >= u128::from(quota) * u128::from(FULL));
    let is_filling_up = nospace(now) || (is_near_quota && now.db_size > before.db_size);
    // If it was full already, nobody can write, and the database does not grow.
    if nospace(before) || !is_filling_up {
        return Ok(());
    }

    let size = quota.map_or_else(|| human::bytes(now.db_size), |quota| human::bytes_of(now.db_size, quota));
    let text = match is_near_quota {
        true => format!("{} is running out of space ({size}), and saving its database makes it grow", source.name),
        false => format!("the alarm NOSPACE was raised while the database of {} ({size}) was being saved", source.name),
    };
    Err(Problem::new(text).hint("compact and defragment the database first"))
}

fn folder(file: &Path) -> PathBuf {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new(".")).to_owned()
}

fn nospace(status: &MemberStatus) -> bool {
    status.alarms().iter().any(|alarm| alarm.kind == AlarmKind::Nospace)
}

/// Writes the whole database into a draft, and returns that with its length.
async fn receive(
    cluster: &EtcdCluster,
    source: &BackupSource,
    file: &Path,
    tell: Tell<'_>,
    cannot: &(dyn Fn(io::Error) -> Problem + Sync),
) -> Result<(NamedTempFile, u64), Problem> {
    let place = folder(file);
    let draft = blocking(move || draft(&place)).await.map_err(cannot)?;
    let shared = Arc::new(Mutex::new(draft.as_file().try_clone().map_err(cannot)?));
    let write = |bytes: Vec<u8>| {
        let file = Arc::clone(&shared);
        async move {
            let writing = move || append(&mut file.lock(), &bytes).map(|()| bytes);
            let hangs = |_| io::Error::new(io::ErrorKind::TimedOut, "the disk has not answered for a minute");
            let written = timeout(HANGS, blocking(writing)).await.map_err(hangs).flatten();
            written.map_err(cannot)
        }
    };
    let transfer = Transfer::begin(cluster, source).await?;
    let length = transfer.write_all(write, tell).await?;
    Ok((draft, length))
}

fn append(file: &mut File, bytes: &[u8]) -> io::Result<()> {
    let offset = file.stream_position()?;
    file.write_all(bytes)?;
    // Linux starts to write these pages, and keeps them because they are dirty. The disk then works while more arrives, and the
    // final sync has little left to do.
    if let Some(length) = NonZeroU64::new(bytes.len() as u64) {
        let _ = fadvise(&*file, offset, Some(length), Advice::DontNeed);
    }
    Ok(())
}

/// Creates an unfinished file, which is locked while a process writes to it.
fn draft(folder: &Path) -> io::Result<NamedTempFile> {
    for entry in fs::read_dir(folder)?.flatten() {
        // Another user's file cannot be removed, and is in nobody's way.
        let _ = remove_abandoned(&entry);
    }
    let draft = tempfile::Builder::new().prefix(".").suffix(UNFINISHED).tempfile_in(folder)?;
    // Not every file system has locks. Without them, nobody removes the file.
    let _ = draft.as_file().try_lock();
    Ok(draft)
}

/// Removes an unfinished file whose process was killed.
fn remove_abandoned(entry: &DirEntry) -> io::Result<()> {
    let unfinished = entry.file_name().to_string_lossy().ends_with(UNFINISHED) && entry.file_type()?.is_file();
    if unfinished && entry.metadata()?.modified()?.elapsed().is_ok_and(|age| age > ABANDONED) {
        File::options().append(true).open(entry.path())?.try_lock()?;
        fs::remove_file(entry.path())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn only_what_a_killed_process_has_left_is_removed() {
        let folder = tempfile::tempdir().unwrap();
        let running = draft(folder.path()).unwrap();
        let left = folder.path().join(format!(".abc{UNFINISHED}"));
        let new = folder.path().join(format!(".def{UNFINISHED}"));
        let other = folder.path().join(".abc.db");
        [&left, &new, &other].into_iter().for_each(|path| fs::write(path, "x").unwrap());
        for path in [running.path(), &left, &other] {
            let file = File::options().append(true).open(path).unwrap();
            file.set_modified(SystemTime::now() - 2 * ABANDONED).unwrap();
        }
        let next = draft(folder.path()).unwrap();
        assert!(!left.exists());
        assert!([running.path(), next.path(), &new, &other].iter().all(|path| path.exists()));
    }
}
