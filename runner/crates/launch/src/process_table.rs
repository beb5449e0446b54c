//! Finds the member's process by what it is, and ends it.
//!
//! Anybody can give a process a name, arguments and variables. They count only if its user could change the data anyway.
//!
//! There is no file with a process id: it would be wrong after a reboot, and missing if runner was killed before it had
//! written the file.

use std::fs::{self, File};
use std::io::Read;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use procfs::FromRead as _;
use procfs::process::Stat;
use rustix::io::Errno;
use rustix::param::clock_ticks_per_second;
use rustix::process::{
    Pid, PidfdFlags, Signal, WaitId, WaitIdOptions, WaitIdStatus, kill_process, pidfd_open, pidfd_send_signal, waitid,
};
use rustix::time::{ClockId, clock_gettime};
use tokio::io::unix::AsyncFd;

use super::data_dir::{Directories, locks, wal_dir};
use super::flags::{self, WAL_DIR};
use super::{process_proof, refuse};
use runner_core::Problem;
use runner_core::ports::Identity;

/// The environment variable that runner sets for a member that it starts. Before the member has a write-ahead log,
/// nothing else tells a later runner whose process it is.
pub(super) const MARK: &str = "RUNNER_MEMBER";

/// How long etcd may take to exit after SIGTERM: a leader first hands over its leadership, a follower syncs its
/// database.
const GENTLE: Duration = Duration::from_secs(10);

/// How long the kernel may take to end it after SIGKILL. Only a process that hangs in a disk driver needs longer.
const HARD: Duration = Duration::from_secs(10);

/// How often a process without a pidfd is looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A process, held by a pidfd: signals never reach another process that was given the same id later.
pub(super) struct Process {
    pid: Pid,
    /// `None` before Linux 5.3. The start time then tells the process from a later one.
    handle: Option<AsyncFd<OwnedFd>>,
    started: Option<Duration>,
}

/// Returns the value of [`MARK`] for this member's process.
pub(super) fn mark(whose: &Identity) -> String {
    format!("{} of cluster {:x}", whose.member_id, whose.cluster_id)
}

/// Returns the ids of all running etcd processes that use this data directory, whoever started them. Zombies are not
/// included, because they have no command line.
pub(super) fn find(data_dir: &Path, program: &Path) -> Vec<Pid> {
    let named: Vec<_> = list_ids().filter(|pid| is_started_for(*pid, data_dir, program)).collect();
    // Reading every process's open files takes long on a busy node.
    if !named.is_empty() || !locks::is_database_locked(data_dir) {
        return named;
    }
    list_ids().filter(|pid| process_proof::holds_data(*pid, data_dir)).collect()
}

/// If the program is a script, returns the ids of the processes that run it for this data directory. It may take long
/// before it starts etcd.
pub(super) fn find_scripts(data_dir: &Path, program: &Path) -> Vec<Pid> {
    let mut magic = [0; 2];
    if File::open(program).and_then(|mut file| file.read_exact(&mut magic)).is_err() || magic != *b"#!" {
        return Vec::new();
    }
    list_ids().filter(|pid| is_running_script(*pid, data_dir, program)).collect()
}

pub(super) fn list_ids() -> impl Iterator<Item = Pid> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| Pid::from_raw(entry.file_name().to_str()?.parse().ok()?))
}

/// The kernel puts a script's path after its interpreter and at most one argument (execve(2)). The data directory counts
/// only as a flag: an editor of the script may have inherited `ETCD_DATA_DIR`.
fn is_running_script(pid: Pid, data_dir: &Path, script: &Path) -> bool {
    let proc = PathBuf::from(format!("/proc/{pid}"));
    let arguments = arguments_of(&proc).unwrap_or_default();
    arguments.iter().skip(1).take(2).any(|argument| Path::new(argument) == script)
        && flags::last(&arguments, "data-dir").is_some_and(|theirs| same_dir(&proc, Path::new(theirs), data_dir))
        && process_proof::is_trusted(&proc, Some(data_dir))
}

/// Returns the arguments of each running process of this program, beginning with the program itself.
pub(super) fn arguments(program: &str) -> Vec<Vec<String>> {
    of_program(program).into_iter().map(|(_, arguments)| arguments).collect()
}

