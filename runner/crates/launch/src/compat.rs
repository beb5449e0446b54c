//! The released methods that name a type of [`runner_core::compat`].

use std::path::Path;

use runner_core::Problem;
use runner_core::compat::{Adapter, Cluster, Failure, Launcher};

use crate::kubeadm::{CommandLine, DefaultAddress, KubeadmError, Program, Secrets};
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

impl DefaultAddress {
    /// Returns the first global address of a default route's interface, or else of the loopback
    /// interface. Routes of the preferred family come first. Sends nothing.
    ///
    /// # Errors
    ///
    /// Fails if there is no default route, or no such address.
    pub fn choose(prefer_ipv6: bool) -> Result<Self, Failure> {
        Ok(Self::find(prefer_ipv6)?)
    }
}

impl KubeadmError {
    /// Returns the failure of a command: what happened, the current state, and what to run. `again` is the command that
    /// continues. `etcd_is_here` says whether the node has an etcd manifest or etcd data.
    pub fn failure(&self, line: &CommandLine, again: &str, etcd_is_here: bool) -> Failure {
        self.explain(line, again, etcd_is_here).into()
    }
}

impl Program {
    /// Asks the program for its version, and one that is newer than the known ones for its phases.
    ///
    /// # Errors
    ///
    /// Fails if the program cannot be run, does not answer as kubeadm does, is too old, or has other phases.
    pub async fn ask(path: &Path) -> Result<Self, Failure> {
        Ok(Self::inspect(path).await?)
    }

    /// Returns the etcd image that this kubeadm chooses for a version of Kubernetes and a registry. Asks only the
    /// program.
    ///
    /// # Errors
    ///
    /// Fails if the program cannot be run or does not name an image.
    pub async fn etcd_image(&self, kubernetes: &str, repository: &str) -> Result<String, Failure> {
        Ok(self.find_etcd_image(kubernetes, repository).await?)
    }
}

impl Secrets {
    /// Adds the bootstrap token of this flag, which is named without dashes.
    ///
    /// # Errors
    ///
    /// Fails if the value is malformed. The message does not contain it.
    pub fn add_token(&mut self, flag: &str, value: &str) -> Result<(), Failure> {
        Ok(self.take_token(flag, value)?)
    }

    /// Adds the certificate key of this flag, which is named without dashes.
    ///
    /// # Errors
    ///
    /// Fails if the value is malformed. The message does not contain it.
    pub fn add_key(&mut self, flag: &str, value: &str) -> Result<(), Failure> {
        Ok(self.take_key(flag, value)?)
    }

    /// Returns the failure without the secrets.
    pub fn redact_failure(&self, mut failure: Failure) -> Failure {
        self.redact_problem(&mut failure);
        failure
    }
}
