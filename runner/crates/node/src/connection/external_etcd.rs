//! Finds the etcd of a control-plane node that runs none itself.

use std::path::Path;

use runner_core::url::is_loopback;
use runner_kubeadm::successor::own_node::OwnManifests;
use runner_policy::defaults::Defaults;

use crate::connection::trust::Trust;

/// How this node's API server connects to etcd.
pub struct ExternalEtcd {
    pub endpoints: Vec<String>,
    pub trust: Trust,
}

impl ExternalEtcd {
    /// Reads the API server's manifest. Returns `None` if there is none, or if the server uses an etcd on this node.
    pub fn find(defaults: &Defaults) -> Option<Self> {
        let manifests = OwnManifests::read(&defaults.kubeconfig.with_file_name("manifests"));
        let server = manifests.find_api_server()?;
        let endpoints: Vec<String> = server.flags.get("etcd-servers")?.split(',').map(str::to_owned).collect();
        if manifests.has_etcd() || endpoints.iter().any(|url| is_loopback(url)) {
            return None;
        }
        let locate = |flag: &str| server.locate_on_node(Path::new(server.flags.get(flag)?));
        let trust = Trust {
            insecure: endpoints.iter().all(|url| url.starts_with("http://")),
            ca: locate("etcd-cafile"),
            cert: locate("etcd-certfile"),
            key: locate("etcd-keyfile"),
            user: None,
        };
        Some(Self { endpoints, trust })
    }
}
