//! The client for the Kubernetes API: which kubeconfig it uses, and its time limits.

use std::env;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use kube::{Client, Config};

use super::{ApiError, credential_program, kubeconfig};

/// kubeadm's kubeconfig for the cluster's administrator (kubernetes/kubernetes, `cmd/kubeadm/app/constants`).
pub const ADMIN: &str = "/etc/kubernetes/admin.conf";

/// How long connecting may take.
const CONNECT: Duration = Duration::from_secs(5);

/// How long a connection may be silent while a read or a write waits.
const SILENCE: Duration = Duration::from_secs(15);

/// See [`forbid_programs`].
static NO_PROGRAMS: AtomicBool = AtomicBool::new(false);

/// Refuses, in this process, kubeconfigs that get their credentials from a program or a `tokenFile`. In a process that serves many
/// clusters, either could give away the keys of all.
pub fn forbid_programs() {
    NO_PROGRAMS.store(true, Ordering::Relaxed);
}

/// Returns a client for the Kubernetes API. Uses the first of these that exists: the given kubeconfig, the files in
/// `KUBECONFIG`, kubeadm's admin.conf, the service account of the pod that runner runs in. Never uses `~/.kube/config`,
/// which may lead to another cluster.
///
/// Does not connect yet.
///
/// # Errors
/// [`ApiError::NoWay`] if none of them exists, [`ApiError::Unusable`] if the first that exists cannot be used.
pub async fn connect(kubeconfig: Option<&Path>) -> Result<Client, ApiError> {
    Ok(open(kubeconfig, None).await?.client)
}

/// A client, and the program that renews its credentials during requests.
pub(super) struct Connection {
    pub(super) client: Client,
    pub(super) program: Option<String>,
    pub(super) server: http::Uri,
}

/// Like [`connect`]. With `server`, it asks that API server directly, and not the kubeconfig's.
pub(super) async fn open(kubeconfig: Option<&Path>, server: Option<SocketAddr>) -> Result<Connection, ApiError> {
    let unusable = |source: &str, e: &dyn std::fmt::Display| ApiError::Unusable {
        source_name: source.to_owned(),
        reason: e.to_string(),
    };
    let named = kubeconfigs_named();
    let (mut config, source) = match kubeconfig.or_else(|| (!named).then(admin).flatten()) {
        Some(path) => {
            let source = path.display().to_string();
            (kubeconfig::load(&[path.to_owned()]).map_err(|e| unusable(&source, &e))?, source)
        }
        None if named => {
            let source = "KUBECONFIG".to_owned();
            let list = env::var_os("KUBECONFIG").unwrap_or_default();
            let paths: Vec<_> = env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()).collect();
            (kubeconfig::load(&paths).map_err(|e| unusable(&source, &e))?, source)
        }
        None if in_a_pod() => {
            let source = "this pod's service account".to_owned();
            (Config::incluster().map_err(|e| unusable(&source, &e))?, source)
        }
        None => return Err(ApiError::NoWay { admin: ADMIN.into() }),
    };
    if let Some(server) = server {
        config.cluster_url = format!("https://{server}").parse().map_err(|e| unusable(&source, &e))?;
        // Every API server's certificate has this name, whichever address the server listens at.
        config.tls_server_name = Some("kubernetes".to_owned());
        config.proxy_url = None;
    }
    (config.connect_timeout, config.read_timeout, config.write_timeout) = (Some(CONNECT), Some(SILENCE), Some(SILENCE));
    // Even without certificate checks, the client would load the system's CAs, and fail if there are none.
    if config.cluster_url.scheme_str() == Some("http") || config.accept_invalid_certs {
        config.root_cert.get_or_insert_default();
    }
    // The module `retry` says why.
    config.default_retry = false;
    runner_tls::name_provider();

    if kubeconfig.is_some() && config.auth_info.token_file.is_some() && NO_PROGRAMS.load(Ordering::Relaxed) {
        let reason = "its `tokenFile` could send any file of this machine to its server, which a list of clusters does not \
                      allow: put the token into the kubeconfig as `token`";
        return Err(unusable(&source, &reason));
    }
    let server = config.cluster_url.clone();
    let program = credential_program::find(&config.auth_info);
    let client = match &program {
        None => Client::try_from(config).map_err(|e| e.to_string()),
        Some(_) if NO_PROGRAMS.load(Ordering::Relaxed) => Err("it runs a program for its credentials, which a list of \
             clusters does not allow: use a certificate or a token"
            .to_owned()),
        Some(program) => credential_program::build_client(config, program).await,
    };
    Ok(Connection { client: client.map_err(|e| unusable(&source, &e))?, program, server })
}

/// Whether a kubeconfig or a pod's service account leads to the API. Does not read them. `admin` is the path of the
/// node's admin kubeconfig, which need not exist.
pub fn known(admin: &Path) -> bool {
    kubeconfigs_named() || admin.exists() || in_a_pod()
}

/// The only kubeconfig that this process's environment leads to, to be kept for later runners with another environment.
/// `None` if there is no kubeconfig, if `KUBECONFIG` names several, or if only a pod's service account leads to the
/// API.
pub fn only_kubeconfig(admin: &Path) -> Option<PathBuf> {
    match env::var_os("KUBECONFIG").filter(|value| !value.is_empty()) {
        Some(value) => {
            let mut paths = env::split_paths(&value);
            paths.next().filter(|_| paths.next().is_none())
        }
        None => admin.exists().then(|| admin.to_owned()),
    }
}

/// Whether a command without a kubeconfig uses the service account of its pod. That leads to the cluster of the pod's node.
pub fn uses_service_account() -> bool {
    in_a_pod() && !kubeconfigs_named()
}

fn kubeconfigs_named() -> bool {
    env::var_os("KUBECONFIG").is_some_and(|value| !value.is_empty())
}

fn in_a_pod() -> bool {
    env::var_os("KUBERNETES_SERVICE_HOST").is_some()
}

fn admin() -> Option<&'static Path> {
    let path = Path::new(ADMIN);
    path.exists().then_some(path)
}
