//! Reads which cluster a kubeconfig names to kubeadm. The kubeconfig's credentials are never used.

use std::path::Path;
use std::time::Duration;

use kube::config::{ExecAuthCluster, Kubeconfig};
use url::Url;

use super::kubeconfig::{self, MAX_FILE_SIZE};
use super::request::innermost;

const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// Where a cluster is, and which CAs it has.
#[derive(Clone, Debug)]
pub struct ClusterInfo {
    /// The API server's `HOST:PORT`.
    pub endpoint: String,
    /// The CAs' certificates, in DER. Empty if the kubeconfig has none.
    pub cas: Vec<Vec<u8>>,
}

impl ClusterInfo {
    /// Reads a kubeconfig's file.
    ///
    /// # Errors
    /// Returns why the file names no cluster.
    pub fn read(path: &Path) -> Result<Self, String> {
        kubeconfig::check_size(path)?;
        Self::select(&Kubeconfig::read_from(path).map_err(kubeconfig::describe)?)
    }

    /// Downloads a kubeconfig, and trusts the system's CAs for that.
    ///
    /// # Errors
    /// Returns why the URL names no cluster. The text lacks the URL, which may hold a secret.
    pub async fn download(url: &str) -> Result<Self, String> {
        let describe = |error: reqwest::Error| innermost(&error.without_url());
        runner_tls::name_provider();
        let client = reqwest::Client::builder().timeout(DOWNLOAD_TIMEOUT).build().map_err(describe)?;
        let mut response = client.get(url).send().await.and_then(reqwest::Response::error_for_status).map_err(describe)?;

        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(describe)? {
            if (body.len() + chunk.len()) as u64 > MAX_FILE_SIZE {
                return Err(format!("it has more than {MAX_FILE_SIZE} bytes"));
            }
            body.extend(chunk);
        }
        Self::select(&Kubeconfig::from_yaml(&String::from_utf8_lossy(&body)).map_err(kubeconfig::describe)?)
    }

    /// kubeadm prefers an unnamed cluster, as in the ConfigMap `cluster-info` (`GetClusterFromKubeConfig`).
    fn select(file: &Kubeconfig) -> Result<Self, String> {
        let find = |name: &str| file.clusters.iter().find(|named| named.name == name)?.cluster.as_ref();
        let current = file.contexts.iter().find(|named| named.name == file.current_context.as_deref().unwrap_or_default());
        let cluster = find("").or_else(|| find(&current?.context.as_ref()?.cluster));
        let cluster = cluster.ok_or("it has neither an unnamed cluster nor a current one")?;

        let server = cluster.server.as_deref().ok_or("its cluster has no server")?;
        let endpoint = find_endpoint(server).ok_or("its server is not a URL")?;
        cluster.certificate_authority.iter().try_for_each(|path| kubeconfig::check_size(Path::new(path)))?;
        let cas = ExecAuthCluster::try_from(cluster).map_err(kubeconfig::describe)?.certificate_authority_data;
        Ok(Self { endpoint, cas: kubeconfig::parse_certificates(&cas.unwrap_or_default())? })
    }
}

/// Kubernetes' clients also accept a server without a scheme.
fn find_endpoint(server: &str) -> Option<String> {
    let scheme = if server.contains("://") { "" } else { "https://" };
    let url = Url::parse(&format!("{scheme}{server}")).ok()?;
    Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_has_a_host_and_a_port() {
        for (server, endpoint) in [("https://api/", "api:443"), ("api:6443", "api:6443"), ("https://[::1]:1", "[::1]:1")] {
            assert_eq!(find_endpoint(server).unwrap(), endpoint);
        }
    }
}
