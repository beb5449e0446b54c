//! Runs etcd once on the prepared data. It listens only on sockets in a private folder, so no
//! client can write to it or read its secrets.

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use tokio::net::UnixDatagram;

use crate::data_dir::Directories;
use crate::program::EtcdProgram;
use crate::{flags, has_flag, log};
use runner_core::Problem;
use runner_core::pipeline::MemberSpec;

/// The socket on which etcd says that it serves, as it does to systemd (`notifySystemd` in server/etcdmain/main.go).
const NOTIFY_SOCKET: &str = "notify";

/// The learners that the data may list. They are removed at this start, or right after the next.
const MAX_LEARNERS: usize = 100;

const REPORTED_LOG_LINES: usize = 5;

/// Starts etcd, waits until it has committed an entry, and stops it in good order. With
/// `is_forced`, it first drops all other members. Dropping the future kills it.
pub(super) async fn run_once(
    program: &Path,
    dirs: &Directories,
    spec: &MemberSpec,
    is_forced: bool,
    log_file: &Path,
) -> Result<(), Problem> {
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
    command.stdin(Stdio::null()).stdout(output.try_clone().map_err(cannot)?).stderr(output);
    let mut child = tokio::process::Command::from(command).process_group(0).kill_on_drop(true).spawn().map_err(cannot)?;

    let mut message = [0; 64];
    let is_ready = tokio::select! {
        received = notifications.recv(&mut message) => received.map(|_| true).map_err(cannot)?,
        _ = child.wait() => false,
    };
    if let Some(pid) = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) {
        kill_process(pid, Signal::TERM).map_err(|error| cannot(error.into()))?;
    }
    let status = child.wait().await.map_err(cannot)?;
    // etcd raises the signal again once it has closed its files.
    if is_ready && (status.success() || status.signal() == Some(Signal::TERM.as_raw())) {
        return Ok(());
    }

    let lines = log::tail(log_file, REPORTED_LOG_LINES);
    let mut problem = Problem::new(format!("etcd cannot start from the prepared data ({status})"));
    problem.hints.extend(lines.iter().map(|line| format!("it logged: {line}")));
    Err(problem.hint(format!("its log: {}", log_file.display())))
}

fn private_mode() -> std::fs::Permissions {
    std::os::unix::fs::PermissionsExt::from_mode(0o700)
}

fn list_arguments(dirs: &Directories, spec: &MemberSpec, minor: u32) -> Vec<String> {
    let mut arguments = vec![
        format!("--name={}", spec.name),
        format!("--data-dir={}", dirs.data.display()),
        // etcd takes the host and the port as the name of a file in its current folder.
        "--listen-client-urls=unix://client:1".to_owned(),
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
