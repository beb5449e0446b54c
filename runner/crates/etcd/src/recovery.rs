//! The calls that only a diagnosis and a recovery make.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use etcd_client::{
    AlarmAction, AlarmOptions, AlarmType, Channel, Client, Compare, CompareOp, ConnectOptions, GetOptions, Txn, TxnOp,
};
use runner_core::cluster::history::HistoryWrite;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::stored_key::{KeyError, show_key};
use runner_core::cluster::{Alarm, AlarmKind, ClusterError, Reason, Result, stored_key};
use runner_core::diagnosis::{OldMembers, Origin, OriginsError, RecoveryClient};
use tokio::time::timeout;
use tonic::transport::Endpoint;

use super::{CHANGE_TIMEOUT, EtcdCluster, READ_KEY, READ_TIMEOUT, claim, history};

const MAX_ORIGINS: usize = 1000;
const MAX_ORIGINS_MEBIBYTES: usize = 1;

/// An old member whose key is not read stays on the list.
const MAX_CLEANED_KEYS: usize = 4000;

/// How long an etcd that has just started may take to check a password.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);

impl EtcdCluster {
    /// Logs in at the etcd behind this Unix socket, and reads a key. Returns etcd's refusal, if there is one. Without a
    /// user there is none: that etcd would not see a client certificate.
    pub async fn find_login_refusal(&self, socket: &Path) -> Option<ClusterError> {
        let options = self.user.as_ref()?.add_to(ConnectOptions::new());
        let channel = Endpoint::from_shared(format!("unix://{}", socket.display())).ok()?.connect_lazy();
        let read = async {
            let client = Client::from_channel(Channel::Tonic(channel), Some(options)).await?;
            client.kv_client().get(READ_KEY, None).await
        };
        let Ok(Err(etcd_client::Error::GRpcStatus(status))) = timeout(LOGIN_TIMEOUT, read).await else { return None };
        let reason = Reason::from_message(status.message())?;
        matches!(reason, Reason::Unauthenticated | Reason::PermissionDenied)
            .then(|| ClusterError::new(reason, status.message(), ""))
    }

    async fn put_unless_present(&self, endpoint: &str, key: String, value: String, further: Option<Txn>) -> Result<()> {
        let is_absent = Compare::version(key.clone(), CompareOp::Equal, 0);
        let operations = [TxnOp::put(key, value, None)].into_iter().chain(further.map(TxnOp::txn));
        let write = Txn::new().when([is_absent]).and_then(Vec::from_iter(operations));
        self.transact(endpoint, write).await.map(drop)
    }
}

#[async_trait]
impl RecoveryClient for EtcdCluster {
    async fn count_keys(&self, endpoint: &str) -> Option<u64> {
        let options = GetOptions::new().with_all_keys().with_count_only().with_serializable();
        let counted =
            self.call(endpoint, READ_TIMEOUT, |client| async move { client.kv_client().get("", Some(options)).await });
        u64::try_from(counted.await.ok()?.count()).ok()
    }

    async fn is_recovering(&self, peer_url: &str, waits: bool) -> bool {
        claim::is_held(peer_url, waits).await
    }

    async fn read_origins(&self, endpoint: &str) -> Result<Vec<Origin>, OriginsError> {
        let unreadable = |text: String| ClusterError::new(Reason::Other, text, endpoint);
        let pairs = self.read_prefix(endpoint, Origin::KEY_PREFIX, MAX_ORIGINS + 1, MAX_ORIGINS_MEBIBYTES << 20).await?;
        let mut pairs = pairs.filter(|pairs| pairs.len() <= MAX_ORIGINS).ok_or_else(|| {
            unreadable(format!("{} has more than {MAX_ORIGINS} keys or {MAX_ORIGINS_MEBIBYTES} MiB", Origin::KEY_PREFIX))
        })?;
        // The clocks of two nodes may differ.
        pairs.sort_by_key(|pair| pair.mod_revision);
        let (mut origins, mut damaged) = (Vec::new(), None);
        for pair in &pairs {
            match stored_key::decode(&pair.key, &pair.value) {
                Ok(origin) => origins.push(origin),
                Err(KeyError::Later(key)) => return Err(OriginsError::Later(key)),
                Err(KeyError::Damaged) => damaged = damaged.or(Some(show_key(&pair.key))),
            }
        }
        match damaged {
            Some(key) => Err(unreadable(format!("the key {key} is damaged, or another program has written it")).into()),
            None => Ok(origins),
        }
    }

    async fn write_origin(&self, endpoint: &str, origin: &Origin, entry: Option<&HistoryWrite>) -> Result<()> {
        let key = format!("{}{}", Origin::KEY_PREFIX, origin.run);
        self.put_unless_present(endpoint, key, stored_key::encode(origin), entry.map(history::make_transaction)).await
    }

    async fn list_cleaned(&self, endpoint: &str) -> Result<Vec<String>> {
        let pairs =
            self.read_prefix(endpoint, OldMembers::KEY_PREFIX, MAX_CLEANED_KEYS, MAX_ORIGINS_MEBIBYTES << 20).await?;
        Ok(pairs.into_iter().flatten().map(|pair| String::from_utf8_lossy(&pair.key).into_owned()).collect())
    }

    async fn mark_cleaned(&self, endpoint: &str, key: &str) -> Result<()> {
        self.put_unless_present(endpoint, key.to_owned(), stored_key::encode(&BTreeMap::<(), ()>::new()), None).await
    }

    async fn replace_policy_keys(
        &self,
        endpoint: &str,
        before: &PolicyKeys,
        after: &PolicyKeys,
        entry: Option<&HistoryWrite>,
    ) -> Result<bool> {
        self.write_policy_keys_with(endpoint, before, after, entry).await
    }

    async fn disarm(&self, endpoint: &str, alarm: Alarm) -> Result<()> {
        let kind = match alarm.kind {
            AlarmKind::Nospace => AlarmType::Nospace,
            AlarmKind::Corrupt => AlarmType::Corrupt,
            AlarmKind::Unknown => return Err(ClusterError::new(Reason::Other, "runner does not know this alarm", endpoint)),
        };
        let mut options = AlarmOptions::new();
        options.with_member(alarm.member.0);
        let disarm = |client: Client| async move {
            client.maintenance_client().alarm(AlarmAction::Deactivate, kind, Some(options)).await
        };
        self.call(endpoint, CHANGE_TIMEOUT, disarm).await.map(drop)
    }
}
