//! `etcd`: reads keys under granted prefixes, and members' own status.
//!
//! Keys are read linearizably, so that a plugin sees what the cluster has agreed on, and not the old state of a member
//! that fell behind. Without a quorum there is no answer.

use super::HostContext;
use runner_config::capabilities::{Entry, HostError, HostRequest, HostResponse, MemberStatus};
use runner_core::cluster::{Cluster as _, ClusterError, Member, MemberId, Reason};

pub(super) async fn answer(context: &HostContext, ask: &HostRequest, max_bytes: usize) -> Result<HostResponse, HostError> {
    match ask {
        HostRequest::EtcdGet { key } => {
            let found = read(context, key, Read::One, max_bytes).await?;
            Ok(HostResponse::Entry(found.into_iter().next()))
        }
        HostRequest::EtcdList { prefix, limit } => {
            read(context, prefix, Read::Below(*limit), max_bytes).await.map(HostResponse::Entries)
        }
        HostRequest::EtcdStatus { member } => status(context, member).await.map(HostResponse::Status),
        _ => Err(HostError::invalid("this is not a read from etcd")),
    }
}

#[derive(Clone, Copy)]
enum Read {
    One,
    Below(u32),
}

/// Asks one endpoint after another, because learners do not answer these requests, and members may be down.
async fn read(context: &HostContext, key: &str, what: Read, max_bytes: usize) -> Result<Vec<Entry>, HostError> {
    let cluster = context.cluster()?;
    let mut last = HostError::new("unavailable", "no etcd endpoint is known");
    for endpoint in &context.endpoints {
        let found = match what {
            Read::One => cluster.read_key(endpoint, key).await.map(|found| Some(found.into_iter().collect())),
            Read::Below(limit) => cluster.read_prefix(endpoint, key, limit as usize, max_bytes).await,
        };
        match found {
            Ok(Some(found)) => return found.into_iter().map(entry).collect(),
            Ok(None) => {
                let text = format!(
                    "the keys that begin with {key:?} have more than the {max_bytes} bytes that this call may still receive"
                );
                return Err(HostError::new("too-large", text));
            }
            Err(error) => last = refused(&error),
        }
    }
    Err(last)
}

fn entry(found: runner_etcd::KeyValue) -> Result<Entry, HostError> {
    let runner_etcd::KeyValue { key, value, mod_revision } = found;
    let key = String::from_utf8(key).map_err(|_| HostError::new("failed", "a key is not UTF-8 text"))?;
    Ok(Entry { key, value, mod_revision })
}

async fn status(context: &HostContext, member: &str) -> Result<MemberStatus, HostError> {
    let id: MemberId = member.parse().map_err(|_| HostError::invalid(format!("{member:?} is not a member id")))?;
    let members = context.members().await?;
    let Some(Member { client_urls, .. }) = members.iter().find(|member| member.id == id) else {
        return Err(HostError::new("not-found", format!("the cluster has no member {id}")));
    };
    let cluster = context.cluster()?;
    let mut last = HostError::new("unavailable", format!("the member {id} has not published its client URLs yet"));
    for url in client_urls {
        match cluster.status(url).await {
            Ok(status) if status.member_id == id => return Ok(told(status)),
            Ok(status) => {
                let text = format!("the client URL of member {id} leads to member {}", status.member_id);
                last = HostError::new("failed", text);
            }
            Err(error) => last = refused(&error),
        }
    }
    Err(last)
}

fn told(status: runner_core::cluster::MemberStatus) -> MemberStatus {
    MemberStatus {
        version: status.version,
        db_size: status.db_size,
        db_size_in_use: status.db_size_in_use,
        raft_index: status.raft_index,
        raft_applied_index: status.raft_applied_index,
        raft_term: status.raft_term,
        leader: status.leader.map(|id| id.to_string()),
        learner: status.learner,
        problems: status.errors,
        round_trip_us: u32::try_from(status.round_trip.as_micros()).unwrap_or(u32::MAX),
    }
}

fn refused(error: &ClusterError) -> HostError {
    let kind = match error.reason {
        Reason::DeadlineExceeded | Reason::RequestTimedOut => "timeout",
        Reason::Unreachable | Reason::ConnectionLost | Reason::NoLeader | Reason::LeaderChanged | Reason::Stopped => {
            "unavailable"
        }
        _ => "failed",
    };
    HostError::new(kind, error.to_string())
}
