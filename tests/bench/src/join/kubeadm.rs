//! kubeadm's etcd join with the waits that it documents, step by step: `CreateStackedEtcdStaticPodManifestFile` and
//! cmd/kubeadm/app/util/etcd/etcd.go, kubeadm 1.37.
//!
//! Some parts are left out, all in kubeadm's favour: finding the cluster through the API server, writing the static
//! pod, the kubelet's reaction to it, the image, and the delay of its own calls over a link. Every poll tries at once
//! first, then after each interval, as `wait.PollUntilContextTimeout(…, immediate)`.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use etcd_client::{Client, MemberAddOptions};
use tokio::time::{sleep, timeout};

use super::site::Site;

/// `constants.EtcdAPICallRetryInterval`: the pause between two tries of any call.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// `etcdTimeout`: the longest time to connect, and for each call.
const CALL: Duration = Duration::from_secs(2);
/// `Timeouts.EtcdAPICall`: how long a call is tried again.
const POLL_TIMEOUT: Duration = Duration::from_secs(120);

/// Does what kubeadm does: sync, list and add, start, find the id, wait for "started", promote, and wait until every
/// endpoint answers.
pub(super) async fn join(site: &mut Site<'_>) -> Result<()> {
    join_with(site, Site::start_newcomer).await
}

/// `start` stands for the kubelet.
pub(super) async fn join_with<'a>(site: &mut Site<'a>, start: fn(&mut Site<'a>)) -> Result<()> {
    let mut endpoints = site.cluster.endpoints();
    let peer_url = site.newcomer.peer_url.clone();

    // `NewFromCluster` ends with `Sync`, which gets a member list.
    let mut client = dial(site, &endpoints).await?;
    poll("Sync", async || Ok(client.member_list().await.map(drop)?)).await?;

    // `AddMemberAsLearner`: lists first (the peer URL may be there already), then adds.
    let mut client = dial(site, &endpoints).await?;
    poll("MemberAddAsLearner", async || {
        let list = client.member_list().await?;
        if !list.members().iter().any(|m| m.peer_urls().first() == Some(&peer_url)) {
            client.member_add([peer_url.clone()], Some(MemberAddOptions::new().with_is_learner())).await?;
        }
        Ok(())
    })
    .await?;
    start(site);

    let mut client = dial(site, &endpoints).await?;
    let id = poll("GetMemberID", async || {
        let list = client.member_list().await?;
        let ours = list.members().iter().find(|m| m.peer_urls().first() == Some(&peer_url));
        ours.map(etcd_client::Member::id).context("not in the list")
    })
    .await?;

    // `MemberPromote`, first half: a member has "started" once it has a name in the list.
    let mut client = dial(site, &endpoints).await?;
    poll("started", async || {
        let list = client.member_list().await?;
        let named = list.members().iter().any(|m| m.id() == id && !m.name().is_empty());
        if named { Ok(()) } else { Err(anyhow!("the learner has no name yet")) }
    })
    .await?;
    // `MemberPromote`, second half: it tries until etcd accepts, or the list has a voter.
    poll("MemberPromote", async || {
        if client.member_list().await?.members().iter().any(|m| m.id() == id && m.is_learner()) {
            client.member_promote(id).await?;
        }
        Ok(())
    })
    .await?;

    // `WaitForClusterAvailable` asks each endpoint in turn, also the new one.
    endpoints.push(site.newcomer.client_url.clone());
    for endpoint in &endpoints {
        let mut client = dial(site, std::slice::from_ref(endpoint)).await?;
        poll("Status", async || Ok(client.status().await.map(drop)?)).await?;
    }
    Ok(())
}

async fn dial(site: &Site<'_>, endpoints: &[String]) -> Result<Client> {
    timeout(CALL, site.connect(endpoints)).await.context("dialling took too long")?
}

/// Tries a call at once and then every 500 ms, whatever the error is.
pub(super) async fn poll<T>(what: &str, mut call: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        let error = match timeout(CALL, call()).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(error)) => error,
            Err(_) => anyhow!("no answer within {CALL:?}"),
        };
        ensure!(began.elapsed() < POLL_TIMEOUT, "{what} has not succeeded: {error:#}");
        sleep(RETRY_INTERVAL).await;
    }
}
