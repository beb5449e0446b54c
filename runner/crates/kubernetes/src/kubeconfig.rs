//! Reads kubeconfigs within a size limit, and selects their current context.

use std::path::{Path, PathBuf};

use kube::Config;
use kube::config::{AuthInfo, Cluster, ExecAuthCluster, Kubeconfig, KubeconfigError};

use super::proxy;
use runner_core::user_file;

/// The largest kubeconfig, or file that one names, in bytes: enough for two thousand clusters.
pub(super) const MAX_FILE_SIZE: u64 = 16 << 20;

/// Merges these kubeconfigs, and returns the client's settings for their current context.
pub(super) fn load(paths: &[PathBuf]) -> Result<Config, String> {
    let merged = paths.iter().try_fold(Kubeconfig::default(), |merged, path| {
        check_size(path)?;
        Kubeconfig::read_from(path).and_then(|next| merged.merge(next)).map_err(describe)
    });
    merged.and_then(select)
}

/// Does the work of `Config::from_custom_kubeconfig`, which cannot be used: it fails for values of
/// `NO_PROXY` that kubectl accepts, such as one with a comma at its end.
fn select(kubeconfig: Kubeconfig) -> Result<Config, String> {
    let Kubeconfig { current_context, contexts, clusters, auth_infos, .. } = kubeconfig;
    let name = current_context.ok_or("it has no current-context")?;
    let context = contexts.into_iter().find(|named| named.name == name).and_then(|named| named.context);
    let context = context.ok_or_else(|| format!("it has no context {name:?}"))?;
    let cluster = clusters.into_iter().find(|named| named.name == context.cluster).and_then(|named| named.cluster);
    let cluster = cluster.ok_or_else(|| format!("it has no cluster {:?}", context.cluster))?;
    let user = auth_infos.into_iter().find(|named| Some(&named.name) == context.user.as_ref());

    let mut config = configure(cluster, user.and_then(|named| named.auth_info).unwrap_or_default())?;
    if let Some(namespace) = context.namespace {
        config.default_namespace = namespace;
    }
    Ok(config)
}

fn configure(cluster: Cluster, mut user: AuthInfo) -> Result<Config, String> {
    let files = [&cluster.certificate_authority, &user.client_certificate, &user.client_key, &user.token_file];
    files.into_iter().flatten().try_for_each(|file| check_size(Path::new(file)))?;

    let server = cluster.server.as_deref().ok_or("its cluster has no server")?;
    let mut config = Config::new(server.parse().map_err(|error| format!("its server is not a URL: {error}"))?);
    let loaded = ExecAuthCluster::try_from(&cluster).map_err(describe)?;
    config.root_cert = loaded.certificate_authority_data.as_deref().map(parse_certificates).transpose()?;
    if let Some(exec) = user.exec.as_mut().filter(|exec| exec.provide_cluster_info) {
        exec.cluster = Some(loaded);
    }

    config.auth_info = user;
    config.accept_invalid_certs = cluster.insecure_skip_tls_verify.unwrap_or_default();
    config.disable_compression = cluster.disable_compression.unwrap_or_default();
    config.tls_server_name = cluster.tls_server_name;
    config.proxy_url = proxy::choose(&config.cluster_url, cluster.proxy_url, |name| std::env::var(name).ok())?;
    Ok(config)
}

pub(super) fn parse_certificates(text: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    let sections = pem::parse_many(text).map_err(|error| format!("its certificate authority is not PEM: {error}"))?;
    Ok(sections.into_iter().filter(|section| section.tag() == "CERTIFICATE").map(pem::Pem::into_contents).collect())
}

pub(super) fn check_size(path: &Path) -> Result<(), String> {
    user_file::check_size(path, MAX_FILE_SIZE).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

pub(super) fn describe(error: KubeconfigError) -> String {
    match error {
        // kube's own message quotes the lines around the mistake, which may hold a token or a key.
        KubeconfigError::Parse(error) => format!("it is not a valid kubeconfig: {}", error.without_snippet()),
        other => other.to_string(),
    }
}
