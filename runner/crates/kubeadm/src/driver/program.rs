//! The kubeadm program: its version, and the etcd image that it chooses.

use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Duration;

use runner_core::Failure;
use runner_core::terms::Outcome;
use serde::Deserialize;
use tokio::process::Command;

use super::phases::{Known, NEWEST, OLDEST};
use super::probe;

/// How long kubeadm may take to answer. It usually takes about 100 ms, but a slow disk may need longer to load it.
const LIMIT: Duration = Duration::from_secs(20);

/// A kubeadm program whose version is known.
#[derive(Clone, Debug)]
pub struct KubeadmProgram {
    /// Its path.
    pub path: PathBuf,
    /// Its version.
    pub version: KubeadmVersion,
    /// The phases of this version.
    pub known: Known,
}

/// A version of kubeadm, such as `v1.33.2`.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{text}")]
pub struct KubeadmVersion {
    /// The version as kubeadm prints it.
    pub text: String,
    /// The minor version: 33 for `v1.33.2`.
    pub minor: u32,
}

impl KubeadmProgram {
    /// Asks the program for its version, and one that is newer than the known ones for its phases.
    ///
    /// # Errors
    ///
    /// Fails if the program cannot be run, does not answer as kubeadm does, is too old, or has other phases.
    pub async fn inspect(path: &Path) -> Result<Self, Failure> {
        let bad = |what: String| Failure::new(Outcome::BadInput, what);
        let said = ask(path, &["version", "-o", "json"]).await?;
        let version = KubeadmVersion::of_json(&said).ok_or_else(|| {
            bad(format!("{} does not report a kubeadm version", path.display())).hint("set kubeadm's path with --kubeadm")
        })?;
        let known = Known::minor(version.minor.min(NEWEST)).ok_or_else(|| {
            bad(format!("{} is kubeadm {version}, but runner needs 1.{OLDEST} or later", path.display()))
                .hint("nothing was changed; join this node with `kubeadm join` itself")
        })?;

        let program = Self { path: path.to_owned(), version, known };
        if program.is_untested()
            && let Some(difference) = probe::find_difference(path, known).await?
        {
            let version = &program.version;
            return Err(bad(format!(
                "{} is kubeadm {version}, whose join differs from that of 1.{NEWEST}: {difference}",
                path.display()
            ))
            .hint("it may join etcd in another phase, and etcd would then join twice: nothing was changed")
            .hint("use a runner version that knows this kubeadm, or `kubeadm join` itself"));
        }
        Ok(program)
    }

    /// Whether this version is newer than the known ones. It may then have new hidden phases.
    pub fn is_untested(&self) -> bool {
        self.version.minor > NEWEST
    }

    /// Returns the etcd image that this kubeadm chooses for a version of Kubernetes and a registry. Asks only the
    /// program.
    ///
    /// # Errors
    ///
    /// Fails if the program cannot be run or does not name an image.
    pub async fn find_etcd_image(&self, kubernetes: &str, repository: &str) -> Result<String, Failure> {
        let (kubernetes, repository) =
            (format!("--kubernetes-version={kubernetes}"), format!("--image-repository={repository}"));
        let said = ask(&self.path, &["config", "images", "list", &kubernetes, &repository]).await?;
        let image = said.lines().map(str::trim).find(|line| line.rsplit('/').next().is_some_and(|l| l.starts_with("etcd:")));
        image.map(str::to_owned).ok_or_else(|| {
            Failure::new(Outcome::BadInput, "kubeadm does not name an etcd image".to_owned()).hint("set it with --image")
        })
    }
}

/// Runs the program with these arguments and returns its standard output.
pub(super) async fn ask(path: &Path, arguments: &[&str]) -> Result<String, Failure> {
    let output = run(path, arguments).await?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        let last = said.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("it printed no error").trim().to_owned();
        return Err(describe_failure(path, arguments, &format!("failed ({}): {last}", output.status)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Runs the program with these arguments, and returns its output whatever its exit status is.
pub(super) async fn run(path: &Path, arguments: &[&str]) -> Result<Output, Failure> {
    let failed = |why: String| describe_failure(path, arguments, &why);
    let mut command = Command::new(path);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    tokio::time::timeout(LIMIT, command.output())
        .await
        .map_err(|_| failed(format!("did not answer within {}", humantime::format_duration(LIMIT))))?
        .map_err(|error| failed(format!("cannot be run: {error}")))
}

fn describe_failure(path: &Path, arguments: &[&str], why: &str) -> Failure {
    Failure::bad_input(format!("`{} {}` {why}", path.display(), arguments.join(" ")))
        .hint("set kubeadm's path with --kubeadm")
}

impl KubeadmVersion {
    /// Parses the output of `kubeadm version -o json`. Returns `None` if it does not contain a version 1.x of kubeadm.
    pub(super) fn of_json(said: &str) -> Option<Self> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Said {
            client_version: ClientVersion,
        }
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct ClientVersion {
            git_version: String,
        }
        let text = serde_json::from_str::<Said>(said).ok()?.client_version.git_version;
        let mut parts = text.strip_prefix("v1.")?.splitn(2, '.');
        let minor = parts.next()?.parse().ok()?;
        parts.next()?;
        Some(Self { text, minor })
    }
}