/// Returns the processes of this program, as folders of /proc with their arguments. Processes in another PID namespace,
/// such as those of most containers, are not included.
fn of_program(program: &str) -> Vec<(PathBuf, Vec<String>)> {
    let namespace = |folder: &Path| fs::read_link(folder.join("ns/pid")).ok();
    let own = namespace(Path::new("/proc/self"));
    // A process whose namespace cannot be read is included.
    let is_here = |folder: &Path| namespace(folder).is_none_or(|theirs| own.as_ref().is_none_or(|own| *own == theirs));
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path());
    let with_arguments = entries.map(|folder| {
        let line = fs::read(folder.join("cmdline")).unwrap_or_default();
        let line = String::from_utf8_lossy(&line).into_owned();
        (folder, line.split_terminator('\0').map(str::to_owned).collect::<Vec<_>>())
    });
    let is_it = |arguments: &[String]| {
        arguments.first().is_some_and(|first| Path::new(first).file_name().is_some_and(|name| name == program))
    };
    with_arguments
        .filter(|(folder, arguments)| is_it(arguments) && is_here(folder) && process_proof::is_trusted(folder, None))
        .collect()
}

/// Returns the start times of all running processes of this program, whoever started them. They are accurate to 10 ms.
pub(super) fn started(program: &str) -> Vec<SystemTime> {
    let (now, up) = both_clocks();
    let began = |folder: PathBuf| Some(now - up.checked_sub(start(&folder)?)?);
    of_program(program).into_iter().filter_map(|(folder, _)| began(folder)).collect()
}

/// Returns how long this process has been running, accurate to 10 ms, or `None` if it has ended.
pub(super) fn age(pid: Pid) -> Option<Duration> {
    both_clocks().1.checked_sub(start(&PathBuf::from(format!("/proc/{pid}")))?)
}

/// Returns when a process was started, as the time since boot. `folder` is the process's folder in /proc.
fn start(folder: &Path) -> Option<Duration> {
    let ticks = Stat::from_file(folder.join("stat")).ok()?.starttime;
    Some(Duration::from_millis(ticks * 1000 / clock_ticks_per_second()))
}

/// Returns the time of day and the time since boot at the same moment. Of several readings, uses the one with the least
/// time between the two clocks. That time makes a start look earlier than it was, never later.
fn both_clocks() -> (SystemTime, Duration) {
    let since_boot = || {
        let boot = clock_gettime(ClockId::Boottime);
        Duration::new(boot.tv_sec.unsigned_abs(), u32::try_from(boot.tv_nsec).unwrap_or(0))
    };
    let read = |_| {
        let (before, now, after) = (since_boot(), SystemTime::now(), since_boot());
        (after.saturating_sub(before), now, after)
    };
    let (_, now, up) = (1..10).map(read).fold(read(0), |best, other| if other.0 < best.0 { other } else { best });
    (now, up)
}

