//! Finds the `etcd` and `etcdutl` that a recovery runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::process::Command;

use super::program_trust::check_irreplaceable;
use crate::program::EtcdProgram;
use crate::{Installation, StaticPodLauncher, process_table};
use runner_core::text::quote_for_shell;
use runner_core::{Problem, message};

const HELP_TIMEOUT: Duration = Duration::from_secs(30);

const RELEASE_HINT: &str = "both programs are in the archive of each etcd release";

/// The programs of a recovery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Programs {
    /// An etcd of the member's minor version.
    pub(super) etcd: PathBuf,
    /// `None` if nothing is restored. It may be an etcdctl.
    pub(super) etcdutl: Option<PathBuf>,
}

impl Programs {
    /// Finds the programs that are not given, and checks all. Changes nothing. A pod's programs are
    /// those in its running container. The problem names all that is missing.
    ///
    /// `restores` says whether the recovery restores a database, which is also how it raises the revision.
    pub async fn find(
        installation: &Installation,
        etcd: Option<&Path>,
        etcdutl: Option<&Path>,
        restores: bool,
    ) -> Result<Self, Problem> {
        let own = find_own_program(installation);
        let program = EtcdProgram::new(etcd.or(own.as_deref()).unwrap_or(Path::new("etcd")));
        let check_trust =
            |path: &Path| match find_named_program(installation).into_iter().chain(etcd).any(|named| named == path) {
                true => Ok(()),
                false => check_irreplaceable(path, "--etcd"),
            };
        let checked = match etcd.map_or_else(|| check_trust(program.path()), |_| Ok(())) {
            Ok(()) => check_etcd(installation, &program, own.as_deref().filter(|own| check_trust(own).is_ok())).await,
            untrusted => untrusted,
        };
        let restorer = if restores { find_etcdutl(program.path(), etcdutl).await.map(Some) } else { Ok(None) };
        match (checked, restorer) {
            (Ok(()), Ok(etcdutl)) => Ok(Self { etcd: program.path().to_owned(), etcdutl }),
            (Err(problem), Ok(_)) => Err(problem),
            (Ok(()), Err(problem)) => Err(offer_images_etcdutl(problem, installation)),
            (Err(first), Err(second)) => Err(first.and(second)),
        }
    }

    /// Whether there is a program that restores a database.
    pub fn can_restore(&self) -> bool {
        self.etcdutl.is_some()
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

/// Returns the program with which the operator has set up runner's own member.
fn find_named_program(installation: &Installation) -> Option<&Path> {
    match installation {
        Installation::Process(launcher) => Some(&launcher.config().etcd),
        Installation::Systemd(launcher) => Some(&launcher.config().etcd),
        Installation::ForeignUnit(_) | Installation::StaticPod(_) => None,
    }
}

/// Returns the program that runs the member, or else the one that it was set up with. An operator
/// may have named a newer one in the unit since.
fn find_own_program(installation: &Installation) -> Option<PathBuf> {
    let configured = match installation {
        Installation::ForeignUnit(launcher) => Some(launcher.config().etcd.clone()),
        _ => find_named_program(installation).map(Path::to_owned),
    };
    let data_dir = installation.get_launcher().data_dir_path();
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

async fn check_etcd(installation: &Installation, etcd: &EtcdProgram, own: Option<&Path>) -> Result<(), Problem> {
    let wanted = match (installation, own) {
        (_, Some(own)) => EtcdProgram::new(own).version().await.ok(),
        (Installation::StaticPod(launcher), None) => launcher.read_version(),
        (_, None) => None,
    };
    let hint = match &wanted {
        Some(version) => format!("give an etcd 3.{} as --etcd: {RELEASE_HINT}", version.minor),
        None => format!("give an etcd of the member's version as --etcd: {RELEASE_HINT}"),
    };
    let found = etcd.version().await.map_err(|problem| {
        let problem =
            Problem::new(message!("runner needs etcd's program to prepare the data: {}", problem.message)).hint(&hint);
        match (installation, own) {
            (Installation::StaticPod(launcher), None) => problem.hint(advise_image(launcher, "--etcd", "etcd")).hint(
                "if the kubelet is about to start etcd's container again, wait: runner then takes the program from there",
            ),
            _ => problem,
        }
    })?;
    // A newer one would raise the cluster's version, and the member could no longer start.
    match wanted.filter(|wanted| wanted.minor != found.minor) {
        Some(wanted) => {
            Err(Problem::new(format!("{} is etcd {found}, but the member runs {wanted}", etcd.path().display())).hint(hint))
        }
        None => Ok(()),
    }
}

/// Returns the commands with which the operator takes a program from the pod's image.
fn advise_image(launcher: &StaticPodLauncher, flag: &str, program: &str) -> String {
    format!(
        "or take it from the pod's image: run `mkdir -p /run/etcd-image`, then \
         `ctr -n k8s.io images mount {} /run/etcd-image`, and pass {flag}=/run/etcd-image/usr/local/bin/{program}",
        quote_for_shell(&launcher.find_image())
    )
}

fn offer_images_etcdutl(problem: Problem, installation: &Installation) -> Problem {
    let Installation::StaticPod(launcher) = installation else { return problem };
    let has_etcdutl = launcher.read_version().is_none_or(|version| version.minor > 5);
    problem.hint(advise_image(launcher, "--etcdutl", if has_etcdutl { "etcdutl" } else { "etcdctl" }))
}

/// Kubernetes' images of etcd 3.5 have no etcdutl, but their etcdctl restores as well.
async fn find_etcdutl(etcd: &Path, given: Option<&Path>) -> Result<PathBuf, Problem> {
    if let Some(given) = given {
        return check_etcdutl(given).await;
    }
    for beside in ["etcdutl", "etcdctl"].map(|name| etcd.with_file_name(name)).iter().filter(|program| program.is_file()) {
        if let Ok(program) = check_found_etcdutl(beside).await {
            return Ok(program);
        }
    }
    check_found_etcdutl(Path::new("etcdutl")).await
}

async fn check_found_etcdutl(program: &Path) -> Result<PathBuf, Problem> {
    check_irreplaceable(EtcdProgram::new(program).path(), "--etcdutl")?;
    check_etcdutl(program).await
}

async fn check_etcdutl(program: &Path) -> Result<PathBuf, Problem> {
    let program = EtcdProgram::new(program).path().to_owned();
    let refuse = |why: String| {
        Problem::new(format!("{} {why}", program.display()))
            .hint(format!("give an etcdutl of 3.5.10 or later as --etcdutl, best of the member's version: {RELEASE_HINT}"))
    };

    let mut command = Command::new(&program);
    crate::keep_environment_away(command.as_std_mut());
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
