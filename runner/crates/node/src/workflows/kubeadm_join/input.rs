//! Tells whether the node's files were written for the input that kubeadm gets now.

use std::path::{Path, PathBuf};

use runner_config::document::MAX_SIZE;
use runner_config::kubeadm::Discovery;
use runner_core::pipeline::{Failure, Outcome};
use runner_core::{runner, user_file};
use runner_kubernetes::Api;
use runner_supply::Digest;
use runner_tls::pki::is_server_of_ca;
use x509_parser::pem::Pem;

/// Returns a digest of kubeadm's arguments, its configuration file and the patches. The secrets in them cannot be read from the digest.
pub(super) fn compute_digest(arguments: &[String], config: &Path, patches: Option<&Path>) -> String {
    let entries = patches.and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).chain([config.to_owned()]).collect();
    files.retain(|file| file.is_file());
    files.sort();

    let texts: Vec<_> = files.iter().map(|file| user_file::read_text(file, MAX_SIZE).ok()).collect();
    Digest::of(serde_json::json!([arguments, texts]).to_string().as_bytes()).to_string()
}

/// Fails if the discovery leads to a cluster with another CA than `ca`. Returns whether there was anything to compare.
///
/// kubeadm would not notice: with `--control-plane`, it takes an existing `admin.conf` in place of the discovery (`newJoinData` in `join.go`).
pub(super) async fn check_same_cluster(discovery: &Discovery, ca: &Path) -> Result<bool, Failure> {
    let text = user_file::read_text(ca, MAX_SIZE).unwrap_or_default();
    let blocks = Pem::iter_from_buffer(text.as_bytes()).map_while(Result::ok);
    let own: Vec<_> =
        blocks.filter_map(|block| Some(Digest::of(block.parse_x509().ok()?.public_key().raw).to_string())).collect();
    let Some(endpoint) = find_endpoint(discovery).await.filter(|_| !own.is_empty()) else { return Ok(false) };
    let is_same = match discovery.ca_hashes.as_slice() {
        [] => is_served_with(ca, &endpoint).await?,
        hashes => hashes.iter().any(|hash| own.contains(&hash.to_lowercase())),
    };
    if is_same {
        return Ok(true);
    }

    let text = format!("this node has another cluster's files: {} is not the CA for the join at {endpoint}", ca.display());
    Err(Failure::bad_input(text)
        .hint("nothing was changed; check that this is the right node, and check the endpoint and the CA's hash")
        .hint(format!(
            "to move the node, take its etcd member away with {} if it has one, and only then reset the node",
            runner!("leave").mentioned()
        )))
}

async fn find_endpoint(discovery: &Discovery) -> Option<String> {
    let Some(kubeconfig) = &discovery.kubeconfig else { return discovery.endpoint.clone() };
    let (host, port) = Api::new(Some(kubeconfig.into())).read_server().await?;
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

async fn is_served_with(ca: &Path, endpoint: &str) -> Result<bool, Failure> {
    let (ca, address) = (ca.to_owned(), endpoint.to_owned());
    let answer = tokio::task::spawn_blocking(move || is_server_of_ca(&ca, &address)).await;
    answer.unwrap_or_else(|error| Err(error.into())).map_err(|error| {
        Failure::new(
            Outcome::Unreachable,
            format!("cannot tell whether this node's files are for the cluster at {endpoint}: {error}"),
        )
        .hint("nothing was changed; repeat the command once that API server answers, or give the CA's hash")
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_input_changes_the_digest() {
        let (folder, patches) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let config = folder.path().join("join.yaml");
        let compute = |argument: &str, text, patch| {
            std::fs::write(&config, text).unwrap();
            std::fs::write(patches.path().join("kube-apiserver.yaml"), patch).unwrap();
            compute_digest(&[argument.to_owned()], &config, Some(patches.path()))
        };
        assert_eq!(compute("a", "a", "a"), compute("a", "a", "a"));
        let digests = [compute("a", "a", "a"), compute("b", "a", "a"), compute("a", "b", "a"), compute("a", "a", "b")];
        assert_eq!(BTreeSet::from(digests).len(), 4);
    }
}
