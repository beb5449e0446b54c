//! The real etcd cluster, through etcd's gRPC API, with one kept connection for each endpoint.
//!
//! Every call has its own deadline and fails fast; no call is repeated here. A connection is made when it is first
//! needed, and thrown away when a call on it fails below gRPC, so that the next call starts afresh.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use etcd_client::{AlarmAction, AlarmType, Channel, Client, GetOptions, MemberAddOptions};
use jiff::Timestamp;
use parking_lot::Mutex;
use runner_core::text::get_authority;
use tokio::time::{Instant, timeout};

use connect::Target;
use peer_port::Newcomer;
use runner_core::cluster::history::{ClusterHistory, HistoryWrite};
use runner_core::cluster::metrics::{Scrape, Series};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{
    Cluster, ClusterError, Member, MemberId, MemberList, MemberMetrics, MemberStatus, Reason, Result,
};
use runner_tls::{ClientTls, LoadedTls, TlsError};
use user::User;

pub use lock::{EtcdLock, LEASE_TTL, PREFIX as LOCK_PREFIX};
pub use read::KeyValue;
pub use snapshot::{Piece, Snapshot};

pub mod claim;

mod command_line;
mod connect;
mod error;
mod hearing;
mod history;
mod lease;
mod links;
mod lock;
mod look_ahead;
mod members;
mod metrics;
mod peer_port;
mod peers;
mod policy_keys;
mod proxy;
mod read;
mod recovery;
mod samples;
mod series;
mod silence;
mod snapshot;
mod user;
mod voter_settings;

/// How long making a connection may take, TCP and TLS together. kubeadm's dial timeout is 2 s, too.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a call that changes nothing may take, the connection included.
pub const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a change of the membership may take, the connection included. etcd itself gives up after 5 s plus twice the
/// election timeout (7 s by default) and then says as little about the outcome as our deadline does, so we do not wait for it.
pub(crate) const CHANGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The key that linearizable reads ask for. It need not exist; a read does not create it.
const READ_KEY: &str = "/runner.dev/read";

/// A real etcd cluster. Cheap to share behind an `Arc`; answers no call from memory.
pub struct EtcdCluster {
    tls: Option<LoadedTls>,
    connections: Mutex<HashMap<String, Connection>>,
    /// The HTTP client for the members' metrics. It shows the client certificate if the URL is `https`.
    http: reqwest::Client,
    /// The files with which a member connects to the others, if known.
    peer_tls: Option<ClientTls>,
    /// The member that is to join, if its certificate is known.
    newcomer: Option<Newcomer>,
    user: Option<User>,
    /// The members that it has last read, to know whom to ask about one that is silent.
    members: Mutex<Vec<Member>>,
}

/// A kept connection, with a number that distinguishes it from a later one to the same endpoint.
#[derive(Clone)]
struct Connection {
    client: Client,
    target: Target,
    number: u64,
}

impl EtcdCluster {
    async fn transact(&self, endpoint: &str, txn: etcd_client::Txn) -> Result<etcd_client::TxnResponse> {
        self.call(endpoint, CHANGE_TIMEOUT, |client| async move { client.kv_client().txn(txn).await }).await
    }

    /// Creates a client for a cluster that is reached with these TLS files, or without TLS. Does not connect yet.
    ///
    /// An endpoint without a scheme (`10.0.0.1:2379`) means `https://` if TLS files are given, else `http://`. An
    /// endpoint with `http://` is always reached without TLS.
    ///
    /// # Errors
    /// Fails if a TLS file cannot be used, see [`ClientTls::load`].
    pub fn new(tls: Option<ClientTls>) -> std::result::Result<Self, TlsError> {
        let tls = tls.map(|files| files.load()).transpose()?;
        let http = http(tls.as_ref())?;
        Ok(Self {
            tls,
            connections: Mutex::default(),
            http,
            peer_tls: None,
            newcomer: None,
            user: None,
            members: Mutex::default(),
        })
    }

    /// Asks peer ports with these files, which are read for each request and need not exist yet. Peers may trust another CA
    /// than clients do, or use TLS when clients do not. Where the files cannot be used, the client's are.
    pub fn with_peer_tls(self, peer_tls: Option<ClientTls>) -> Self {
        Self { peer_tls, ..self }
    }

