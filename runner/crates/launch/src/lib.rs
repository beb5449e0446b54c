//! Starts and stops the member's etcd: as a process of this node, as a static pod, as a systemd unit, or through the
//! operator.
//!
//! An etcd process outlives runner on purpose: Ctrl-C, a crash or `kill -9` of runner must not take a cluster's member
//! down. So the process has a session of its own, its output goes to a file, and runner finds it again by what it is
//! (an etcd with our data directory), not by a recorded process id, which may be outdated.

use std::process::Command;

use runner_core::Problem;
use runner_core::message::Message;

pub use config::{
    ExternalConfig, KUBELET_CONFIG, MANIFESTS_DIR, MemberConfig, MemberTls, ProcessConfig, StaticPodConfig, SystemdConfig,
    UNIT_DIR,
};
pub use data_dir::seal::{describe_seal, is_sealed, lift_seal};
pub use data_dir::unfinished_copy::discard_copy;
pub use data_dir::{MEMBER, UNFINISHED, ensure, free_space, resolved, wal};
pub use external::{Announce, ExternalLauncher};
pub use flags::{has_flag, has_gate};
pub use ignored_settings::etcd_file_hint;
pub use inherited::ClusterSettings;
pub use installation::{ExitLog, Installation, PodRestart};
pub use operator_args::ArgOrigin;
pub use preflight::MEMBER_FILES_HINT;
pub use process::ProcessLauncher;
pub use quota::ClusterQuota;
pub use static_pod::pod_log::read_logs as read_pod_logs;
pub use static_pod::{PodPatch, StaticPodLauncher, listen_client_urls};
pub use supervise::MemberExit;
pub use systemd::systemctl::restart as restart_unit;
pub use systemd::{SystemdLauncher, check_systemd_usable, read_drop_ins};
pub use url::{listens_here, source_toward};
pub use version::EtcdVersion;

pub mod foreign;
pub mod recovery;

mod config;
mod data_dir;
mod external;
mod flags;
mod host_names;
mod ignored_settings;
mod inherited;
mod installation;
mod known_version;
mod log;
mod mark;
mod member_processes;
mod member_settings;
mod mounts;
mod operator_args;
mod pod_volumes;
mod preflight;
mod process;
mod process_proof;
mod process_table;
mod program;
mod quota;
mod removal;
mod static_pod;
mod supervise;
mod systemd;
mod url;
mod version;

fn refuse(message: impl Into<Message>, hints: &[&str]) -> Problem {
    Problem { message: message.into(), hints: hints.iter().copied().map(Message::from).collect() }
}

/// The variables that etcd inherits from runner's environment: where programs and the home directory are, the local
/// time, and the settings of Go's runtime and resolver. `ETCD_UNSUPPORTED_ARCH` is not a flag: etcd 3.4 does not run on
/// arm64 without it.
const TAKEN_OVER: &[&str] = &[
    "PATH",
    "HOME",
    "USER",
    "TMPDIR",
    "TZ",
    "LANG",
    "LC_ALL",
    "GODEBUG",
    "GOGC",
    "GOMAXPROCS",
    "GOMEMLIMIT",
    "GOTRACEBACK",
    "LOCALDOMAIN",
    "RES_OPTIONS",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
    "ETCD_UNSUPPORTED_ARCH",
];

/// Removes runner's environment from the command, except the variables that etcd needs. etcd also reads every flag from
/// its environment, and exits if a flag and a variable set the same option. runner's environment may also hold secrets
/// of plugins, which a process that lives for years does not need.
fn keep_environment_away(command: &mut Command) {
    let kept = TAKEN_OVER.iter().filter_map(|name| Some((name, std::env::var_os(name)?)));
    command.env_clear().envs(kept);
}

/// Runs blocking work (on files or processes) outside the async runtime's threads.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await {
        Ok(done) => done,
        Err(error) => std::panic::resume_unwind(error.into_panic()),
    }
}
