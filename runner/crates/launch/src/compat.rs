//! The released methods that name a type of [`runner_core::compat`].

use runner_core::Problem;
use runner_core::compat::{Adapter, Cluster, Launcher};

use crate::{Installation, PodRestart};

impl Installation {
    /// Returns the member's launcher.
    pub fn launcher(&self) -> &dyn Launcher {
        match self {
            Self::Process(launcher) => &**launcher,
            Self::StaticPod(launcher) => &**launcher,
            Self::Systemd(launcher) => &**launcher,
            Self::ForeignUnit(launcher) => &**launcher,
        }
    }

    /// Sets the cluster's state to `existing` in runner's unit or manifest, and changes nothing else
    /// in it. A unit keeps running. A pod is replaced, which this waits for. `client_urls` are the
    /// member's own. Returns whether a file was changed.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be changed, or the pod must not or cannot be replaced now.
    pub async fn forbid_bootstrap(
        &self,
        cluster: &dyn Cluster,
        client_urls: &[String],
        restart: PodRestart,
    ) -> Result<bool, Problem> {
        self.disable_bootstrap(&Adapter(cluster), client_urls, restart).await
    }
}