impl Process {
    /// Opens the process. Returns `None` if it has ended or is not the member's. Must be called in a tokio runtime.
    pub(super) fn hold(pid: Pid, data_dir: &Path, program: &Path) -> Result<Option<Self>, Problem> {
        let cannot = |e: std::io::Error| refuse(format!("cannot watch the member's process {pid}: {e}"), &[]);
        let started = start(Path::new(&format!("/proc/{pid}")));
        let handle = match pidfd_open(pid, PidfdFlags::empty()) {
            Ok(handle) => Some(handle),
            Err(Errno::NOSYS) => None,
            Err(Errno::SRCH) => return Ok(None),
            Err(error) => return Err(cannot(error.into())),
        };
        // Checked after the pidfd is open: the id cannot be reused as long as the pidfd's process exists.
        if !is_running_script(pid, data_dir, program) && !uses(pid, data_dir, program) {
            return Ok(None);
        }
        #[expect(
            deprecated,
            reason = "its successor is unsafe for types that could close the descriptor; an OwnedFd does not"
        )]
        let handle = handle.map(AsyncFd::new).transpose().map_err(cannot)?;
        Ok(Some(Self { pid, handle, started }))
    }

    /// Whether a thread of the process is left. The first one is a zombie before the others have ended.
    fn is_alive(&self) -> bool {
        let folder = PathBuf::from(format!("/proc/{}", self.pid));
        let Ok(stat) = Stat::from_file(folder.join("stat")) else { return false };
        start(&folder) == self.started && !(stat.state == 'Z' && stat.num_threads == 1)
    }

    /// Sends a signal. Does nothing if the process has ended.
    pub(super) fn signal(&self, signal: Signal) -> Result<(), Problem> {
        let sent = match &self.handle {
            Some(handle) => pidfd_send_signal(handle.get_ref(), signal),
            None if self.is_alive() => kill_process(self.pid, signal),
            None => Ok(()),
        };
        match sent {
            Ok(()) | Err(Errno::SRCH) => Ok(()),
            Err(Errno::PERM) => {
                let hint = "run as root, or as the user that etcd runs as";
                Err(refuse(format!("the member's etcd (process {}) belongs to another user", self.pid), &[hint]))
            }
            Err(error) => {
                let error = std::io::Error::from(error);
                Err(refuse(format!("cannot signal the member's etcd (process {}): {error}", self.pid), &[]))
            }
        }
    }

    /// Whether runner started the process for this member, according to the mark in its environment. False if the
    /// environment cannot be read, because the process belongs to another user, for example.
    pub(super) fn marked(&self, whose: &Identity) -> bool {
        let wanted = format!("{MARK}={}", mark(whose));
        let environment = fs::read(format!("/proc/{}/environ", self.pid)).unwrap_or_default();
        environment.split(|b| *b == 0).any(|variable| variable == wanted.as_bytes())
    }

    /// Returns what shows that the process keeps its write-ahead log in another directory than this member, as a clause, or
    /// `None` if nothing does. Such a process is another member's, even if an old log of this member is still there.
    pub(super) fn logs_elsewhere(&self, dirs: &Directories) -> Option<String> {
        let proc = PathBuf::from(format!("/proc/{}", self.pid));
        let theirs = option(&proc, &arguments_of(&proc)?, WAL_DIR).filter(|dir| !dir.is_empty()).map(PathBuf::from);
        if theirs.is_none() && dirs.wal.is_none() {
            return None;
        }
        let [theirs, ours] = [&theirs, &dirs.wal].map(|dir| dir.clone().unwrap_or_else(|| dirs.data.join(wal_dir::USUAL)));
        // The directory itself may be missing: etcd is just creating it.
        let same = theirs.file_name() == ours.file_name()
            && theirs.parent().zip(ours.parent()).is_some_and(|(theirs, ours)| same_dir(&proc, theirs, ours));
        (!same).then(|| {
            let (pid, data) = (self.pid, dirs.data.display());
            format!("process {pid} uses {data} with its write-ahead log in {}, not in {}", theirs.display(), ours.display())
        })
    }

    /// Returns the process id, for messages.
    pub(super) fn pid(&self) -> Pid {
        self.pid
    }

    /// Waits until the process has ended and released its files and ports.
    pub(super) async fn ended(&self) {
        let Some(handle) = &self.handle else {
            while self.is_alive() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            return;
        };
        // The pidfd becomes readable when the process ends, and stays readable. An error is only possible when the
        // runtime ends.
        let _ = handle.readable().await;
    }

    /// Returns how the process ended. `None` if it is still running, is not a child of this process, or was already
    /// waited for.
    pub(super) fn status(&self) -> Option<WaitIdStatus> {
        let which = self.handle.as_ref().map_or(WaitId::Pid(self.pid), |handle| WaitId::PidFd(handle.get_ref().as_fd()));
        waitid(which, WaitIdOptions::EXITED | WaitIdOptions::NOHANG).ok().flatten()
    }

    /// Asks the process to exit, and kills it if it has not exited after 10 s.
    pub(super) async fn end(&self) -> Result<(), Problem> {
        self.signal(Signal::TERM)?;
        // A stopped process reacts to SIGTERM only after this signal.
        self.signal(Signal::CONT)?;
        if tokio::time::timeout(GENTLE, self.ended()).await.is_ok() {
            return Ok(());
        }
        tracing::warn!(pid = %self.pid, "etcd did not exit within {} s of SIGTERM: sending SIGKILL", GENTLE.as_secs());
        self.signal(Signal::KILL)?;
        tokio::time::timeout(HARD, self.ended()).await.map_err(|_| {
            let hint = "it may hang in the kernel: check the disk";
            refuse(format!("the member's etcd (process {}) did not exit, not even after SIGKILL", self.pid), &[hint])
        })
    }
}

/// Whether this is an etcd process that uses this data directory.
pub(super) fn uses(pid: Pid, data_dir: &Path, program: &Path) -> bool {
    is_started_for(pid, data_dir, program) || process_proof::holds_data(pid, data_dir)
}

