//! Stops a member so that nothing starts it, and starts it again, with any launcher.

use std::path::Path;

use crate::Installation;
use runner_core::Problem;
use runner_core::pipeline::{Identity, MemberSpec};

/// The name under which a suspended pod's manifest is kept.
const KEPT_MANIFEST: &str = "etcd.yaml";

/// Fails if the member's unit or manifest has the flag that forces a new cluster. Each restart
/// would then drop the members that have joined since. Also fails if runner's unit has been given another data directory.
pub async fn check_service(installation: &Installation) -> Result<(), Problem> {
    let data_dir = &installation.member().data_dir;
    if let Some(file) = installation.own_file().filter(|file| !file.uses(data_dir)) {
        let text = format!("{} does not start etcd from {}, as it did at the join", file.path.display(), data_dir.display());
        return Err(Problem::new(text)
            .hint("stop etcd, move its present data back to that directory, and undo the change of --data-dir"));
    }
    let files = match installation {
        Installation::Process(_) => Vec::new(),
        Installation::StaticPod(launcher) => Vec::from_iter(launcher.read_manifest()?),
        Installation::Systemd(launcher) => launcher.list_files()?,
        Installation::ForeignUnit(launcher) if launcher.check_files().await?.is_forced => {
            return Err(refuse_forcing(&launcher.config().unit));
        }
        Installation::ForeignUnit(_) => Vec::new(),
    };
    match files.iter().find(|file| forces_new_cluster(&file.text)) {
        None => Ok(()),
        Some(file) => Err(refuse_forcing(&file.path.display().to_string())),
    }
}

/// Returns the names and peer URLs in the `--initial-cluster` of a manifest, or of another tool's unit.
/// The list is empty without files that can be read.
pub fn list_initial_members(installation: &Installation) -> Vec<(String, String)> {
    if let Installation::ForeignUnit(launcher) = installation {
        return launcher.list_initial_members();
    }
    let Installation::StaticPod(launcher) = installation else { return Vec::new() };
    let described = super::describe_pod(launcher.config().clone()).ok().flatten();
    described.map(|(spec, _)| spec.initial_cluster).unwrap_or_default()
}

/// Stops the member so that not even a reboot starts it. A pod's manifest is moved to `folder`. Can be repeated.
pub async fn suspend(installation: &Installation, folder: &Path) -> Result<(), Problem> {
    match installation {
        Installation::Process(launcher) => {
            while let Some(process) = launcher.process().await? {
                process.end().await?;
            }
            Ok(())
        }
        Installation::StaticPod(launcher) => launcher.suspend(&folder.join(KEPT_MANIFEST)).await,
        Installation::Systemd(launcher) => launcher.suspend().await,
        Installation::ForeignUnit(launcher) => launcher.suspend().await,
    }
}

/// Moves a manifest that runner has not written to `kept`, and waits for the pod's end. Returns whether there was one.
///
/// # Errors
///
/// Fails if that manifest starts etcd from other data than this member's.
pub(crate) async fn set_manifest_aside(installation: &Installation, kept: &Path) -> Result<bool, Problem> {
    let Installation::StaticPod(launcher) = installation else { return Ok(false) };
    let Some((_, pod)) = super::describe_pod(launcher.config().clone())?.filter(|_| launcher.own_file().is_none()) else {
        return Ok(false);
    };
    if pod.member.directories() != installation.member().directories() {
        return Err(Problem::new(format!(
            "the kubelet's etcd uses {}, which is not this member's",
            pod.member.data_dir.display()
        )));
    }
    launcher.suspend(kept).await.map(|()| true)
}

/// Ends a suspension, and starts the member if `spec` is given. A pod's manifest is put back in any case.
/// Can be repeated.
pub async fn reinstate(installation: &Installation, folder: &Path, spec: Option<&MemberSpec>) -> Result<(), Problem> {
    if let Installation::StaticPod(launcher) = installation
        && launcher.reinstate(&folder.join(KEPT_MANIFEST))?
    {
        return spec.map_or(Ok(()), |spec| assign_identity(installation, &spec.name, spec.identity.as_ref()));
    }
    if let Installation::ForeignUnit(launcher) = installation {
        launcher.enable().await?;
    }
    let Some(spec) = spec else { return Ok(()) };
    assign_identity(installation, &spec.name, spec.identity.as_ref())?;
    installation.launcher().start(spec).await.map(drop)
}

/// Marks runner's unit or manifest as this member's. A restore gives a member new ids, and the
/// operator's edits in files that are marked as another member's would be replaced.
pub fn assign_identity(installation: &Installation, name: &str, identity: Option<&Identity>) -> Result<(), Problem> {
    match installation {
        Installation::Process(_) | Installation::ForeignUnit(_) => Ok(()),
        Installation::StaticPod(launcher) => launcher.assign_identity(name, identity),
        Installation::Systemd(launcher) => launcher.assign_identity(name, identity),
    }
}

fn refuse_forcing(starter: &str) -> Problem {
    Problem::new(format!("{starter} starts etcd with --force-new-cluster"))
        .hint("take that setting out: with it, each restart of etcd removes all other members")
}

fn forces_new_cluster(text: &str) -> bool {
    let settings = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    settings
        .map(|line| line.to_lowercase().replace('_', "-").replace(['"', '\''], ""))
        .any(|line| line.split_once("force-new-cluster").is_some_and(|(_, value)| !value.starts_with("=false")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forcing_flag_is_found_in_every_spelling() {
        for text in ["    - --force-new-cluster\n", "ETCD_FORCE_NEW_CLUSTER=true", "ExecStart=etcd -force-new-cluster=1 -a"]
        {
            assert!(forces_new_cluster(text), "{text}");
        }
        for text in ["# --force-new-cluster", "ETCD_FORCE_NEW_CLUSTER=\"false\"", "--initial-cluster=a"] {
            assert!(!forces_new_cluster(text), "{text}");
        }
    }
}
