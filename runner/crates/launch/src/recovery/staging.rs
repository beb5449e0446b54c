//! The new data of a recovery, from its preparation beside the old data until it takes that one's place.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use runner_core::diagnosis::Fence;
use runner_core::ports::{DataDir, MemberSpec};
use runner_core::{Problem, human};
use tokio::process::Command;

use super::{PrivateEtcd, Programs};
use crate::data_dir::{self, DATABASE, Directories, MEMBER, UNFINISHED, locks, measure, wal, wal_dir};
use crate::process_table::{self, Process};
use crate::program::EtcdProgram;
use crate::{Installation, blocking, flags, log};

/// The space that etcd takes for two segments of its log.
const LOG_RESERVE_BYTES: u64 = 128_000_000;

/// The folder of the database and the snapshot files in a data directory.
const SNAPSHOTS: &str = "member/snap";

/// The last minor version of etcd that starts its raft log from a snapshot file. Later ones read the database instead.
const LAST_MINOR_WITH_SNAPSHOT_FILES: u32 = 6;

/// The directories of a member, and those in which its new data is prepared. Each pair is on one
/// file system, so that the exchange only renames.
#[derive(Clone)]
pub struct Staging {
    live: Directories,
    staged: Directories,
}

/// Whether this is a member's own database, which has no checksum. Any other file without one was cut short.
pub fn is_member_database(path: &Path) -> bool {
    path.ends_with(DATABASE)
}

impl Staging {
    /// Returns the directories for this member. Creates nothing.
    pub fn of(installation: &Installation) -> Self {
        Self::beside(installation.member().directories())
    }

    fn beside(live: Directories) -> Self {
        let data = live.data.join(UNFINISHED);
        // A folder beside a log in the data directory would count as the data of somebody else.
        let stage_log = |wal: &PathBuf| match wal.starts_with(&live.data) {
            true => data.join("wal"),
            false => wal.with_added_extension("copy"),
        };
        Self { staged: Directories { wal: live.wal.as_ref().map(stage_log), data }, live }
    }

    /// Returns the path of the member's present database.
    pub fn live_database(&self) -> PathBuf {
        self.live.data.join(DATABASE)
    }

    /// Returns the path of the prepared database.
    pub fn staged_database(&self) -> PathBuf {
        self.staged.data.join(DATABASE)
    }

    /// Returns whose data is prepared.
    pub async fn inspect(&self) -> Result<DataDir, Problem> {
        data_dir::inspected(self.staged.clone()).await
    }

    /// Returns whose data is in the data directory.
    pub fn inspect_live(&self) -> Result<DataDir, Problem> {
        data_dir::inspect(&self.live)
    }

    /// Returns the index of the last write in the member's log. A log that cannot be read may have any.
    pub fn find_last_write(&self) -> u64 {
        wal::find_last_write(&self.locate_live_log()).unwrap_or(u64::MAX)
    }

    /// Returns one of the keys that the member has in etcd's v2 store.
    pub fn find_v2_key(&self) -> Option<String> {
        wal::list_v2_keys(&self.locate_live_log(), &self.live.data.join(SNAPSHOTS)).pop_first()
    }

    /// Whether the member's data is as etcdutl has restored it, and [`Self::accept_restore`] has not seen that restore.
    pub fn is_new_restore(&self) -> bool {
        wal::is_new_restore(&self.locate_live_log(), &self.live.data.join(SNAPSHOTS))
    }

    /// Whether the member's data is as etcdutl has restored it.
    pub fn is_unused_restore(&self) -> bool {
        wal::is_unused_restore(&self.locate_live_log())
    }

    /// Whether the member may have followed a quorum. A new or restored log has one entry for each of its `members`.
    pub fn may_have_served(&self, members: usize) -> bool {
        wal::has_commit_after(&self.locate_live_log(), members as u64).unwrap_or(true)
    }

    /// Notes beside the member's log that its restore has passed the checks.
    pub fn accept_restore(&self) -> Result<(), Problem> {
        let folder = self.locate_live_log();
        wal::accept_restore(&folder, &self.live.data.join(SNAPSHOTS))
            .map_err(|error| Problem::new(format!("cannot write in {}: {error}", folder.display())))
    }

    fn locate_live_log(&self) -> PathBuf {
        self.live.wal.clone().unwrap_or_else(|| self.live.data.join(wal_dir::USUAL))
    }

