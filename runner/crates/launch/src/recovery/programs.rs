//! Finds the `etcd` and `etcdutl` that a recovery runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::process::Command;

use crate::program::EtcdProgram;
use crate::{Installation, process_table};
use runner_core::Problem;

const HELP_TIMEOUT: Duration = Duration::from_secs(30);

const RELEASE_HINT: &str = "both programs are in the archive of each etcd release";

/// The programs of a recovery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Programs {
    /// An etcd of the member's minor version.
    pub(super) etcd: PathBuf,
    /// `None` if no snapshot is restored.
    pub(super) etcdutl: Option<PathBuf>,
}

impl Programs {
    /// Finds the programs that are not given, and checks all. Changes nothing. A pod's programs are
    /// those in its running container.
    pub async fn find(
        installation: &Installation,
        etcd: Option<&Path>,
        etcdutl: Option<&Path>,
        restores: bool,
    ) -> Result<Self, Problem> {
        let own = find_own_program(installation);
        let etcd = EtcdProgram::new(etcd.or(own.as_deref()).unwrap_or(Path::new("etcd")));
        let wanted = match (installation, &own) {
            (_, Some(own)) => EtcdProgram::new(own).version().await.ok(),
            (Installation::StaticPod(launcher), None) => launcher.read_version(),
            (_, None) => None,
        };
        let hint = match &wanted {
            Some(version) => format!("give an etcd 3.{} as --etcd: {RELEASE_HINT}", version.minor),
            None => format!("give an etcd of the member's version as --etcd: {RELEASE_HINT}"),
        };
        let found = etcd.version().await.map_err(|problem| {
            Problem::new(format!("runner needs etcd's program to prepare the data: {}", problem.message)).hint(&hint)
        })?;
        // A newer one would raise the cluster's version, and the member could no longer start.
        if let Some(wanted) = wanted.filter(|wanted| wanted.minor != found.minor) {
            let text = format!("{} is etcd {found}, but the member runs {wanted}", etcd.path().display());
            return Err(Problem::new(text).hint(hint));
        }

        let etcdutl = match restores {
            true => Some(find_etcdutl(etcd.path(), etcdutl).await?),
            false => None,
        };
        Ok(Self { etcd: etcd.path().to_owned(), etcdutl })
    }

    /// Copies the programs of a container to `folder`, because its files go with it.
    pub fn secure(self, folder: &Path) -> Result<Self, Problem> {
        let secure = |program: PathBuf, name: &str| -> Result<PathBuf, Problem> {
            if !program.starts_with("/proc") {
                return Ok(program);
            }
            let target = folder.join(name);
            fs::copy(&program, &target)
                .and_then(|_| fs::File::open(&target)?.sync_all())
                .map_err(|error| format!("cannot copy the pod's {name} to {}: {error}", folder.display()))?;
            Ok(target)
        };
        Ok(Self {
            etcd: secure(self.etcd, "etcd")?,
            etcdutl: self.etcdutl.map(|program| secure(program, "etcdutl")).transpose()?,
        })
    }
}

/// Returns the program that runs the member, or else the one that it was set up with. An operator
/// may have named a newer one in the unit since.
fn find_own_program(installation: &Installation) -> Option<PathBuf> {
    let configured = match installation {
        Installation::Process(launcher) => Some(launcher.config().etcd.clone()),
        Installation::Systemd(launcher) => Some(launcher.config().etcd.clone()),
        Installation::StaticPod(_) => None,
    };
    let data_dir = installation.launcher().data_dir_path();
    let processes = process_table::find(&data_dir, configured.as_deref().unwrap_or(Path::new("etcd")));
    let running = processes.first().and_then(|pid| {
        let program = fs::read_link(format!("/proc/{pid}/exe")).ok()?;
        Some(match configured {
            Some(_) => program,
            None => Path::new(&format!("/proc/{pid}/root")).join(program.strip_prefix("/").ok()?),
        })
    });
    running.filter(|program| program.is_file()).or(configured)
}

async fn find_etcdutl(etcd: &Path, given: Option<&Path>) -> Result<PathBuf, Problem> {
    let beside = etcd.with_file_name("etcdutl");
    let program = given.or(beside.is_file().then_some(beside.as_path())).unwrap_or(Path::new("etcdutl"));
    let program = EtcdProgram::new(program).path().to_owned();
    let refuse = |why: String| {
        Problem::new(format!("{} {why}", program.display()))
            .hint(format!("give an etcdutl of 3.5.10 or later, and not newer than the member, as --etcdutl: {RELEASE_HINT}"))
    };

    let mut command = Command::new(&program);
    command.args(["snapshot", "restore", "--help"]).stdin(Stdio::null()).kill_on_drop(true);
    let help = match tokio::time::timeout(HELP_TIMEOUT, command.output()).await {
        Ok(Ok(output)) => [output.stdout, output.stderr].concat(),
        Ok(Err(error)) => return Err(refuse(format!("cannot be run: {error}"))),
        Err(_) => return Err(refuse("does not answer".to_owned())),
    };
    if !String::from_utf8_lossy(&help).contains("--bump-revision") {
        return Err(refuse("cannot restore a snapshot with a higher revision".to_owned()));
    }
    Ok(program)
}
