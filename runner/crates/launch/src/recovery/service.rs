//! Stops a member so that nothing starts it, and starts it again, with any launcher.

use std::path::Path;

use crate::data_dir::hold;
use crate::foreign::pods;
use crate::{Installation, MemberConfig, StaticPodConfig, StaticPodLauncher, SystemdConfig, SystemdLauncher};
use runner_core::ports::{Identity, MemberSpec};
use runner_core::{Problem, message, runner};

/// The name under which a suspended pod's manifest is kept.
const KEPT_MANIFEST: &str = "etcd.yaml";

/// Fails if the member's unit or manifest has the flag that forces a new cluster. Each restart
/// would then drop the members that have joined since. Also fails if runner's unit has an unknown data directory.
pub async fn check_service(installation: &Installation) -> Result<(), Problem> {
    let data_dir = &installation.member().data_dir;
    if let Some(path) = installation.find_starter_of_other_data().await {
        let text = format!("{} does not start etcd from {}, as it did at the join", path.display(), data_dir.display());
        return Err(Problem::new(text)
            .hint("if a disk is not mounted, mount it")
            .hint(message!("if the unit itself is lost, run {} first", runner!(Start, "--from-data", "DIR"))));
    }
    let files = match installation {
        Installation::Process(_) => Vec::new(),
        Installation::StaticPod(launcher) => Vec::from_iter(launcher.read_manifest()?),
        Installation::Systemd(launcher) => launcher.list_files()?,
        Installation::ForeignUnit(launcher) if launcher.check_files().await?.is_forced() => {
            return Err(refuse_forcing(&launcher.config().unit));
        }
        Installation::ForeignUnit(_) => Vec::new(),
    };
    match files.iter().find(|file| forces_new_cluster(&file.text)) {
        None => Ok(()),
        Some(file) => Err(refuse_forcing(&file.path.display().to_string())),
    }
}

/// Returns the settings of runner's own pod with the folders that its manifest has now: an operator may have moved the data.
pub fn follow_own_manifest(mut config: StaticPodConfig) -> StaticPodConfig {
    let file = StaticPodLauncher::new(config.clone()).own_file();
    let Some((_, now)) = file.and_then(|file| pods::read_manifest(&file.text)) else { return config };
    take_folders(&mut config.member, now.member);
    config
}

/// Gives the settings of runner's own unit the folders that systemd would use now, unless the unit is another member's.
pub async fn follow_own_unit(config: &mut SystemdConfig, member: Option<Identity>) {
    let launcher = SystemdLauncher::new(config.clone());
    let owner = launcher.own_file().and_then(|file| file.owner());
    if (owner.is_none() || owner == member)
        && let Some(now) = launcher.read_folders().await
    {
        take_folders(&mut config.member, now);
    }
}

fn take_folders(member: &mut MemberConfig, now: MemberConfig) {
    if now.wal_dir() != member.wal_dir() {
        member.extra_args.push(format!("--wal-dir={}", now.wal_dir().unwrap_or_default().display()));
    }
    member.data_dir = now.data_dir;
}

/// Stops the member so that neither a reboot nor a second starter starts it. A pod's manifest is moved to `folder`. Can be repeated.
pub async fn suspend(installation: &Installation, folder: &Path) -> Result<(), Problem> {
    hold::put(&installation.member().directories())?;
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
pub(crate) async fn set_manifest_aside(installation: &Installation, kept: &Path) -> Result<bool, Problem> {
    let Installation::StaticPod(launcher) = installation else { return Ok(false) };
    if launcher.own_file().is_some() || launcher.read_manifest()?.is_none() {
        return Ok(false);
    }
    launcher.suspend(kept).await.map(|()| true)
}

/// Ends a suspension, and starts the member if `spec` is given. A pod's manifest is put back in any case.
/// Can be repeated.
pub async fn reinstate(installation: &Installation, folder: &Path, spec: Option<&MemberSpec>) -> Result<(), Problem> {
    lift_hold(installation)?;
    if let Installation::StaticPod(launcher) = installation
        && launcher.reinstate(&folder.join(KEPT_MANIFEST))?
    {
        return spec.map_or(Ok(()), |spec| assign_identity(installation, &spec.name, spec.identity.as_ref()));
    }
    if let Installation::ForeignUnit(launcher) = installation {
        launcher.reinstate().await?;
    }
    let Some(spec) = spec else { return Ok(()) };
    assign_identity(installation, &spec.name, spec.identity.as_ref())?;
    installation.get_launcher().start(spec).await.map(drop)
}

/// Lets etcd start on the member's data again, and starts nothing.
pub fn lift_hold(installation: &Installation) -> Result<(), Problem> {
    hold::lift(&installation.member().data_dir)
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