    /// Fails if a disk is mounted in the member's data. It would move with the old data, and hide the new after a reboot.
    pub fn check_mounts(&self) -> Result<(), Problem> {
        let inner = [MEMBER, wal_dir::USUAL, SNAPSHOTS].map(|folder| self.live.data.join(folder));
        match inner.iter().chain(&self.live.wal).find(|folder| wal_dir::is_mount_point(folder)) {
            None => Ok(()),
            Some(folder) => Err(Problem::new(format!("a disk is mounted at {}, so runner cannot exchange the data", folder.display()))
                .hint("stop etcd, copy that directory aside, and unmount the disk, also in /etc/fstab; then put the copy in its place")),
        }
    }

    /// Fails if the data directory has no room for this snapshot, or else for a copy of the member's data. With
    /// `bumps_copy`, the copy's database is there twice for a moment.
    pub async fn check_room(&self, snapshot: Option<&Path>, bumps_copy: bool) -> Result<(), Problem> {
        let source = snapshot.map_or_else(|| self.live.data.join(MEMBER), Path::to_owned);
        let for_bump = if bumps_copy { 2 * measure(&self.live_database()) } else { 0 };
        let needed = measure(&source).max(for_bump) + LOG_RESERVE_BYTES;
        let free = data_dir::free_space(&self.live.data).await.map(|free| free + measure(&self.staged.data));
        match free.filter(|free| *free < needed) {
            None => Ok(()),
            Some(free) => Err(Problem::new(format!(
                "{} has {} free, and the new data needs {} beside the old",
                self.live.data.display(),
                human::bytes(free),
                human::bytes(needed)
            ))
            .hint("make room on that disk; runner keeps the old data")),
        }
    }

    /// Removes the prepared data, and ends the programs that a killed runner has left working on it.
    pub async fn discard(&self, programs: &Programs) -> Result<(), Problem> {
        for program in [&programs.etcd].into_iter().chain(&programs.etcdutl) {
            for pid in process_table::find(&self.staged.data, program) {
                if let Some(process) = Process::hold(pid, &self.staged.data, program)? {
                    process.end().await?;
                }
            }
        }
        self.remove_staged()?;
        remove_folder(&self.forced_folder())
    }

    /// Returns where the forced copy's database is while it is restored.
    fn forced_folder(&self) -> PathBuf {
        self.staged.data.with_added_extension("forced")
    }

    fn remove_staged(&self) -> Result<(), Problem> {
        let unfinished_log = self.staged.wal.as_ref().map(|wal| wal.with_added_extension("tmp"));
        [&self.staged.data]
            .into_iter()
            .chain(&self.staged.wal)
            .chain(&unfinished_log)
            .try_for_each(|folder| remove_folder(folder))
    }

    /// Copies the stopped member's data.
    pub async fn copy_live(&self) -> Result<(), Problem> {
        let own = self.clone();
        blocking(move || {
            locks::require_unused(&own.live)?;
            data_dir::ensure(&own.staged.data)?;
            let copy =
                |(staged, live): (PathBuf, PathBuf)| copy_tree(&live, &staged).map_err(|e| describe("copy", &live, &e));
            own.list_parts().into_iter().try_for_each(copy)
        })
        .await
    }

    /// Restores a snapshot as a cluster of this one member, with its revision raised by `bump`.
    /// `token` makes the ids differ from those of every other cluster. Dropping the future kills etcdutl.
    pub async fn restore(
        &self,
        programs: &Programs,
        snapshot: &Path,
        spec: &MemberSpec,
        token: &str,
        bump: u64,
    ) -> Result<(), Problem> {
        let program = programs.etcdutl.as_deref().ok_or("no etcdutl was chosen for this recovery")?;
        data_dir::ensure(&self.live.data)?;
        let mut command = Command::new(program);
        crate::keep_environment_away(command.as_std_mut());
        command.args(["snapshot", "restore"]).arg(snapshot).args([
            format!("--data-dir={}", self.staged.data.display()),
            format!("--name={}", spec.name),
            format!("--initial-cluster={}", flags::initial_cluster(spec)),
            format!("--initial-advertise-peer-urls={}", spec.peer_urls.join(",")),
            format!("--initial-cluster-token={token}"),
            format!("--bump-revision={bump}"),
            "--mark-compacted".to_owned(),
        ]);
        command.args(self.staged.wal.as_ref().map(|wal| format!("--wal-dir={}", wal.display())));
        command.args(is_member_database(snapshot).then_some("--skip-hash-check"));
        command.stdin(Stdio::null()).process_group(0).kill_on_drop(true);

        let output = command.output().await.map_err(|error| describe("run", program, &error))?;
        if output.status.success() {
            return self.check_restored_files(program, &programs.etcd).await;
        }
        let reason =
            log::last(&String::from_utf8_lossy(&output.stderr), 1).pop().unwrap_or_else(|| output.status.to_string());
        // It prints both checksums as lists of numbers.
        let reason = if reason.contains("expected sha256") { "its checksum does not match" } else { &reason };
        Err(Problem::new(format!("etcdutl cannot restore {}: {reason}", snapshot.display()))
            .hint("if the file is damaged, fetch it again, or use an older snapshot"))
    }

