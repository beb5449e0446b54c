//! A user's name and password, for clusters that ask for them (`etcdctl auth enable`).
//!
//! etcd gives a token for them, which every request then has. A learner gives none, but accepts the one of a voter. So all
//! connections share one token.

use std::sync::Arc;
use std::time::Duration;

use etcd_client::{Channel, ConnectOptions};
use http::{HeaderValue, Request};
use parking_lot::RwLock;
use tokio::time::{Instant, timeout};
use tower::ServiceExt;
use tower::util::BoxCloneSyncService;

use super::{Connection, EtcdCluster, READ_TIMEOUT, error, late};
use runner_core::cluster::{ClusterError, Reason, Result};

/// etcd's answer if it asks nobody for a password (api/v3rpc/rpctypes/error.go). etcdctl then goes on without a user, too.
const NOT_ENABLED: &str = "etcdserver: authentication is not enabled";

/// etcd's answers to a token that is no longer good: a member forgets all tokens when it restarts, and a signed one (`jwt`)
/// ends when any user or role is changed.
const OUTDATED: [&str; 3] =
    ["etcdserver: invalid auth token", "etcdserver: revision of auth store is old", "etcdserver: user name is empty"];

/// The age at which a token is renewed.
pub(super) const RENEWED: Duration = Duration::from_secs(60);

/// The age up to which a token can be used: a member forgets one that it has not seen for 5 minutes (`--auth-token-ttl`).
pub(super) const LASTS: Duration = Duration::from_secs(4 * 60);

/// The age from which on a token is replaced that a member does not know: a learner knows it only once it has caught up.
const OLD: Duration = Duration::from_secs(2);

/// The call that gives a token, which must have none.
const AUTHENTICATE: &str = "/etcdserverpb.Auth/Authenticate";

/// One of etcd's users. Has no `Debug`, so that the password is in no log.
pub(super) struct User {
    name: String,
    password: String,
    token: Token,
    /// Held while a token is asked for, so that many calls at once ask for one.
    asking: tokio::sync::Mutex<()>,
}

/// The token that all connections share, once there is one.
#[derive(Clone, Default)]
struct Token(Arc<RwLock<Option<Given>>>);

/// What etcd has given for the password.
struct Given {
    /// `None` if etcd wants no token.
    token: Option<HeaderValue>,
    since: Instant,
}

impl Token {
    fn set(&self, token: Option<HeaderValue>) {
        *self.0.write() = Some(Given { token, since: Instant::now() });
    }

    fn forget(&self) {
        self.0.write().take_if(|given| given.since.elapsed() > OLD);
    }

    fn is_younger(&self, limit: Duration) -> bool {
        self.0.read().as_ref().is_some_and(|given| given.since.elapsed() < limit)
    }

    fn value(&self) -> Option<HeaderValue> {
        self.0.read().as_ref()?.token.clone()
    }
}

impl User {
    pub(super) fn add_to(&self, options: ConnectOptions) -> ConnectOptions {
        options.with_user(self.name.clone(), self.password.clone())
    }

    /// Adds the current token to every request on this channel.
    pub(super) fn on(&self, channel: tonic::transport::Channel) -> Channel {
        let token = self.token.clone();
        let with_token = move |mut request: Request<tonic::body::Body>| {
            if let Some(token) = token.value().filter(|_| request.uri().path() != AUTHENTICATE) {
                request.headers_mut().insert("token", token);
            }
            request
        };
        Channel::Custom(BoxCloneSyncService::new(channel.map_request(with_token).map_err(Into::into)))
    }
}

impl EtcdCluster {
    /// Connects as this user of etcd's. Without one, etcd knows the client by its certificate's common name.
    #[must_use]
    pub fn with_user(self, name: impl Into<String>, password: impl Into<String>) -> Self {
        let (token, asking) = (Token::default(), tokio::sync::Mutex::default());
        Self { user: Some(User { name: name.into(), password: password.into(), token, asking }), ..self }
    }

    /// Asks for a token unless there is a younger one than `renewed`: this endpoint first, and if it is a learner's, all
    /// others that are known.
    pub(super) async fn log_in(&self, endpoint: &str, connection: &Connection, renewed: Duration) -> Result<()> {
        let Some(user) = self.user.as_ref().filter(|user| !user.token.is_younger(renewed)) else { return Ok(()) };
        let _one_at_a_time = user.asking.lock().await;
        if user.token.is_younger(renewed) {
            return Ok(());
        }
        match self.ask_for_token(user, endpoint, connection).await {
            Err(failure) if failure.reason == Reason::NotSupportedForLearner => {}
            answer => return answer,
        }
        let known = self.connections.lock().clone();
        for (other, connection) in known.iter().filter(|(other, _)| *other != endpoint) {
            // One that has died meanwhile does not matter if another answers.
            if self.ask_for_token(user, other, connection).await.is_ok() {
                break;
            }
        }
        Ok(())
    }

    async fn ask_for_token(&self, user: &User, endpoint: &str, connection: &Connection) -> Result<()> {
        let mut auth = connection.client.auth_client();
        let failure = match timeout(READ_TIMEOUT, auth.authenticate(user.name.clone(), user.password.clone())).await {
            Ok(Ok(answer)) => {
                user.token.set(HeaderValue::from_str(answer.token()).ok());
                return Ok(());
            }
            Ok(Err(error)) => error::classify(error, &connection.target, endpoint),
            Err(_) => late(READ_TIMEOUT, endpoint),
        };
        if failure.message == NOT_ENABLED {
            user.token.set(None);
            return Ok(());
        }
        if error::breaks_connection(failure.reason) {
            self.forget(endpoint, connection.number);
        }
        // Nothing of the caller's was sent yet.
        let reason = if failure.ambiguous() { Reason::Unreachable } else { failure.reason };
        Err(ClusterError { reason, ..failure })
    }

    /// Forgets the token if a member no longer accepts it, and says that the call can be repeated: nothing was done.
    pub(super) fn renewed(&self, failure: ClusterError) -> ClusterError {
        match &self.user {
            Some(user) if OUTDATED.contains(&failure.message.as_str()) => {
                user.token.forget();
                ClusterError { reason: Reason::Unreachable, ..failure }
            }
            _ => failure,
        }
    }
}