    /// Returns the HTTP client for peer ports.
    fn peer_port(&self) -> reqwest::Client {
        let own = self.peer_tls.as_ref().and_then(|files| http(Some(&files.load().ok()?)).ok());
        own.unwrap_or_else(|| self.http.clone())
    }

    /// Names the certificate that the new member will show at the other members' peer ports, for
    /// [`try_peer_port`](Cluster::try_peer_port). `None` means that the members use no TLS. The certificate need not exist
    /// yet. If a file cannot be used, no port is tried: the launcher's own checks name that file.
    pub fn with_new_member(self, peer_tls: Option<ClientTls>) -> Self {
        Self { newcomer: Newcomer::new(peer_tls).ok(), ..self }
    }

    /// Makes one call on the endpoint's connection, within the deadline, and classifies its failure.
    async fn call<T, F>(&self, endpoint: &str, deadline: Duration, call: impl FnOnce(Client) -> F) -> Result<T>
    where
        F: Future<Output = std::result::Result<T, etcd_client::Error>>,
    {
        let connection = self.connection(endpoint, user::RENEWED).await?;
        self.call_on(connection, endpoint, deadline, call).await
    }

    async fn call_on<T, F>(
        &self,
        connection: Connection,
        endpoint: &str,
        deadline: Duration,
        call: impl FnOnce(Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = std::result::Result<T, etcd_client::Error>>,
    {
        let Connection { client, target, number } = connection;
        let failure = match timeout(deadline, call(client)).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(error)) => self.renewed(error::classify(error, &target, endpoint)),
            Err(_) => late(deadline, endpoint),
        };
        if error::breaks_connection(failure.reason) {
            self.forget(endpoint, number);
        }
        Err(failure)
    }

    /// Returns the endpoint's status, and the size of its database in bytes at which it refuses further writes. That
    /// size is `None` before etcd 3.6, which does not report it.
    ///
    /// # Errors
    /// Fails like every call.
    pub async fn status_and_quota(&self, endpoint: &str) -> Result<(MemberStatus, Option<u64>)> {
        let start = Instant::now();
        self.call(endpoint, READ_TIMEOUT, |client| async move {
            let answer = client.maintenance_client().status().await?;
            let quota = Some(bytes(answer.db_size_quota())).filter(|quota| *quota != 0);
            let status = MemberStatus {
                cluster_id: answer.header().map_or(0, |h| h.cluster_id()),
                member_id: MemberId(answer.header().map_or(0, |h| h.member_id())),
                version: answer.version().to_owned(),
                db_size: bytes(answer.db_size()),
                db_size_in_use: bytes(answer.raft_used_db_size()),
                leader: Some(answer.leader()).filter(|id| *id != 0).map(MemberId),
                raft_index: answer.raft_index(),
                raft_applied_index: answer.raft_applied_index(),
                raft_term: answer.raft_term(),
                learner: answer.is_learner(),
                errors: answer.errors().to_vec(),
                round_trip: start.elapsed(),
            };
            Ok((status, quota))
        })
        .await
    }

    /// Returns the endpoint's connection. A new one connects when it is first used, so this waits for the network only if
    /// there is a user.
    async fn connection(&self, endpoint: &str, renewed: Duration) -> Result<Connection> {
        let connection = self.connected(endpoint).await?;
        // Another call may be logging in, which this one waits for.
        timeout(CHANGE_TIMEOUT, self.log_in(endpoint, &connection, renewed))
            .await
            .map_err(|_| late(CHANGE_TIMEOUT, endpoint))??;
        Ok(connection)
    }

    async fn connected(&self, endpoint: &str) -> Result<Connection> {
        if let Some(known) = self.connections.lock().get(endpoint) {
            return Ok(known.clone());
        }
        let target = Target::parse(endpoint, self.tls.as_ref())?;
        let channel = target.channel(endpoint)?;
        let channel = match &self.user {
            Some(user) => user.on(channel),
            None => Channel::Tonic(channel),
        };
        // Without credentials this sends nothing.
        let client = Client::from_channel(channel, None).await.map_err(|e| error::classify(e, &target, endpoint))?;
        let mut connections = self.connections.lock();
        static NUMBER: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
        let number = NUMBER.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        Ok(connections.entry(endpoint.to_owned()).or_insert(Connection { client, target, number }).clone())
    }

    /// Closes the connection to this endpoint once its calls have ended. The next call makes a new one.
    pub fn disconnect(&self, endpoint: &str) {
        self.connections.lock().remove(endpoint);
    }

