//! Sums up what the addresses of one member have shown.

use futures::future::{join, join_all};

use super::survey::{Survey, Witness};
use super::{Fact, RecoveryClient, is_local};
use crate::cluster::{Class, Member, MemberStatus};

/// What shows at a member's addresses.
#[derive(Clone, Debug, PartialEq)]
pub enum Presence {
    /// Nothing accepts a connection.
    Silent,
    /// Something accepts connections, and tells nothing for this reason.
    Unaskable(String),
    /// A recovery has stopped the member, and holds its peer port.
    Recovering,
    /// The peer port answers, and the client port is open and silent: etcd has found no quorum since it started.
    Waiting,
    /// etcd has told its status, but has served no read.
    Answers(MemberStatus),
    /// etcd has served a linearizable read.
    Serves(MemberStatus),
}

impl Presence {
    /// Returns the status, if one was told.
    pub fn status(&self) -> Option<&MemberStatus> {
        match self {
            Self::Answers(status) | Self::Serves(status) => Some(status),
            Self::Silent | Self::Unaskable(_) | Self::Recovering | Self::Waiting => None,
        }
    }

    /// Whether the member is part of a quorum.
    pub fn has_quorum(&self) -> Fact {
        match self {
            Self::Serves(_) => Fact::Yes,
            // A learner never campaigns, so it names a dead leader for ever.
            Self::Answers(status) if status.leader.is_some() && !status.learner => Fact::Unknown,
            Self::Unaskable(_) => Fact::Unknown,
            Self::Answers(_) | Self::Waiting | Self::Recovering | Self::Silent => Fact::No,
        }
    }
}

impl Survey {
    /// Returns the answer at the member's client URLs, or else the one at its peer URLs. Another etcd may have given it.
    pub fn find_witness(&self, member: &Member) -> Option<&Witness> {
        list_client_urls(member).chain(&member.peer_urls).find_map(|url| self.get(url))
    }

    /// Looks once more at the member's ports that have not answered.
    pub async fn find_presence(&self, cluster: &dyn RecoveryClient, member: &Member) -> Presence {
        let witness = self.find_witness(member);
        if let Some(Witness { status: Some(status), has_quorum, .. }) = witness {
            return if *has_quorum { Presence::Serves(status.clone()) } else { Presence::Answers(status.clone()) };
        }

        let look_at_client_ports = || join_all(list_client_urls(member).map(|url| cluster.listens(url)));
        let look_at_peer_ports = || join_all(member.peer_urls.iter().map(|url| cluster.listens(url)));
        let (client_ports, peer_ports) = join(look_at_client_ports(), look_at_peer_ports()).await;
        let is_client_port_open = client_ports.contains(&true);
        if witness.is_none() && !is_client_port_open && !peer_ports.contains(&true) {
            return Presence::Silent;
        }
        if witness.is_none()
            && join_all(member.peer_urls.iter().map(|url| cluster.is_recovering(url, false))).await.contains(&true)
        {
            return Presence::Recovering;
        }
        // An etcd that exits at each start has its ports for a moment. The question above has waited for its end.
        if witness.is_none() && !look_at_peer_ports().await.contains(&true) && !look_at_client_ports().await.contains(&true)
        {
            return Presence::Silent;
        }

        let mut errors = list_client_urls(member).filter_map(|url| self.errors.get(url));
        let reason = match (errors.find(|error| error.class() == Class::Fatal), witness) {
            (Some(refusal), _) => refusal.to_string(),
            // A single voter waits for nobody.
            (None, Some(witness)) if is_client_port_open && witness.list.voters().count() > 1 => return Presence::Waiting,
            (None, _) if is_client_port_open => "its client port is open, but does not answer".to_owned(),
            (None, Some(_)) => "its peer port answers, but its client port cannot be reached".to_owned(),
            (None, None) => "its peer port is open, but does not answer".to_owned(),
        };
        Presence::Unaskable(reason)
    }
}

/// A member on another machine may advertise a loopback address, which leads to this machine's member.
fn list_client_urls(member: &Member) -> impl Iterator<Item = &String> {
    let is_elsewhere = member.peer_urls.iter().any(|url| !is_local(url));
    member.client_urls.iter().filter(move |url| !(is_elsewhere && is_local(url)))
}
