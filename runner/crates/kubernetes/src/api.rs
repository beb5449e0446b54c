//! runner's own requests to the Kubernetes API. Each has a short deadline, and an API that has just failed to answer is
//! not asked again for a while.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use k8s_openapi::apimachinery::pkg::version::Info;
use kube::Resource;
use kube::core::Request;
use kube::core::params::{DeleteParams, GetParams, ListParams, Patch, PostParams, Preconditions};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::error::BUSY_PREFIX;
use super::request::{TransportError, status_message};
use super::{ApiError, client, retry};

/// How long an API that did not answer counts as silent, so that an unreachable API costs one deadline in all, not one
/// per request.
const SILENT_FOR: Duration = Duration::from_secs(8);

/// The largest answer that is read, in bytes: enough for some thousand nodes.
const LARGEST: usize = 8 << 20;

/// The Kubernetes API of this cluster. Reads no file and does not connect before the first request.
pub struct Api {
    kubeconfig: Option<PathBuf>,
    /// The API server to ask in the place of the kubeconfig's.
    server: Option<SocketAddr>,
    client: OnceCell<client::Connection>,
    /// When the API last failed to answer, and the error.
    silent: Mutex<Option<(Instant, ApiError)>>,
}

/// A change to an object.
pub enum ObjectChange<T> {
    /// A JSON merge patch (RFC 7386): `null` removes a field, lists are replaced.
    Merge(T),
    /// Kubernetes' strategic merge patch: lists with a merge key are merged by it.
    Strategic(T),
}

impl Api {
    /// The API that this kubeconfig leads to; without one, [`client::connect`] finds it.
    pub fn new(kubeconfig: Option<PathBuf>) -> Self {
        Self { kubeconfig, server: None, client: OnceCell::new(), silent: Mutex::default() }
    }

    /// The API server at this address, with the credentials of this kubeconfig.
    pub fn at(kubeconfig: PathBuf, server: SocketAddr) -> Self {
        Self { server: Some(server), ..Self::new(Some(kubeconfig)) }
    }

    /// Returns the names of the checks of `/readyz` that fail. The server is ready if there are none.
    pub async fn list_failed_readiness_checks(&self) -> Result<Vec<String>, ApiError> {
        let what = "its readiness";
        let request =
            http::Request::get("/readyz").body(Vec::new()).map_err(|_| ApiError::Garbage { what: what.to_owned() })?;
        let answer = retry::send(&self.connect().await?.client, &request, LARGEST).await;
        let answer = answer.unwrap_or_else(|| Err(TransportError::Unreachable("no answer in time".to_owned())));
        if let Ok((500, body)) = &answer {
            let text = String::from_utf8_lossy(body);
            let failed = text.split("[-]").skip(1).filter_map(|check| check.split_whitespace().next());
            let failed: Vec<String> = failed.map(str::to_owned).collect();
            if !failed.is_empty() {
                return Ok(failed);
            }
        }
        judge(answer, what).map(|_| Vec::new())
    }

    async fn connect(&self) -> Result<&client::Connection, ApiError> {
        self.client.get_or_try_init(|| client::open(self.kubeconfig.as_deref(), self.server)).await
    }

    /// Forgets that the API was silent, so that the next request is sent in any case.
    pub(crate) fn try_anew(&self) {
        *self.silent.lock() = None;
    }

    /// Returns one object.
    ///
    /// # Errors
    /// [`ApiError::NotFound`] if it does not exist.
    pub async fn get<K: Kind>(&self, namespace: Option<&str>, name: &str) -> Result<K, ApiError> {
        let what = what::<K>(namespace, name);
        let request = Request::new(K::url_path(&(), namespace)).get(name, &GetParams::default());
        parsed(&self.ask(&what, request).await?, &what)
    }

    /// Returns all objects that match a label selector, or every object if the selector is empty.
    pub async fn list<K: Kind>(&self, namespace: Option<&str>, selector: &str) -> Result<Vec<K>, ApiError> {
        // Without a limit the API returns all objects at once.
        self.list_by(namespace, &ListParams::default().labels(selector)).await
    }

    /// Returns the objects that these parameters select.
    pub(crate) async fn list_by<K: Kind>(&self, namespace: Option<&str>, params: &ListParams) -> Result<Vec<K>, ApiError> {
        let what = format!("a list of {}", K::plural(&()));
        let request = Request::new(K::url_path(&(), namespace)).list(params);
        let answer = self.ask(&what, request).await?;
        let list: List<K> = parsed(&answer, &what)?;
        Ok(list.items)
    }

    /// Creates an object.
    ///
    /// # Errors
    /// [`ApiError::Conflict`] if an object of this name exists.
    pub async fn create<K: Kind>(&self, namespace: Option<&str>, object: &K) -> Result<K, ApiError> {
        let what = what::<K>(namespace, object.meta().name.as_deref().unwrap_or_default());
        let request = Request::new(K::url_path(&(), namespace)).create(&PostParams::default(), json(object));
        parsed(&self.ask(&what, request).await?, &what)
    }

