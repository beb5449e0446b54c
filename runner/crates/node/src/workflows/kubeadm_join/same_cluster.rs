//! Checks that the command names the cluster whose files the node has.
//!
//! kubeadm would not notice: with `--control-plane`, it takes an existing `admin.conf` in place of the discovery (`newJoinData` in `join.go`).

use std::path::{Path, PathBuf};

use runner_config::kubeadm::Discovery;
use runner_core::pipeline::{Failure, Outcome};
use runner_core::runner;
use runner_kubernetes::ClusterInfo;
use runner_supply::Digest;
use runner_tls::pki::is_server_of_ca;
use x509_parser::parse_x509_certificate;

/// Returns a kubeconfig that ties the node to a cluster. Without `admin.conf`, kubeadm would download another cluster's CAs over the
/// node's own before it looked at the remaining kubeconfigs.
pub(super) fn find_kubeconfig(folder: &Path) -> Option<PathBuf> {
    ["admin.conf", "controller-manager.conf", "scheduler.conf"]
        .iter()
        .map(|name| folder.join(name))
        .find(|path| path.exists())
}

/// Succeeds only if the discovery is known to lead to the cluster of this kubeconfig.
pub(super) async fn check(discovery: &Discovery, kubeconfig: &Path) -> Result<(), Failure> {
    let own = read(kubeconfig)?;
    if own.cas.is_empty() {
        return Err(refuse_file(kubeconfig, "it has no certificate authority"));
    }
    let (endpoint, hashes) = resolve(discovery).await?;
    let is_own_ca_pinned = hash_cas(&own).iter().any(|own| hashes.iter().any(|hash| hash.eq_ignore_ascii_case(own)));

    let difference = if !hashes.is_empty() && !is_own_ca_pinned {
        "the command names another CA".to_owned()
    } else if (is_own_ca_pinned && endpoint == own.endpoint) || is_served_with(&own, &endpoint).await? {
        return Ok(());
    } else {
        format!("the server at {endpoint} has another CA")
    };
    Err(Failure::bad_input(format!("this node has the files of the cluster at {}, but {difference}", own.endpoint))
        .hint("nothing was changed; check that this is the right node, and check the endpoint and the CA's hash, or the discovery file")
        .hint(format!(
            "to move the node, take its etcd member away with {} if it has one, and only then reset the node",
            runner!("leave").mentioned()
        )))
}

/// Returns the endpoint and the CAs' hashes, in whichever form the command names them.
async fn resolve(discovery: &Discovery) -> Result<(String, Vec<String>), Failure> {
    let named = match (&discovery.kubeconfig, &discovery.endpoint) {
        (Some(url), _) if url.starts_with("https://") => {
            ClusterInfo::download(url).await.map_err(|reason| refuse_unanswered("the discovery file's URL", &reason))?
        }
        (Some(path), _) => read(Path::new(path))?,
        (None, Some(endpoint)) => return Ok((endpoint.clone(), discovery.ca_hashes.clone())),
        (None, None) => {
            return Err(Failure::bad_input("the JoinConfiguration names no cluster")
                .hint("set discovery.bootstrapToken.apiServerEndpoint or discovery.file.kubeConfigPath"));
        }
    };
    let hashes = hash_cas(&named);
    Ok((named.endpoint, hashes))
}

fn read(kubeconfig: &Path) -> Result<ClusterInfo, Failure> {
    ClusterInfo::read(kubeconfig).map_err(|reason| refuse_file(kubeconfig, &reason))
}

/// A broken certificate gets a hash too, so that a file with such a certificate does not count as one without a CA.
fn hash_cas(cluster: &ClusterInfo) -> Vec<String> {
    let keys = cluster
        .cas
        .iter()
        .map(|der| parse_x509_certificate(der).map_or(&der[..], |(_, ca)| ca.tbs_certificate.subject_pki.raw));
    keys.map(|key| Digest::of(key).to_string()).collect()
}

async fn is_served_with(own: &ClusterInfo, endpoint: &str) -> Result<bool, Failure> {
    let (cas, address) = (own.cas.clone(), endpoint.to_owned());
    let answer = tokio::task::spawn_blocking(move || is_server_of_ca(cas, &address)).await;
    answer.unwrap_or_else(|error| Err(error.into())).map_err(|error| refuse_unanswered(endpoint, &error.to_string()))
}

fn refuse_file(kubeconfig: &Path, reason: &str) -> Failure {
    Failure::bad_input(format!("cannot tell which cluster {} is for: {reason}", kubeconfig.display()))
        .hint("nothing was changed; correct the file, and repeat the command")
}

fn refuse_unanswered(place: &str, reason: &str) -> Failure {
    Failure::new(
        Outcome::Unreachable,
        format!("cannot tell whether this node's files are for the cluster at {place}: {reason}"),
    )
    .hint("nothing was changed; check that address, or use the join line that kubeadm prints in the cluster that you mean")
}
