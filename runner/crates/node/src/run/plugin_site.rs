//! Where plugins run when no run calls them: in a rehearsal, or as notifiers.

use std::path::PathBuf;
use std::sync::Arc;

use runner_core::Failure;
use runner_core::event::NullSink;
use runner_kubernetes::KubernetesSettings;
use runner_policy::defaults::Defaults;
use runner_policy::site::PluginSite;

use crate::connection::trust::Trust;
use crate::host::Host;

/// Returns a site whose plugins report to nobody. Fails if the certificates cannot be read.
pub(crate) fn open_quiet_site(
    trust: &Trust,
    endpoints: Vec<String>,
    kubernetes: Option<&KubernetesSettings>,
    host: &dyn Host,
) -> Result<PluginSite, Failure> {
    let defaults = host.defaults();
    Ok(PluginSite {
        cluster: trust.connect_if_known(host)?.etcd,
        endpoints,
        tls: trust.tls(),
        kubeconfig: choose_kubeconfig(kubernetes, defaults),
        reads_nodes: kubernetes.is_some(),
        own_node: None,
        log_dir: None,
        cache_dir: defaults.plugin_cache(),
        sink: Arc::new(NullSink),
        recorder: None,
    })
}

/// Returns the kubeconfig for plugins: the one that was chosen for the command itself, else the node's.
pub(super) fn choose_kubeconfig(kubernetes: Option<&KubernetesSettings>, defaults: &Defaults) -> Option<PathBuf> {
    kubernetes.and_then(|settings| settings.kubeconfig.clone()).or_else(|| defaults.kubeconfig())
}