/// Whether the process was told to be an etcd with this data directory. It may not have opened its files yet.
fn is_started_for(pid: Pid, data_dir: &Path, program: &Path) -> bool {
    let proc = PathBuf::from(format!("/proc/{pid}"));
    let Some(arguments) = arguments_of(&proc) else { return false };
    if !arguments.first().is_some_and(|name| is_etcd(&proc, name, program)) {
        return false;
    }
    // With `--config-file` etcd reads neither the flag nor the variable, and is found by its files.
    option(&proc, &arguments, "data-dir").is_some_and(|theirs| same_dir(&proc, Path::new(&theirs), data_dir))
        && process_proof::is_trusted(&proc, Some(data_dir))
}

/// Returns the value that an etcd process has for one of its options.
pub(super) fn option_of(pid: Pid, flag: &str) -> Option<String> {
    let proc = PathBuf::from(format!("/proc/{pid}"));
    option(&proc, &arguments_of(&proc)?, flag)
}

pub(super) fn arguments_of(proc: &Path) -> Option<Vec<String>> {
    let line = fs::read(proc.join("cmdline")).ok()?;
    Some(line.split(|b| *b == 0).map(|argument| String::from_utf8_lossy(argument).into_owned()).collect())
}

/// Returns the value of one of etcd's options: as in etcd, the flag takes precedence over the variable, which distributions'
/// units and kubespray set.
fn option(proc: &Path, arguments: &[String], flag: &str) -> Option<String> {
    flags::last(arguments, flag).map(str::to_owned).or_else(|| {
        let environment = fs::read(proc.join("environ")).ok()?;
        let start = format!("{}=", flags::variable(flag));
        let value = environment.split(|b| *b == 0).find_map(|variable| variable.strip_prefix(start.as_bytes()))?;
        Some(String::from_utf8_lossy(value).into_owned())
    })
}

/// Whether the process is an etcd, by its program's name. The data directory is not enough: runner has a `--data-dir`
/// too, and so has a child of runner before it becomes etcd.
fn is_etcd(proc: &Path, argument: &str, program: &Path) -> bool {
    let named_so = |path: &Path| {
        let name = path.file_name().unwrap_or_default();
        let text = name.to_string_lossy();
        program.file_name() == Some(name)
            || text
                .strip_prefix("etcd")
                .is_some_and(|rest| !rest.starts_with(|c: char| c.is_alphabetic() || c == '-') || release(rest))
    };
    named_so(Path::new(argument)) || fs::read_link(proc.join("exe")).is_ok_and(|exe| named_so(&exe))
}