    /// Throws the connection away, unless another call has replaced it already.
    fn forget(&self, endpoint: &str, number: u64) {
        let mut connections = self.connections.lock();
        if connections.get(endpoint).is_some_and(|c| c.number == number) {
            connections.remove(endpoint);
        }
    }
}

fn late(deadline: Duration, endpoint: &str) -> ClusterError {
    let text = format!("no answer within {}", humantime::format_duration(deadline));
    ClusterError::new(Reason::DeadlineExceeded, text, endpoint)
}

#[async_trait]
impl Cluster for EtcdCluster {
    async fn member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.read_confirmed_members(endpoint).await.inspect(|list| self.members.lock().clone_from(&list.members))
    }

    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.read_local_members(endpoint).await
    }

    /// Makes a handshake of its own: a kept connection would show the certificate from before a renewal.
    async fn certificate_end(&self, url: &str) -> Option<Timestamp> {
        Target::parse(url, self.tls.as_ref()).ok()?.read_certificate_end().await
    }

    async fn status(&self, endpoint: &str) -> Result<MemberStatus> {
        tokio::select! {
            biased;
            answer = self.status_and_quota(endpoint) => answer.map(|(status, _)| status),
            never = self.look_ahead(endpoint) => match never {},
        }
    }

    /// Reads the alarms. In every etcd version that is a raft proposal (`Alarm` in server/etcdserver/v3_server.go),
    /// which is answered once it is applied. It is accepted even while an alarm is raised, and changes no key, revision
    /// or watch.
    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.call(endpoint, READ_TIMEOUT, |client| async move {
            client.maintenance_client().alarm(AlarmAction::Get, AlarmType::None, None).await
        })
        .await
        .map(drop)
    }

    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId> {
        let answer = self
            .call(endpoint, CHANGE_TIMEOUT, |client| async move {
                let learner = MemberAddOptions::new().with_is_learner();
                client.cluster_client().member_add(peer_urls, Some(learner)).await
            })
            .await?;
        let added = answer.member().map(|m| MemberId(m.id()));
        added.ok_or_else(|| ClusterError::new(Reason::Other, "the answer to MemberAdd names no member", endpoint))
    }

    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()> {
        // The proof that the learner follows was made a moment ago, and nothing that waits may come between: the proof's
        // token is good enough.
        let connection = self.connection(endpoint, user::LASTS).await?;
        let promote = |client: Client| async move { client.cluster_client().member_promote(id.0).await };
        self.call_on(connection, endpoint, CHANGE_TIMEOUT, promote).await.map(drop)
    }

    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()> {
        // As for a promotion: a voter may leave because its successor has just proved that it follows.
        let connection = self.connection(endpoint, user::LASTS).await?;
        let remove = |client: Client| async move { client.cluster_client().member_remove(id.0).await };
        self.call_on(connection, endpoint, CHANGE_TIMEOUT, remove).await.map(drop)
    }

    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        self.read_linearizable_revision(endpoint).await.map(drop)
    }

    async fn read_revision(&self, endpoint: &str) -> Option<u64> {
        let status = self.call(endpoint, READ_TIMEOUT, |client| async move { client.maintenance_client().status().await });
        u64::try_from(status.await.ok()?.header()?.revision()).ok()
    }

    async fn read_linearizable_revision(&self, endpoint: &str) -> Result<Option<u64>> {
        let options = GetOptions::new().with_count_only();
        let read = |client: Client| async move { client.kv_client().get(READ_KEY, Some(options)).await };
        let answer = self.call(endpoint, READ_TIMEOUT, read).await?;
        Ok(answer.header().and_then(|header| u64::try_from(header.revision()).ok()))
    }

    /// Sends `GET /members` to the peer port, as a joining etcd does (server/etcdserver/api/etcdhttp/peer.go), with a
    /// member's certificate or the client's: the peer port accepts every certificate that its CA has signed.
    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        if silence::is_suspected(get_authority(peer_url)) && !self.listens(peer_url).await {
            return Err(ClusterError::new(Reason::Unreachable, peers::UNREACHABLE, peer_url));
        }
        peers::members(&self.peer_port(), peer_url).await
    }

    async fn try_peer_port(&self, peer_url: &str) -> Result<Option<Timestamp>> {
        match &self.newcomer {
            Some(newcomer) => newcomer.connect(peer_url).await,
            None => Ok(None),
        }
    }

    async fn listens(&self, peer_url: &str) -> bool {
        matches!(timeout(CONNECT_TIMEOUT, silence::connect(get_authority(peer_url))).await, Ok(Ok(_)))
    }

    /// Reads `etcd_network_active_peers` from the metrics page of the client port, which is the same from etcd 3.4 to 3.7
    /// (server/etcdserver/api/rafthttp/peer_status.go).
    async fn connected(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        metrics::connected(&self.http, endpoint, other).await
    }

    async fn hears_from(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        hearing::hears_from(&self.http, endpoint, other).await
    }

    async fn received_bytes(&self, endpoint: &str, from: MemberId) -> Option<u64> {
        metrics::page(&self.http, endpoint).await.ok().map(|page| links::read_received(&page, from))
    }

    async fn has_dialled(&self, endpoint: &str, voter: &Member, learner: &Member) -> bool {
        links::has_dialled(&self.http, endpoint, voter, learner).await
    }

    async fn lacks_connection_from(&self, voter: &Member, learner: &Member, list: &MemberList) -> bool {
        links::lacks_connection_from(voter, learner, list).await
    }

    async fn read_policy_keys(&self, endpoint: &str) -> Result<PolicyKeys> {
        policy_keys::read(self, endpoint).await
    }

    async fn write_policy_keys(&self, endpoint: &str, before: &PolicyKeys, after: &PolicyKeys) -> Result<bool> {
        self.write_policy_keys_with(endpoint, before, after, None).await
    }

    async fn read_history(&self, endpoint: &str, limit: usize) -> Result<ClusterHistory> {
        history::read(self, endpoint, limit).await
    }

    async fn write_history(&self, endpoint: &str, write: &HistoryWrite) -> Result<Option<i64>> {
        history::write(self, endpoint, write).await
    }

    async fn is_forced(&self, endpoint: &str) -> Option<bool> {
        self.read_command_line(endpoint).await.map(|arguments| command_line::is_forcing(&arguments))
    }

    async fn move_leader(&self, endpoint: &str, to: MemberId) -> Result<()> {
        let transfer = |client: Client| async move { client.maintenance_client().move_leader(to.0).await };
        self.call(endpoint, CHANGE_TIMEOUT, transfer).await.map(drop)
    }

    async fn downgrade_target(&self, endpoint: &str) -> Result<Option<String>> {
        let status =
            self.call(endpoint, READ_TIMEOUT, |client| async move { client.maintenance_client().status().await }).await?;
        Ok(status.downgrade_info().filter(|info| info.enabled()).map(|info| info.target_version().to_owned()))
    }

    /// Uses plain HTTP for an `http://` URL, as kubeadm and runner write it. An `https://` listener has the
    /// certificates of the client port (server/embed/etcd.go, `createMetricsListener`), so it is asked with the
    /// cluster's TLS files.
    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics> {
        metrics::fetch(&self.http, metrics_url).await
    }

    async fn read_series(&self, endpoint: &str, wanted: &[Series]) -> Result<Scrape> {
        let page = metrics::page(&self.http, endpoint).await.map_err(metrics::explain_missing_page)?;
        Ok(series::read(&page, wanted))
    }
}

/// Creates an HTTP client that shows these certificates to `https` URLs.
fn http(tls: Option<&LoadedTls>) -> std::result::Result<reqwest::Client, TlsError> {
    runner_tls::name_provider();
    let http = reqwest::Client::builder().no_proxy().connect_timeout(CONNECT_TIMEOUT).timeout(READ_TIMEOUT);
    let http = match tls {
        Some(tls) => http.tls_backend_preconfigured(peers::without_alpn(tls)),
        // Without TLS, no CA is trusted: the system's CAs are not loaded, since there may be none.
        None => http.tls_certs_only([]),
    };
    http.build().map_err(|e| TlsError::Refused { reason: e.to_string() })
}

fn member(m: &etcd_client::Member) -> Member {
    Member {
        id: MemberId(m.id()),
        name: m.name().to_owned(),
        peer_urls: m.peer_urls().to_vec(),
        client_urls: m.client_urls().to_vec(),
        learner: m.is_learner(),
    }
}

/// etcd sends sizes as signed numbers.
fn bytes(size: i64) -> u64 {
    u64::try_from(size).unwrap_or(0)
}