    /// Replaces the object of the same name, provided that it still has this object's `resourceVersion`.
    ///
    /// # Errors
    /// [`ApiError::Conflict`] if its `resourceVersion` has changed.
    pub async fn replace<K: Kind>(&self, namespace: Option<&str>, object: &K) -> Result<K, ApiError> {
        let name = object.meta().name.as_deref().unwrap_or_default();
        let what = what::<K>(namespace, name);
        let request = Request::new(K::url_path(&(), namespace)).replace(name, &PostParams::default(), json(object));
        parsed(&self.ask(&what, request).await?, &what)
    }

    /// Changes fields of an object.
    pub async fn patch<K: Kind, T: Serialize>(
        &self,
        namespace: Option<&str>,
        name: &str,
        change: ObjectChange<T>,
    ) -> Result<K, ApiError> {
        let what = what::<K>(namespace, name);
        let patch = match change {
            ObjectChange::Merge(fields) => Patch::Merge(serde_json::to_value(fields).unwrap_or_default()),
            ObjectChange::Strategic(fields) => Patch::Strategic(serde_json::to_value(fields).unwrap_or_default()),
        };
        let request = Request::new(K::url_path(&(), namespace)).patch(name, &Default::default(), &patch);
        parsed(&self.ask(&what, request).await?, &what)
    }

