//! Ends a member that has left its cluster, so that it stays out.

use std::fs;
use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::ports::Identity;

use super::pods::read_manifest;
use super::starters::find_founders;
use crate::data_dir::Vacancy;
use crate::recovery::set_manifest_aside;
use crate::{Installation, StaticPodConfig};

/// What was moved when a member was retired.
#[derive(Debug)]
pub struct Retired {
    /// Whether another tool's manifest was moved just now.
    pub has_moved_manifest: bool,
    /// Where the data is now.
    pub places: Vec<PathBuf>,
}

/// Stops the member for good, and moves its data aside. Unless the member `is_own`, its manifest goes to `kept`, and its data directory is
/// sealed if anything could found a cluster there. `kubelet` says where the kubelet's files are. Can be repeated.
///
/// # Errors
///
/// Fails before it touches the data if the data or a file is another member's, or if the data is in use.
pub async fn retire(
    installation: &Installation,
    whose: &Identity,
    is_own: bool,
    kept: &Path,
    kubelet: &StaticPodConfig,
) -> Result<Retired, Problem> {
    installation.check_owner(whose).await?;
    let has_moved_manifest = set_manifest_aside(installation, kept).await?;
    let joins_existing = match installation {
        Installation::ForeignUnit(unit) => unit.check_files().await.is_ok_and(|unit| unit.joins_existing()),
        _ => read_manifest(&fs::read_to_string(kept).unwrap_or_default()).is_some_and(|(_, it)| it.spec.existing),
    };
    // kubespray adds a voter before it starts that voter's etcd, so a needless seal could cost the cluster its quorum.
    let is_safe = (is_own && !kept.exists())
        || (joins_existing && find_founders(&installation.member().data_dir, kubelet).await.is_empty());
    let vacancy = if is_safe { Vacancy::Open } else { Vacancy::Sealed };
    Ok(Retired { has_moved_manifest, places: installation.uninstall_leaving(whose, vacancy).await? })
}