/// Whether a program's name is that of an etcd release, by what follows `etcd` in it: `-3.6` or `-v3.5.16`. `etcdctl`,
/// `etcdutl`, `etcdbr` and `etcd-backup-restore` are other programs with a `--data-dir` of their own.
fn release(rest: &str) -> bool {
    rest.strip_prefix("-v")
        .or_else(|| rest.strip_prefix('-'))
        .is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// Whether the path in another process means our directory. Compares the directories themselves, as that process sees
/// them, because the same path in a container is another directory.
pub(super) fn same_dir(proc: &Path, theirs: &Path, ours: &Path) -> bool {
    let absolute = match theirs.is_absolute() {
        true => theirs.to_owned(),
        false => fs::read_link(proc.join("cwd")).unwrap_or_default().join(theirs),
    };
    let seen = proc.join("root").join(absolute.strip_prefix("/").unwrap_or(&absolute));
    let identity = |path: &Path| fs::metadata(path).map(|found| (found.dev(), found.ino()));
    match (identity(&seen), identity(ours)) {
        (Ok(a), Ok(b)) => a == b,
        // If their directory was removed or cannot be accessed, only the paths can be compared. Otherwise one of the
        // two directories exists and the other does not.
        (Err(a), Err(_)) if a.kind() == std::io::ErrorKind::NotFound => absolute == ours,
        (Err(a), _) if a.kind() == std::io::ErrorKind::PermissionDenied => absolute == ours,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_program_is_found_by_its_name_with_its_start() {
        let before = SystemTime::now();
        let folder = tempfile::tempdir().unwrap();
        // A unique name that contains what could be taken for the end of the name in `stat`.
        let program = folder.path().join("nap) 1 2");
        std::os::unix::fs::symlink("/bin/sleep", &program).unwrap();
        let mut child = Command::new(&program).arg("60").spawn().unwrap();
        // For a moment after `exec` the process has no command line: the kernel lets the parent continue first.
        while fs::read(format!("/proc/{}/cmdline", child.id())).unwrap().is_empty() {
            std::thread::sleep(Duration::from_millis(1));
        }
        let found = started("nap) 1 2");
        child.kill().unwrap();
        child.wait().unwrap();
        let &[start] = &*found else { panic!("{found:?}") };
        let early = before - Duration::from_millis(50);
        assert!(start >= early && start <= SystemTime::now(), "{start:?}, and not before {before:?}");
        assert!(started("nap) 1 2").is_empty());
    }

    #[test]
    fn the_data_directory_is_read_off_the_command_line() {
        let of = |line: &str| {
            let arguments: Vec<_> = line.split(' ').map(str::to_owned).collect();
            option(Path::new("/none"), &arguments, "data-dir")
        };
        assert_eq!(of("etcd --data-dir=/a").as_deref(), Some("/a"));
        assert_eq!(of("etcd -data-dir /a --name x").as_deref(), Some("/a"));
        assert_eq!(of("etcd --data-dir=/a --data-dir=/b").as_deref(), Some("/b"));
        assert_eq!(of("etcd --data-dir"), None);
        assert_eq!(of("etcd --data-dir2=/a --name data-dir=/b"), None);
        assert_eq!(of(""), None);
    }

    /// Starts a shell under another name. It stands for a program that is or is not etcd.
    fn pretend(name: &str, folder: &Path, data_dir: &str) -> std::process::Child {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "read -r line", "sh", &format!("--data-dir={data_dir}")]);
        std::os::unix::process::CommandExt::arg0(&mut command, folder.join(name));
        command.current_dir(folder).stdin(Stdio::piped()).spawn().unwrap()
    }

    #[test]
    fn an_etcd_that_is_told_its_directory_by_a_variable_is_found() {
        let folder = tempfile::tempdir().unwrap();
        let data = super::super::data_dir::normal(&folder.path().join("data"));
        fs::create_dir(&data).unwrap();
        let started = |name: &str| {
            let mut command = Command::new("/bin/sh");
            command.args(["-c", "read -r line"]).env("ETCD_DATA_DIR", &data).stdin(Stdio::piped());
            std::os::unix::process::CommandExt::arg0(&mut command, folder.path().join(name));
            command.spawn().unwrap()
        };
        let (mut etcd, mut other) = (started("etcd"), started("etcdctl"));
        let (pid, until) = (Pid::from_child(&etcd), std::time::Instant::now() + Duration::from_secs(120));
        while find(&data, Path::new("/usr/bin/etcd")) != [pid] && std::time::Instant::now() < until {
            std::thread::sleep(Duration::from_millis(10));
        }
        let found = find(&data, Path::new("/usr/bin/etcd"));
        for child in [&mut etcd, &mut other] {
            child.kill().unwrap();
            child.wait().unwrap();
        }
        assert_eq!(found, [pid]);
    }

    #[tokio::test]
    async fn only_an_etcd_on_exactly_this_directory_is_found_and_ended() {
        let folder = tempfile::tempdir().unwrap();
        let data = super::super::data_dir::normal(&folder.path().join("data"));
        let other = folder.path().join("data2");
        fs::create_dir(&data).unwrap();
        fs::create_dir(&other).unwrap();
        let program = Path::new("/usr/bin/etcd");
        let mut running = [
            pretend("runner", folder.path(), data.to_str().unwrap()),
            pretend("etcdctl", folder.path(), data.to_str().unwrap()),
            pretend("etcd-backup-restore", folder.path(), data.to_str().unwrap()),
            pretend("etcd", folder.path(), other.to_str().unwrap()),
        ];
        assert!(find(&data, program).is_empty());
        let mut ours = [pretend("etcd-3.6", folder.path(), data.to_str().unwrap()), pretend("etcd", folder.path(), "data")];
        // For a moment after its `exec` a process has no command line.
        let found = (0..24_000).map(|_| find(&data, program)).find(|found| {
            std::thread::sleep(Duration::from_millis(5));
            found.len() == ours.len()
        });
        let found = found.expect("both are found");
        let expected: Vec<_> = ours.iter().map(Pid::from_child).collect();
        assert!(expected.iter().all(|pid| found.contains(pid)), "{found:?}, {expected:?}");
        for pid in found {
            let process = Process::hold(pid, &data, program).unwrap().unwrap();
            process.end().await.unwrap();
        }
        // They have not been waited for yet: they are zombies, which do not count as running.
        assert!(find(&data, program).is_empty());
        assert!(Process::hold(expected[0], &data, program).unwrap().is_none());
        for child in ours.iter_mut().chain(&mut running) {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
