//! The client through which a workflow reaches its cluster.

use std::ops::Deref;
use std::sync::Arc;

use runner_core::Failure;
use runner_core::diagnosis::RecoveryClient;
use runner_etcd::EtcdCluster;
use runner_tls::ClientTls;

use super::trust::{Trust, tls_failure};

/// How a client identifies itself.
pub struct ClientSettings<'a> {
    pub trust: &'a Trust,
    pub login: Login,
    /// The files with which this node's member connects to other members.
    pub peer_tls: Option<ClientTls>,
    /// Whether the client also tries the peer ports as the member that is to join.
    pub is_new_member: bool,
}

/// What happens if etcd's user is named, but its password is not known.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Login {
    /// No client is created.
    Required,
    /// The client does not log in. That is enough for calls that need no quorum.
    Optional,
}

/// A client of one cluster. It dereferences to the calls about members, policies and recoveries.
#[derive(Clone)]
pub struct Client {
    pub cluster: Arc<dyn RecoveryClient>,
    /// The same cluster, for what uses more of etcd's API: snapshots, plugins' requests and the voters' settings.
    pub etcd: Arc<EtcdCluster>,
}

impl<'a> ClientSettings<'a> {
    /// Returns the settings of a client that speaks for no member.
    pub fn new(trust: &'a Trust, login: Login) -> Self {
        Self { trust, login, peer_tls: None, is_new_member: false }
    }
}

impl Client {
    /// Creates a client of a real cluster. Reads and checks the certificate files, but does not connect yet.
    pub fn new(ClientSettings { trust, login, peer_tls, is_new_member }: ClientSettings<'_>) -> Result<Self, Failure> {
        let mut etcd = EtcdCluster::new(trust.tls()).map_err(|error| tls_failure(&error))?;
        if let Some(user) = &trust.user {
            match user.password() {
                Ok(password) => etcd = etcd.with_user(user.name(), password),
                Err(failure) if login == Login::Required => return Err(failure),
                Err(_) => {}
            }
        }
        etcd = etcd.with_peer_tls(peer_tls.clone());
        if is_new_member {
            etcd = etcd.with_new_member(peer_tls);
        }
        let etcd = Arc::new(etcd);
        Ok(Self { cluster: etcd.clone(), etcd })
    }
}

impl Deref for Client {
    type Target = dyn RecoveryClient;

    fn deref(&self) -> &Self::Target {
        &*self.cluster
    }
}