    /// Deletes an object, provided that it is unchanged since it was read. Succeeds if the object no longer exists.
    ///
    /// # Errors
    /// [`ApiError::Conflict`] if it was changed or recreated since.
    pub async fn delete<K: Kind>(&self, namespace: Option<&str>, seen: &K) -> Result<(), ApiError> {
        let meta = seen.meta();
        let name = meta.name.as_deref().unwrap_or_default();
        let what = what::<K>(namespace, name);
        let preconditions = Preconditions { resource_version: meta.resource_version.clone(), uid: meta.uid.clone() };
        let params = DeleteParams { preconditions: Some(preconditions), ..DeleteParams::default() };
        match self.ask(&what, Request::new(K::url_path(&(), namespace)).delete(name, &params)).await {
            Ok(_) | Err(ApiError::NotFound { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Returns the API server's version, for example `v1.33.4`.
    pub async fn version(&self) -> Result<String, ApiError> {
        let what = "its version";
        let answer = self.ask(what, http::Request::get("/version").body(Vec::new())).await?;
        let info: Info = parsed(&answer, what)?;
        Ok(info.git_version)
    }

    /// Returns the host and the port of the kubeconfig's server, or `None` if the kubeconfig cannot be used.
    pub(crate) async fn read_server(&self) -> Option<(String, u16)> {
        let server = &self.connect().await.ok()?.server;
        let default_port = if server.scheme_str() == Some("http") { 80 } else { 443 };
        Some((server.host()?.trim_matches(['[', ']']).to_owned(), server.port_u16().unwrap_or(default_port)))
    }

    /// Sends a request and returns the body of a successful answer.
    async fn ask<E: std::fmt::Display>(
        &self,
        what: &str,
        request: Result<http::Request<Vec<u8>>, E>,
    ) -> Result<Bytes, ApiError> {
        let request = request
            .map_err(|e| ApiError::Rejected { what: what.to_owned(), reason: format!("the request is not valid: {e}") })?;
        if let Some(silent) = self.still_silent() {
            return Err(silent);
        }
        let connection = self.connect().await?;
        let answer = retry::send(&connection.client, &request, LARGEST).await.unwrap_or_else(|| {
            let limit = humantime::format_duration(retry::REQUEST_TIMEOUT);
            let program = connection.program.as_ref().map(|name| format!(" from it or the credential program `{name}`"));
            Err(TransportError::Unreachable(format!("no answer within {limit}{}", program.unwrap_or_default())))
        });
        let judged = judge(answer, what);
        if let Err(error @ ApiError::Unreachable { .. }) = &judged {
            *self.silent.lock() = Some((Instant::now(), error.clone()));
        }
        judged
    }

    fn still_silent(&self) -> Option<ApiError> {
        let silent = self.silent.lock();
        silent.as_ref().filter(|(since, _)| since.elapsed() < SILENT_FOR).map(|(_, error)| error.clone())
    }
}

/// A kind that runner reads or writes; `k8s_openapi` knows all of them.
pub trait Kind: Resource<DynamicType = ()> + Serialize + DeserializeOwned {}

impl<K: Resource<DynamicType = ()> + Serialize + DeserializeOwned> Kind for K {}

/// A list, with only the field that runner reads.
#[derive(serde::Deserialize)]
struct List<K> {
    items: Vec<K>,
}

fn what<K: Kind>(namespace: Option<&str>, name: &str) -> String {
    let place = namespace.map(|n| format!("{n}/")).unwrap_or_default();
    format!("the {} {place}{name}", K::kind(&()))
}

/// Serialises an object as JSON. Types of the API never fail to serialise.
fn json<K: Serialize>(object: &K) -> Vec<u8> {
    serde_json::to_vec(object).unwrap_or_default()
}

fn parsed<K: DeserializeOwned>(body: &[u8], what: &str) -> Result<K, ApiError> {
    serde_json::from_slice(body).map_err(|_| ApiError::Garbage { what: what.to_owned() })
}

/// Returns the body of a successful answer, or the error that the answer means. The codes are those of the API
/// conventions (sig-architecture/api-conventions.md, "HTTP Status codes").
fn judge(answer: Result<(u16, Bytes), TransportError>, what: &str) -> Result<Bytes, ApiError> {
    let what = what.to_owned();
    let (status, body) = match answer {
        Ok(answer) => answer,
        Err(TransportError::Credentials(reason)) => {
            return Err(ApiError::Unusable { source_name: "the kubeconfig's credentials".to_owned(), reason });
        }
        Err(TransportError::Unreachable(reason) | TransportError::BrokeOff(reason)) => {
            return Err(ApiError::Unreachable { reason });
        }
        Err(TransportError::TooLarge) => return Err(ApiError::Garbage { what }),
    };
    let reason = || status_message(status, &body);
    Err(match status {
        200..=299 => return Ok(body),
        401 | 403 => ApiError::Denied { what, reason: reason() },
        404 => ApiError::NotFound { what },
        409 => ApiError::Conflict { what, reason: reason() },
        400 | 405 | 415 | 422 => ApiError::Rejected { what, reason: reason() },
        429 => ApiError::Unreachable { reason: format!("{BUSY_PREFIX}{}", reason()) },
        408 | 500..=599 => ApiError::Unreachable { reason: reason() },
        _ => ApiError::Garbage { what },
    })
}

#[cfg(test)]
mod tests {
    use runner_core::code::Code;

    use super::*;

    fn judged(status: u16, body: &str) -> ApiError {
        judge(Ok((status, Bytes::copy_from_slice(body.as_bytes()))), "the Node cp-1").unwrap_err()
    }

    #[test]
    fn answers_that_say_no_are_told_apart() {
        let status = r#"{"kind":"Status","apiVersion":"v1","code":403,"message":"nodes \"cp-1\" is forbidden: User \"u\""}"#;
        let denied = judged(403, status);
        insta::assert_snapshot!(denied, @r#"the Kubernetes API denies runner access to the Node cp-1: nodes "cp-1" is forbidden: User "u""#);
        assert_eq!((denied.code(), denied.passing()), (Code::KubernetesDenied, false));
        insta::assert_snapshot!(judged(503, "<html>"), @"the Kubernetes API cannot be reached: it answered with status 503");
        insta::assert_snapshot!(judged(404, "{}"), @"the Kubernetes API does not have the Node cp-1");
        insta::assert_snapshot!(judged(302, ""), @"the Kubernetes API sent an unexpected response to a request for the Node cp-1");
        let codes: Vec<_> = [401, 409, 422, 429, 500].map(|code| judged(code, status).code()).into();
        assert_eq!(
            codes,
            [
                Code::KubernetesDenied,
                Code::KubernetesConflict,
                Code::KubernetesRejected,
                Code::KubernetesUnreachable,
                Code::KubernetesUnreachable
            ]
        );
    }

    #[tokio::test]
    async fn an_api_that_was_silent_is_not_asked_again_at_once() {
        let folder = tempfile::tempdir().unwrap();
        let kubeconfig = folder.path().join("kubeconfig");
        // No process listens on a port that was just given back.
        let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let text = format!(
            r#"{{"apiVersion":"v1","kind":"Config","current-context":"c","contexts":[{{"name":"c","context":{{"cluster":"c","user":"u"}}}}],
            "users":[{{"name":"u","user":{{}}}}],"clusters":[{{"name":"c","cluster":{{"server":"http://127.0.0.1:{port}"}}}}]}}"#
        );
        std::fs::write(&kubeconfig, text).unwrap();
        let api = Api::new(Some(kubeconfig.clone()));
        let first = api.version().await.unwrap_err();
        assert!(matches!(first, ApiError::Unreachable { .. }), "{first}");
        // If the API were asked again, the error would be another one by now.
        let listener = std::net::TcpListener::bind(("127.0.0.1", port)).unwrap();
        let again = api.version().await;
        assert_eq!(again.unwrap_err(), first);
        listener.set_nonblocking(true).unwrap();
        assert!(listener.accept().is_err(), "it has connected");
        let missing = Api::new(Some(kubeconfig.with_file_name("none"))).version().await.unwrap_err();
        assert!(matches!(&missing, ApiError::Unusable { source_name, .. } if source_name.ends_with("none")), "{missing}");
    }
}
