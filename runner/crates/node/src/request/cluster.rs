//! The cluster that a command is about: named by its endpoints, or found through this node.

use std::path::PathBuf;

use runner_config::clusters::ClusterEntry;
use runner_core::Failure;
use runner_kubernetes::KubernetesSettings;
use runner_policy::defaults::Defaults;

use super::kubernetes::KubernetesRequest;
use super::member_files::MemberFiles;
use super::trust::TrustRequest;
use crate::connection::discovery::{EndpointSearch, Found};
use crate::connection::external_etcd::ExternalEtcd;
use crate::connection::trust::Trust;
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::installer::Installer;
use crate::member::own_cluster::Local;
use crate::state::StateDir;

/// What a command says about its cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterRequest {
    pub endpoints: Vec<String>,
    pub trust: TrustRequest,
    pub kubernetes: KubernetesRequest,
    /// This node's state directory, if it is not the default one.
    pub state_dir: Option<PathBuf>,
    /// This node's member, once [`Self::use_own_member`] has found that the command is about its cluster.
    pub own: Option<Box<NodeMember>>,
}

impl ClusterRequest {
    /// Returns the arguments for one cluster of a list. Of these arguments, only `--insecure` applies to it.
    pub fn of_entry(&self, entry: &ClusterEntry) -> Self {
        let trust = TrustRequest {
            pki_dir: entry.pki_dir.clone(),
            cacert: entry.cacert.clone(),
            cert: entry.cert.clone(),
            key: entry.key.clone(),
            user: entry.user.clone(),
            password_file: entry.password_file.clone(),
            plain: self.trust.plain,
            skips_verification: self.trust.skips_verification,
            member_files: MemberFiles::default(),
        };
        Self {
            endpoints: entry.endpoints.clone(),
            trust,
            kubernetes: KubernetesRequest::only(entry.kubeconfig.clone()),
            state_dir: self.state_dir.clone(),
            own: None,
        }
    }

    /// Returns this node's state directory.
    pub fn locate_state(&self, defaults: &Defaults) -> Result<StateDir, Failure> {
        StateDir::locate(self.state_dir.clone(), defaults)
    }

    /// Whether the operator has named the cluster, so that it is not looked for through Kubernetes.
    pub fn has_endpoints(&self) -> bool {
        self.endpoints.iter().any(|endpoint| !endpoint.trim().is_empty())
    }

    /// Takes the connection of this node's member, unless the arguments or Kubernetes lead to another cluster. Returns the members of this
    /// node that the command may be about.
    pub async fn use_own_member(&mut self, host: &dyn Host) -> Result<Vec<NodeMember>, Failure> {
        let defaults = host.defaults();
        let Some(folder) = self.locate_state(defaults).ok().filter(|_| !self.has_endpoints()) else {
            self.use_external_etcd(defaults);
            return Ok(Vec::new());
        };
        let (settings, connection) =
            (self.kubernetes.settings(defaults, "", false)?, |stored: Option<&_>| self.trust.merge(stored, defaults));
        let Local { members, own } =
            Local::find(&folder, settings.as_ref(), self.trust.plain.clients, &connection, host).await?;
        if let [only] = members.as_slice() {
            host.note_installer(Installer::of(only, defaults));
        }
        if let Some(mut own) = own {
            self.trust.fall_back_to(&own.config.trust);
            own.config.trust = self.trust.trust(defaults);
            self.own = Some(Box::new(own));
        }
        if members.is_empty() && settings.is_none_or(|it| it.kubeconfig.as_ref() == Some(&defaults.kubeconfig)) {
            self.use_external_etcd(defaults);
        }
        Ok(members)
    }

    /// Takes what the arguments do not say from this node's API server. Given endpoints get its certificates only if the node has no others.
    fn use_external_etcd(&mut self, defaults: &Defaults) {
        let Some(external) = ExternalEtcd::find(defaults) else { return };
        let has_endpoints = self.has_endpoints();
        if has_endpoints && self.trust.trust(defaults).cert.is_none_or(|cert| cert.exists()) {
            return;
        }
        self.trust.fall_back_to(&Trust { insecure: external.trust.insecure && !has_endpoints, ..external.trust });
        if !has_endpoints {
            self.endpoints = external.endpoints;
        }
    }

    /// Returns where the cluster is looked for.
    pub fn to_search(&self) -> EndpointSearch {
        let given = self.endpoints.iter().filter(|endpoint| !endpoint.trim().is_empty()).cloned().collect();
        EndpointSearch { given, own: self.own.clone(), is_plain: self.trust.plain.clients }
    }

    /// Checks the arguments, and finds the cluster. See [`EndpointSearch::find`].
    pub async fn find(&self, kubernetes: Option<&KubernetesSettings>, host: &dyn Host) -> Result<Found, Failure> {
        self.trust.check()?;
        self.to_search().find(kubernetes, host).await
    }
}
