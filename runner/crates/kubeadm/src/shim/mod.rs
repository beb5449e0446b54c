//! Decides who handles a call that was meant for kubeadm. A control-plane join with stacked etcd is runner's, and all other
//! calls are the real kubeadm's.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Output, Stdio};

use runner_config::kubeadm::{NodeFile, NodeKind};
use runner_core::{Failure, user_file};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;
use tokio_util::task::AbortOnDropHandle;

use self::line::Line;
use crate::driver::{Known, KubeadmProgram};

mod line;
pub mod real;

const MAX_CONFIG_BYTES: u64 = 4 << 20;

/// The one phase that changes nothing, and still says whether the node gets an etcd member.
const PROBED_PHASE: &str = "check-etcd";

/// What kubeadm prints in that phase or after it (`cmd/kubeadm/app/cmd/join.go`, `phases/join/checketcd.go`).
const STACKED_SIGN: &str = "[check-etcd] Checking that the etcd cluster is healthy";
const EXTERNAL_SIGN: &str = "[check-etcd] Skipping etcd check in external mode";
const WORKER_SIGN: &str = "This node has joined the cluster:";

/// Who handles a call.
#[derive(Debug, PartialEq, Eq)]
pub enum Route {
    Kubeadm,
    /// The real kubeadm, with these arguments. A flag in them repeats why the document adds no member, in case kubeadm reads it differently.
    KubeadmWith(Vec<OsString>),
    /// `runner kubeadm-join`, with these arguments.
    Join(Vec<OsString>),
    /// Nobody: kubeadm has refused the arguments, or cannot reach the cluster. Nothing was changed.
    Failed(Output),
}

/// Chooses the route of a call. A join is kubeadm's only if it is known to add no etcd member.
///
/// # Errors
///
/// Fails for a join that may add a member if runner cannot work with this kubeadm, or cannot read `--config` twice.
pub async fn choose_route(kubeadm: &Path, arguments: &[OsString]) -> Result<Route, Failure> {
    let line = Line::parse(arguments);
    let Some(position) = line.find_join() else { return Ok(Route::Kubeadm) };
    if !may_be_for_control_plane(&line)? {
        return Ok(Route::Kubeadm);
    }

    let known = KubeadmProgram::inspect(kubeadm).await?.known;
    // These are the parts that `runner kubeadm-join` runs or prints.
    if known.etcd_phases().iter().all(|phase| line.skips(phase)) {
        return Ok(Route::Kubeadm);
    }
    let mut own = arguments.to_vec();
    if let Some(flag) = find_harmless_flag(&line, known) {
        own.insert(position + 1, flag.into());
        return Ok(Route::KubeadmWith(own));
    }
    own.remove(position);
    let route = probe(kubeadm, &own, known).await;
    let route = route.map_err(|error| Failure::bad_input(format!("cannot run {}: {error}", kubeadm.display())))?;
    Ok(route.unwrap_or(Route::Join(own)))
}

/// Returns the flag for a setting in the document with which kubeadm adds no member. A given flag replaces such a setting.
fn find_harmless_flag(line: &Line, known: Known) -> Option<String> {
    let node = NodeFile::read(Path::new(line.value("config")?), NodeKind::Join, true).ok()?.documents.node?;
    if node.dry_run.is_some() && !line.has_value("dry-run") {
        return Some("--dry-run".to_owned());
    }
    let flag = format!("--skip-phases={}", node.skip_phases.join(","));
    let of_document = Line::parse(&[flag.clone().into()]);
    (!line.has_value("skip-phases") && known.etcd_phases().iter().all(|phase| of_document.skips(phase))).then_some(flag)
}

/// Lets most workers pass without a question to kubeadm, so that they join with a version that runner does not know, too.
fn may_be_for_control_plane(line: &Line) -> Result<bool, Failure> {
    let Some(file) = line.value("config").map(Path::new) else { return Ok(line.is_on("control-plane")) };
    if line.value("rootfs").is_some() {
        return Ok(true);
    }
    if file.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir()) {
        let text = format!("--config: {} is a pipe or a device, which can be read only once", file.display());
        return Err(Failure::bad_input(text).hint("nothing was changed; save the configuration in a file"));
    }
    Ok(user_file::read_text(file, MAX_CONFIG_BYTES).map_or(true, |text| text.to_lowercase().contains("controlplane")))
}

/// Runs the join with these arguments, but without the phases that change anything. Returns `None` unless kubeadm says that it adds no member, or fails.
/// Only kubeadm can tell, because the cluster's configuration is behind its discovery.
async fn probe(kubeadm: &Path, arguments: &[OsString], known: Known) -> std::io::Result<Option<Route>> {
    let skipped: Vec<_> = known.phases().into_iter().filter(|phase| *phase != PROBED_PHASE).collect();
    let mut command = Command::new(kubeadm);
    // First, because it would be no flag after a `--`.
    command.args(["join", &format!("--skip-phases={}", skipped.join(","))]).args(remove_skipped_phases(arguments));
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
    let mut lines = BufReader::new(child.stdout.take().ok_or(std::io::ErrorKind::BrokenPipe)?).lines();
    // As a task, because kubeadm would block on a full pipe of log lines.
    let ended = AbortOnDropHandle::new(tokio::spawn(child.wait_with_output()));

    let mut printed = String::new();
    while let Some(text) = lines.next_line().await? {
        match text.trim() {
            // The rest of the phase needs certificates that the node may lack.
            STACKED_SIGN => return Ok(None),
            EXTERNAL_SIGN | WORKER_SIGN => return Ok(Some(Route::Kubeadm)),
            _ => printed.extend([&text, "\n"]),
        }
    }
    let output = ended.await??;
    Ok((!output.status.success()).then(|| Route::Failed(Output { stdout: printed.into(), ..output })))
}