    /// Fails if the restored data lacks its snapshot file, and this etcd needs one. Such an etcd starts all the same, but
    /// then sends only its log to a new member, which lacks every restored key.
    async fn check_restored_files(&self, etcdutl: &Path, etcd: &Path) -> Result<(), Problem> {
        let folder = self.staged.data.join(SNAPSHOTS);
        let entries = folder.read_dir().map_err(|error| describe("read", &folder, &error))?;
        if entries.flatten().any(|entry| entry.path().extension().is_some_and(|extension| extension == "snap")) {
            return Ok(());
        }
        let version = EtcdProgram::new(etcd).version().await?;
        if version.minor > LAST_MINOR_WITH_SNAPSHOT_FILES {
            return Ok(());
        }
        Err(Problem::new(format!("{} has written no .snap file, which etcd {version} needs", etcdutl.display()))
            .hint(format!("pass the etcdutl of etcd 3.{} as --etcdutl", version.minor)))
    }

    /// Replaces the prepared data by a restore of its own database: etcd has no other way to raise a revision.
    pub async fn bump(&self, programs: &Programs, spec: &MemberSpec, token: &str, bump: u64) -> Result<(), Problem> {
        let folder = self.forced_folder();
        fs::rename(&self.staged.data, &folder).map_err(|error| describe("rename", &self.staged.data, &error))?;
        self.remove_staged()?;
        remove_folder(&folder.join(wal_dir::USUAL))?;
        self.restore(programs, &folder.join(DATABASE), spec, token, bump).await?;
        remove_folder(&folder)
    }

    /// Writes a fence into the data that was just restored.
    pub fn write_fence(&self, fence: &Fence) -> Result<(), Problem> {
        let folder = self.staged.wal.clone().unwrap_or_else(|| self.staged.data.join(wal_dir::USUAL));
        wal::write_fence(&folder, fence).map_err(|error| describe("write the fence into", &folder, &error))
    }

    /// Starts etcd from the prepared data. With `is_forced`, that drops the other members.
    pub async fn start_etcd(
        &self,
        programs: &Programs,
        spec: &MemberSpec,
        is_forced: bool,
        log_file: &Path,
    ) -> Result<PrivateEtcd, Problem> {
        PrivateEtcd::start(&programs.etcd, &self.staged, spec, is_forced, log_file).await
    }

    /// Gives the prepared data to the owner of the old data, or else of the data directory, and writes it to the disk.
    pub async fn seal(&self) -> Result<(), Problem> {
        let own = self.clone();
        blocking(move || {
            let old = own.live.data.join(MEMBER).metadata();
            let owner =
                old.or_else(|_| own.live.data.metadata()).map_err(|error| describe("access", &own.live.data, &error))?;
            let seal = |folder: &PathBuf| {
                seal_tree(folder, &owner).and_then(|()| sync_parent(folder)).map_err(|e| describe("write", folder, &e))
            };
            [&own.staged.data].into_iter().chain(&own.staged.wal).try_for_each(seal)
        })
        .await
    }

    /// Whether all prepared folders are there, and none has moved yet.
    pub fn is_prepared(&self) -> bool {
        self.list_parts().iter().all(|(staged, _)| staged.exists())
    }

    /// Returns the places to which an exchange with this `time` has moved old data.
    pub fn find_old_data(&self, time: &str) -> Vec<PathBuf> {
        data_dir::find_archives(&self.live, time)
    }

