//! Checks that the command names the cluster whose files the node has.
//!
//! kubeadm would not notice: with `--control-plane`, it takes an existing `admin.conf` in place of the discovery (`newJoinData` in `join.go`).

use std::path::Path;

use runner_config::kubeadm::Discovery;
use runner_core::Failure;
use runner_core::terms::Outcome;
use runner_kubernetes::ClusterInfo;
use runner_tls::pki::is_server_of_ca;

use super::own_cluster::{OwnCluster, advise_new_start, hash_ca};

/// Succeeds only if the discovery is known to lead to the node's own cluster.
pub async fn check(discovery: &Discovery, own: &OwnCluster) -> Result<(), Failure> {
    let (endpoint, hashes) = resolve(discovery).await?;
    let is_own_ca_pinned = hashes.iter().any(|hash| own.has_ca(hash));

    let difference = if !hashes.is_empty() && !is_own_ca_pinned {
        "the command names another CA".to_owned()
    } else if (is_own_ca_pinned && own.endpoints.contains(&endpoint)) || is_served_with(own, &endpoint).await? {
        return Ok(());
    } else {
        format!("the server at {endpoint} has another CA")
    };
    Err(Failure::bad_input(format!("this node has another cluster's files: {difference} than they have"))
        .hint("nothing was changed; check that this is the right node, and check the endpoint and the CA's hash, or the discovery file")
        .hint(advise_new_start()))
}

/// Returns the endpoint and the CAs' hashes, in whichever form the command names them.
async fn resolve(discovery: &Discovery) -> Result<(String, Vec<String>), Failure> {
    let named = match (&discovery.kubeconfig, &discovery.endpoint) {
        (Some(url), _) if url.starts_with("https://") => {
            ClusterInfo::download(url).await.map_err(|reason| refuse_unanswered("the discovery file's URL", &reason))?
        }
        (Some(path), _) => ClusterInfo::read(Path::new(path)).map_err(|reason| {
            Failure::bad_input(format!("cannot use the discovery file {path}: {reason}"))
                .hint("nothing was changed; correct the file, and repeat the command")
        })?,
        (None, Some(endpoint)) => return Ok((endpoint.clone(), discovery.ca_hashes.clone())),
        (None, None) => {
            return Err(Failure::bad_input("the JoinConfiguration names no cluster")
                .hint("set discovery.bootstrapToken.apiServerEndpoint or discovery.file.kubeConfigPath"));
        }
    };
    Ok((named.endpoint, named.cas.iter().map(|ca| hash_ca(ca)).collect()))
}

async fn is_served_with(own: &OwnCluster, endpoint: &str) -> Result<bool, Failure> {
    let (cas, address) = (own.cas.clone(), endpoint.to_owned());
    let answer = tokio::task::spawn_blocking(move || is_server_of_ca(cas, &address)).await;
    answer.unwrap_or_else(|error| Err(error.into())).map_err(|error| refuse_unanswered(endpoint, &error.to_string()))
}

fn refuse_unanswered(place: &str, reason: &str) -> Failure {
    Failure::new(
        Outcome::Unreachable,
        format!("cannot tell whether this node's files are for the cluster at {place}: {reason}"),
    )
    .hint("nothing was changed; check that address, or use the join line that kubeadm prints in the cluster that you mean")
}
