//! Runs etcd once on the prepared data. It listens only on sockets in a private folder, so no
//! client can write to it or read its secrets.

use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use tokio::net::UnixDatagram;
use tokio::process::Child;

use crate::data_dir::Directories;
use crate::program::EtcdProgram;
use crate::{flags, has_flag, log};
use runner_core::ports::MemberSpec;
use runner_core::{Problem, message};

/// The socket on which etcd says that it serves, as it does to systemd (`notifySystemd` in server/etcdmain/main.go).
const NOTIFY_SOCKET: &str = "notify";

/// The learners that the data may list. They are removed at this start, or right after the next.
const MAX_LEARNERS: usize = 100;

const REPORTED_LOG_LINES: usize = 5;

/// etcd takes the host and the port of its URL as the name of a file in its current folder.
const CLIENT_SOCKET: &str = "client:1";

/// What a forced etcd logs of the entries that it drops (`bootstrap.go`, before 3.6 `raft.go`, in server/etcdserver).
const DISCARDED_FIELD: &str = "number-of-discarded-entries";

/// An etcd that has committed an entry to the prepared data. Dropping it kills the process.
pub struct PrivateEtcd {
    child: Child,
    sockets: TempDir,
    log_file: PathBuf,
    /// Where this start begins in the log.
    log_offset: u64,
}

impl PrivateEtcd {
    /// Starts etcd, and waits until it serves. With `is_forced`, it first drops all other members.
    pub(super) async fn start(
        program: &Path,
        dirs: &Directories,
        spec: &MemberSpec,
        is_forced: bool,
        log_file: &Path,
    ) -> Result<Self, Problem> {
        let version = EtcdProgram::new(program).version().await?;
        let cannot = |error: std::io::Error| Problem::new(format!("cannot run {}: {error}", program.display()));
        // The path of a socket must be short, which the state folder's need not be.
        let sockets =
            tempfile::Builder::new().prefix("runner-").permissions(private_mode()).tempdir_in("/tmp").map_err(cannot)?;
        let notifications = UnixDatagram::bind(sockets.path().join(NOTIFY_SOCKET)).map_err(cannot)?;

        let mut command = Command::new(program);
        crate::keep_environment_away(&mut command);
        command.args(list_arguments(dirs, spec, version.minor)).args(is_forced.then_some("--force-new-cluster"));
        command.env("NOTIFY_SOCKET", NOTIFY_SOCKET).current_dir(sockets.path());
        let output = log::open(log_file, &version.to_string(), &spec.name)?;
        let log_offset = output.metadata().map_err(cannot)?.len();
        command.stdin(Stdio::null()).stdout(output.try_clone().map_err(cannot)?).stderr(output);
        let mut child =
            tokio::process::Command::from(command).process_group(0).kill_on_drop(true).spawn().map_err(cannot)?;

        let mut message = [0; 64];
        tokio::select! {
            received = notifications.recv(&mut message) => received.map_err(cannot)?,
            status = child.wait() => return Err(explain_end(status.map_err(cannot)?, log_file)),
        };
        Ok(Self { child, sockets, log_file: log_file.to_owned(), log_offset })
    }

    /// Returns the socket at which it serves clients.
    pub fn client_socket(&self) -> PathBuf {
        self.sockets.path().join(CLIENT_SOCKET)
    }

    /// Stops etcd in good order. Returns how many entries of the log it has discarded as not committed.
    pub async fn stop(mut self) -> Result<u64, Problem> {
        let cannot = |error: std::io::Error| Problem::new(format!("cannot stop the etcd on the prepared data: {error}"));
        if let Some(pid) = self.child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) {
            kill_process(pid, Signal::TERM).map_err(|error| cannot(error.into()))?;
        }
        let status = self.child.wait().await.map_err(cannot)?;
        // etcd raises the signal again once it has closed its files.
        let is_terminated = status.success() || status.signal() == Some(Signal::TERM.as_raw());
        if !is_terminated && !has_only_lost_its_listeners(self.read_log()) {
            return Err(explain_end(status, &self.log_file));
        }
        Ok(self.read_discarded().unwrap_or(0))
    }

    fn read_discarded(&self) -> Option<u64> {
        let line = self.read_log().find(|line| line.contains(DISCARDED_FIELD))?;
        serde_json::from_str::<serde_json::Value>(&line).ok()?[DISCARDED_FIELD].as_u64()
    }

    /// Returns the lines that this start has logged, or none if the log cannot be read.
    fn read_log(&self) -> impl Iterator<Item = String> {
        let open = || {
            let mut file = File::open(&self.log_file).ok()?;
            file.seek(SeekFrom::Start(self.log_offset)).ok()?;
            Some(BufReader::new(file).lines().map_while(Result::ok))
        };
        open().into_iter().flatten()
    }
}

/// Whether etcd has closed its data, and then failed only because its listeners were closed, too. That happens on a busy machine if
/// the signal comes right after etcd has reported that it serves (the `select` of `startEtcdOrProxyV2` in server/etcdmain/etcd.go).
fn has_only_lost_its_listeners(log: impl Iterator<Item = String>) -> bool {
    let mut after_close = log.skip_while(|line| !line.contains(r#""msg":"closed etcd server""#));
    after_close.any(|line| line.contains(r#""msg":"listener failed""#))
}

fn explain_end(status: ExitStatus, log_file: &Path) -> Problem {
    let lines = log::tail(log_file, REPORTED_LOG_LINES);
    let mut problem = Problem::new(format!("etcd cannot start from the prepared data ({status})"));
    problem.hints.extend(lines.iter().map(|line| message!("it logged: {line}")));
    problem.hint(format!("its log: {}", log_file.display()))
}

fn private_mode() -> std::fs::Permissions {
    std::os::unix::fs::PermissionsExt::from_mode(0o700)
}

fn list_arguments(dirs: &Directories, spec: &MemberSpec, minor: u32) -> Vec<String> {
    let mut arguments = vec![
        format!("--name={}", spec.name),
        format!("--data-dir={}", dirs.data.display()),
        format!("--listen-client-urls=unix://{CLIENT_SOCKET}"),
        "--listen-peer-urls=unix://peer:1".to_owned(),
        // It writes these to the member list.
        format!("--advertise-client-urls={}", spec.client_urls.join(",")),
        format!("--initial-advertise-peer-urls={}", spec.peer_urls.join(",")),
        format!("--initial-cluster={}", flags::initial_cluster(spec)),
        // Without its log, it must fail rather than found an empty cluster.
        "--initial-cluster-state=existing".to_owned(),
        "--quota-backend-bytes=-1".to_owned(),
        "--enable-grpc-gateway=false".to_owned(),
        "--logger=zap".to_owned(),
        "--log-outputs=stderr".to_owned(),
    ];
    arguments.extend(dirs.wal.as_ref().map(|wal| format!("--wal-dir={}", wal.display())));
    arguments.extend(has_flag(minor, "max-learners").then(|| format!("--max-learners={MAX_LEARNERS}")));
    arguments
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_listener_is_harmless_only_after_etcd_has_closed_its_data() {
        let judge =
            |messages: &[&str]| has_only_lost_its_listeners(messages.iter().map(|it| format!(r#"{{"msg":"{it}"}}"#)));
        assert!(judge(&["closed etcd server", "successfully notified init daemon", "listener failed"]));
        assert!(!judge(&["listener failed"]) && !judge(&["closed etcd server", "failed to commit tx"]) && !judge(&[]));
    }
}