    /// Moves the old data aside, under a name with `time`, and the prepared data into its place.
    /// Returns where the old data is. Continues where an interrupted call has ended.
    pub fn exchange(&self, time: &str) -> Result<Vec<PathBuf>, Problem> {
        data_dir::hold::replace_tombstone(&self.live.data)?;
        // Once one part has moved, what is in place is new.
        if self.is_prepared() {
            for place in data_dir::archive_at(&self.live, time)? {
                let folder = if place.is_dir() { &place } else { &self.live.data };
                let synced = File::open(folder).and_then(|folder| folder.sync_all()).and_then(|()| sync_parent(&place));
                synced.map_err(|error| describe("write", &place, &error))?;
            }
        }
        for (staged, live) in self.list_parts().iter().filter(|(staged, _)| staged.exists()) {
            data_dir::ensure_all(&self.live)?;
            fs::rename(staged, live).and_then(|()| sync_parent(live)).map_err(|error| describe("rename", staged, &error))?;
        }
        // An empty folder that stays does no harm.
        let _ = fs::remove_dir(&self.staged.data);
        Ok(self.find_old_data(time))
    }

    /// Returns each prepared folder with the one whose place it takes. The log is first: etcd
    /// would take a database without a log for a member that has never started.
    fn list_parts(&self) -> Vec<(PathBuf, PathBuf)> {
        let log = self.staged.wal.clone().zip(self.live.wal.clone());
        log.into_iter().chain([(self.staged.data.join(MEMBER), self.live.data.join(MEMBER))]).collect()
    }
}

fn remove_folder(folder: &Path) -> Result<(), Problem> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(describe("remove", folder, &error)),
        _ => Ok(()),
    }
}

fn describe(act: &str, path: &Path, error: &io::Error) -> Problem {
    Problem::new(format!("cannot {act} {}: {error}", path.display()))
}

/// Follows links, so that etcd writes to no file of the original.
fn copy_tree(source: &Path, target: &Path) -> io::Result<()> {
    if !source.is_dir() {
        return fs::copy(source, target).map(drop);
    }
    DirBuilder::new().mode(0o700).create(target)?;
    fs::read_dir(source)?.try_for_each(|entry| {
        let name = entry?.file_name();
        copy_tree(&source.join(&name), &target.join(&name))
    })
}

fn seal_tree(path: &Path, owner: &fs::Metadata) -> io::Result<()> {
    let found = path.symlink_metadata()?;
    if found.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| seal_tree(&entry?.path(), owner))?;
    }
    if found.uid() != owner.uid() && rustix::process::geteuid().is_root() {
        lchown(path, Some(owner.uid()), Some(owner.gid()))?;
    }
    File::open(path)?.sync_all()
}

fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(path.parent().unwrap_or(path))?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: &str = "20260101T000000000Z";

    fn fill(folder: &Path, text: &str) {
        fs::create_dir_all(folder).unwrap();
        fs::write(folder.join("file"), text).unwrap();
    }

    fn count_files(path: &Path, text: &str) -> usize {
        match fs::read_dir(path) {
            Ok(entries) => entries.map(|entry| count_files(&entry.unwrap().path(), text)).sum(),
            Err(_) => usize::from(fs::read_to_string(path).unwrap() == text),
        }
    }

    #[test]
    fn an_exchange_ends_from_every_state_that_a_kill_can_leave() {
        for wal in [None, Some("fast/wal"), Some("data/logs/wal")] {
            for done in 0..=4 {
                let root = tempfile::tempdir().unwrap();
                let live = Directories { data: root.path().join("data"), wal: wal.map(|wal| root.path().join(wal)) };
                let staging = Staging::beside(live.clone());
                let parts = staging.list_parts();
                for (staged, live) in &parts {
                    fill(staged, "new");
                    fill(live, "old");
                }

                if done >= 1 {
                    data_dir::archive_at(&Directories::of(&live.data), TIME).unwrap();
                }
                if done >= 2 {
                    data_dir::archive_at(&live, TIME).unwrap();
                }
                for (staged, live) in parts.iter().take(done.max(2) - 2) {
                    fs::rename(staged, live).unwrap();
                }

                let places = staging.exchange(TIME).unwrap();
                assert!(parts.iter().all(|(_, live)| count_files(live, "new") == 1), "{wal:?} after {done}");
                let kept: usize = places.iter().map(|place| count_files(place, "old")).sum();
                assert_eq!(kept, parts.len(), "{wal:?} after {done}");
                assert!(!staging.staged.data.exists());
            }
        }
    }
}
