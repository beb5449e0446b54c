//! Reads the ClusterConfiguration that kubeadm keeps in the cluster.

use runner_config::kubeadm::{ClusterDocument, DocumentNotice};
use runner_core::code::Code;
use runner_core::terms::Outcome;
use runner_core::{Failure, Finding};
use runner_kubernetes::{Api, ApiError, cluster_configuration, cluster_configuration_with_retries};

/// Where kubeadm keeps the cluster's configuration, for messages.
pub const CONFIG_MAP: &str = "ConfigMap kube-system/kubeadm-config";

const WITHOUT_API_HINT: &str = "to join without the ConfigMap, pass --kubernetes off and --endpoints, omit --kubeconfig, \
     and give the cluster's etcd settings with --config or --etcd-arg";

/// Returns the cluster's configuration, or `None` if the API says that there is none.
///
/// # Errors
///
/// Fails if it cannot be read or used: the member would differ from the others.
pub async fn read(api: &Api) -> Result<Option<(ClusterDocument, Vec<DocumentNotice>)>, Failure> {
    match cluster_configuration_with_retries(api).await {
        Ok(text) => parse(&text).map(Some),
        Err(ApiError::NotFound { .. }) => Ok(None),
        Err(error) => {
            let text = format!("cannot read the cluster's etcd settings from the {CONFIG_MAP}: {error}");
            Err(Failure::new(Outcome::Unreachable, text).hint(error.hint()).hint(WITHOUT_API_HINT))
        }
    }
}

/// Returns a warning if the ConfigMap has settings for etcd. This is for a join with `--endpoints`
/// and without `--config`, whose etcd need not be the one of this Kubernetes cluster.
pub async fn warn_if_unused(api: &Api) -> Option<Finding> {
    // The run itself reports an API that is unreachable.
    let text = cluster_configuration(api).await.ok()?;
    let keys = parse(&text).ok()?.0.differing_keys(None);
    (!keys.is_empty()).then(|| {
        Finding::warning(
            Code::KubeadmSettingIgnored,
            format!("the {CONFIG_MAP} sets {}, but is not used with --endpoints alone", keys.join(", ")),
        )
        .with_remedy("if this is that cluster's etcd, pass --config, or omit --endpoints and ETCDCTL_ENDPOINTS")
    })
}

fn parse(text: &str) -> Result<(ClusterDocument, Vec<DocumentNotice>), Failure> {
    ClusterDocument::from_text(&format!("{CONFIG_MAP}, ClusterConfiguration"), text)
        .map_err(|diagnostic| Failure::bad_input(diagnostic).hint(WITHOUT_API_HINT))
}
