//! Reads the member list, with a quorum or without one.

use std::convert::Infallible;
use std::time::Duration;

use etcd_client::{Client, GetOptions};
use tokio::time::sleep;

use super::{EtcdCluster, READ_KEY, READ_TIMEOUT, member, proxy};
use runner_core::cluster::{Cluster, ClusterError, MemberList, Reason, Result};

/// How long the read may hang before the member is asked for its status. The answer is there by the read's deadline.
const STATUS_DELAY: Duration = Duration::from_secs(2);

impl EtcdCluster {
    /// etcd-client asks for a list that is *not* linearizable (and 3.4 knows no other), so a linearizable read goes first: when
    /// it returns, the endpoint has applied every membership change that was committed when we asked.
    ///
    /// Without a quorum that read hangs, as it does behind a firewall. The member's status tells the two apart.
    pub(super) async fn read_confirmed_members(&self, endpoint: &str) -> Result<MemberList> {
        let read = self.call(endpoint, READ_TIMEOUT, |client| async move {
            client.kv_client().get(READ_KEY, Some(GetOptions::new().with_count_only())).await?;
            list_members(&client).await
        });
        let mut status = None;
        let probe = async {
            sleep(STATUS_DELAY).await;
            status = self.status(endpoint).await.ok();
            std::future::pending::<Infallible>().await
        };
        let list = tokio::select! {
            list = read => list,
            never = probe => match never {},
        };
        match (list, status) {
            (Err(error), Some(status)) if error.reason == Reason::DeadlineExceeded => {
                let text = match status.leader {
                    None => "the member answers, but has no quorum",
                    Some(_) => "the member answers, but no quorum confirms its reads",
                };
                // Not `NoLeader`, which is of another class: callers must not take a busy member for a stopped one.
                Err(ClusterError::new(Reason::RequestTimedOut, text, endpoint))
            }
            (list, _) => proxy::refuse_grpc_proxy(list?, endpoint),
        }
    }

    pub(super) async fn read_local_members(&self, endpoint: &str) -> Result<MemberList> {
        let list = self.call(endpoint, READ_TIMEOUT, |client| async move { list_members(&client).await }).await?;
        proxy::refuse_grpc_proxy(list, endpoint)
    }
}

async fn list_members(client: &Client) -> std::result::Result<MemberList, etcd_client::Error> {
    let answer = client.cluster_client().member_list().await?;
    Ok(MemberList {
        cluster_id: answer.header().map_or(0, |header| header.cluster_id()),
        members: answer.members().iter().map(member).collect(),
    })
}