/// Returns the arguments without `--skip-phases`, whose lists kubeadm would add up.
fn remove_skipped_phases(arguments: &[OsString]) -> Vec<&OsString> {
    let (mut kept, mut words) = (Vec::new(), arguments.iter());
    while let Some(word) = words.next() {
        match word.to_string_lossy().strip_prefix("--skip-phases") {
            Some("") => drop(words.next()),
            Some(_) => {}
            None => kept.push(word),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    /// Returns the route of a line, for a kubeadm of this minor version whose join runs this shell command.
    async fn choose(minor: u32, join: &str, line: &str) -> Result<Route, Failure> {
        let folder = tempfile::tempdir().unwrap();
        let (kubeadm, config) = (folder.path().join("kubeadm"), folder.path().join("worker.yaml"));
        let version = format!(r#"{{"clientVersion": {{"gitVersion": "v1.{minor}.0"}}}}"#);
        let script = format!("#!/bin/sh\n[ $1 = version ] && exec echo '{version}'\n{join}\n");
        // Another test's child would inherit a file that this process has open, and the script could not be run then.
        std::process::Command::new("sh").args(["-c", r#"printf %s "$1" >"$0""#]).arg(&kubeadm).arg(script).status().unwrap();
        std::fs::set_permissions(&kubeadm, std::fs::Permissions::from_mode(0o755)).unwrap();
        std::fs::write(&config, "kind: JoinConfiguration\n").unwrap();
        let line = line.replace("WORKER", &config.to_string_lossy());
        choose_route(&kubeadm, &line.split(' ').map(OsString::from).collect::<Vec<_>>()).await
    }

    #[tokio::test]
    async fn a_join_is_runners_unless_kubeadm_says_that_it_adds_no_member() {
        let line = "-v 5 join --control-plane --skip-phases check-etcd";
        let own = Route::Join(["-v", "5", "--control-plane", "--skip-phases", "check-etcd"].map(OsString::from).into());
        assert_eq!(choose(37, &format!("echo '{STACKED_SIGN}'; exit 1"), line).await.unwrap(), own);
        assert_eq!(choose(37, "echo in other words", line).await.unwrap(), own);
        for sign in [EXTERNAL_SIGN, WORKER_SIGN] {
            let join = format!(r#"case "$*" in *check-etcd*) ;; "join --skip-phases=preflight,"*) echo '{sign}';; esac"#);
            assert_eq!(choose(37, &join, line).await.unwrap(), Route::Kubeadm);
        }
    }

    #[tokio::test]
    async fn kubeadms_refusal_is_passed_on() {
        let route = choose(37, "echo out; echo error >&2; exit 3", "join --config /nowhere").await.unwrap();
        let Route::Failed(output) = route else { panic!("{route:?}") };
        assert_eq!(
            (output.status.code(), &output.stdout[..], &output.stderr[..]),
            (Some(3), &b"out\n"[..], &b"error\n"[..])
        );
    }

    #[tokio::test]
    async fn with_an_unknown_kubeadm_only_workers_join() {
        for line in ["join api:6443 --token x", "join --control-plane=false", "join --config WORKER", "reset"] {
            assert_eq!(choose(20, "exit 1", line).await.unwrap(), Route::Kubeadm, "{line}");
        }
        assert!(choose(20, "exit 1", "join --control-plane").await.is_err());
        assert!(choose(20, "exit 1", "join --config WORKER --rootfs /elsewhere").await.is_err());
        assert!(choose(37, "exit 1", "join --config /dev/null").await.is_err());
    }

    #[tokio::test]
    async fn a_document_that_adds_no_member_is_kubeadms_unless_a_flag_overrides_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let config = format!("--config={}", file.path().display());
        for (setting, flag, overriding) in [
            ("dryRun: true", "--dry-run", "--dry-run=false"),
            ("skipPhases: [preflight, etcd-join]", "--skip-phases=preflight,etcd-join", "--skip-phases=preflight"),
        ] {
            let text =
                format!("apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\ncontrolPlane: {{}}\n{setting}\n");
            std::fs::write(&file, text).unwrap();
            let expected = Route::KubeadmWith(["join", flag, &config].map(OsString::from).into());
            assert_eq!(choose(37, "true", &format!("join {config}")).await.unwrap(), expected);
            assert!(matches!(choose(37, "true", &format!("join {config} {overriding}")).await.unwrap(), Route::Join(_)));
        }
    }

    #[tokio::test]
    async fn a_join_without_its_etcd_phases_is_kubeadms() {
        let line = "join --control-plane --skip-phases=etcd-join";
        assert_eq!(choose(37, "true", line).await.unwrap(), Route::Kubeadm);
        assert!(matches!(choose(33, "true", line).await.unwrap(), Route::Join(_)));
    }
}
