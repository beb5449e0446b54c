//! Finds out whether a start would have to write the member's unit or manifest again.

use std::path::PathBuf;

use runner_core::Problem;

use super::Installation;

impl Installation {
    /// Returns where the member's unit or manifest belongs, if nothing is there.
    pub fn find_missing_starter(&self) -> Option<PathBuf> {
        match self {
            Self::StaticPod(launcher) => launcher.find_missing_manifest(),
            Self::Systemd(launcher) => launcher.find_missing_unit(),
            Self::Process(_) | Self::ForeignUnit(_) => None,
        }
    }

    /// Returns runner's manifest, its unit or a drop-in, if that file starts etcd from another data directory.
    pub async fn find_starter_of_other_data(&self) -> Option<PathBuf> {
        match self {
            Self::Systemd(launcher) => {
                launcher.warn_if_data_dir_is_hidden().await;
                launcher.find_file_of_other_data(self.own_file()).await
            }
            _ => self.own_file().filter(|file| !file.uses(&self.member().data_dir)).map(|file| file.path),
        }
    }

    /// Fails if the member is a pod that has mounted a folder of certificates which was deleted since.
    pub async fn check_sees_certificate(&self) -> Result<(), Problem> {
        match self {
            Self::StaticPod(launcher) => launcher.check_pod_sees_certificate().await,
            _ => Ok(()),
        }
    }
}
