//! Ends a member that has left its cluster, so that it stays out.

use std::fs;
use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::pipeline::Identity;

use super::founders::find_founders;
use super::unit_file::read_unit;
use crate::data_dir::Vacancy;
use crate::recovery::set_manifest_aside;
use crate::static_pod::described;
use crate::{Installation, StaticPodConfig};

/// What was moved when a member was retired.
#[derive(Debug)]
#[non_exhaustive]
pub struct Retired {
    /// Whether another tool's manifest was moved just now.
    pub has_moved_manifest: bool,
    /// Where the data is now.
    pub places: Vec<PathBuf>,
}

/// Stops the member for good, and moves its data aside. Another tool's manifest goes to `kept`, and its member's data directory is
/// sealed unless nothing could found a cluster there. `kubelet` says where the kubelet's files are. Can be repeated.
///
/// # Errors
///
/// Fails before it touches the data if the data or a file is another member's, or if the data is in use.
pub async fn retire(
    installation: &Installation,
    whose: &Identity,
    kept: &Path,
    kubelet: &StaticPodConfig,
) -> Result<Retired, Problem> {
    installation.check_owner(whose).await?;
    let has_moved_manifest = set_manifest_aside(installation, kept).await?;
    let joins_existing = match installation {
        Installation::ForeignUnit(launcher) => {
            let config = launcher.config();
            Some(read_unit(&config.folders, &config.unit).is_ok_and(|unit| unit.is_some_and(|(_, it)| it.spec.existing)))
        }
        Installation::StaticPod(_) if kept.exists() => {
            let text = fs::read_to_string(kept).unwrap_or_default();
            Some(described::parse(&text, kubelet.clone()).is_ok_and(|(spec, _)| spec.existing))
        }
        Installation::Process(_) | Installation::StaticPod(_) | Installation::Systemd(_) => None,
    };
    // kubespray adds a voter before it starts that voter's etcd, so a needless seal could cost the cluster its quorum.
    let vacancy = match joins_existing {
        None => Vacancy::Open,
        Some(true) if find_founders(&installation.member().data_dir, kubelet).await.is_empty() => Vacancy::Open,
        Some(_) => Vacancy::Sealed,
    };
    Ok(Retired { has_moved_manifest, places: installation.uninstall_leaving(whose, vacancy).await? })
}
