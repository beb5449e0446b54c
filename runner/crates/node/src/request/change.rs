//! A promotion or a removal as a command asks for it. Such a change can be made from any machine.

use runner_config::clusters::ClusterEntry;
use runner_core::Failure;
use runner_policy::defaults::Defaults;
use runner_policy::request::PolicyRequest;
use runner_policy::set::{PolicySet, Sources};
use runner_policy::stored_set::StoredSet;

use super::cluster::ClusterRequest;
use crate::host::Host;
use crate::workflows::managed_cluster::ManagedCluster;

/// What a command says about the cluster and the policy.
#[derive(Clone, Debug, Default)]
pub struct ChangeRequest {
    pub cluster: ClusterRequest,
    pub policy: PolicyRequest,
    /// Whether a working member may leave although the endpoint of the Kubernetes API needs it.
    pub ignores_api_endpoint: bool,
}

impl ChangeRequest {
    /// Checks the request and the files that it names, and finds the cluster.
    pub(crate) async fn find(mut self, host: &dyn Host) -> Result<ManagedCluster, Failure> {
        self.cluster.use_own_member(host).await?;
        let mut cluster = self.prepare(host)?;
        cluster.find(host).await?;
        Ok(cluster)
    }

    /// Checks the request and the files that it names. Calls no server.
    pub fn prepare(&self, host: &dyn Host) -> Result<ManagedCluster, Failure> {
        let cluster = self.prepare_cluster(host.defaults().clone())?;
        if self.cluster.own.as_ref().is_some_and(|own| own.config.run.policy.has_rules()) && !cluster.has_policy() {
            host.warn("this node's member joined under a policy, which applies here only with --policy");
        }
        Ok(cluster)
    }

    /// Does the same for one cluster of a list. It has its own records and backups, and never this machine's kubeconfig
    /// or policy.
    pub fn prepare_entry(&self, entry: &ClusterEntry, host: &dyn Host) -> Result<ManagedCluster, Failure> {
        let mut request = Self { cluster: self.cluster.of_entry(entry), ..self.clone() };
        // Backups are told apart by the cluster's id, which is the same for clusters that began with the same flags.
        request.policy.backup_subfolder = Some(entry.name.0.clone());
        if let Some(policy) = &entry.policy {
            request.policy.replace_files(policy);
        }
        request.prepare_cluster(Defaults { standing_policies: Vec::new(), ..host.defaults().clone() })
    }

    fn prepare_cluster(&self, defaults: Defaults) -> Result<ManagedCluster, Failure> {
        let cluster = &self.cluster;
        let kubernetes = cluster.kubernetes.settings(&defaults, "", false)?;
        let request = PolicyRequest { is_external: true, ..self.policy.clone() };
        let sources = Sources::new(request.read(&defaults)?, StoredSet::default());
        cluster.trust.check()?;
        Ok(ManagedCluster {
            trust: cluster.trust.trust(&defaults),
            search: cluster.to_search(),
            endpoints: Vec::new(),
            notes: Vec::new(),
            state: cluster.locate_state(&defaults)?.promotions(request.backup_subfolder.as_deref()),
            policies: PolicySet::resolve(Sources { request: Some(request), ..sources }),
            kubernetes,
            checks_endpoint: !cluster.kubernetes.is_off() && !self.ignores_api_endpoint,
            defaults,
        })
    }
}
