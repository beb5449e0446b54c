//! `kubernetes`: reads objects of the kinds and namespaces that were granted, and single keys of Secrets that were
//! granted as `secrets`.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube::Client;
use kube::core::Request;
use kube::core::params::{GetParams, ListParams};
use serde_json::{Map, Value};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use discover::Resource;
use fetch::{ResponseBudget, fetch};
use runner_config::capabilities::{HostError, HostRequest, HostResponse};
use runner_config::grants::{Grants, permit_scope, sensible_place};
use runner_kubernetes::client;

mod discover;
mod fetch;

/// The time limit for one request of a plugin, with all its API requests. Longer than a call's default limit.
const PATIENCE: Duration = Duration::from_secs(30);

/// How many objects are requested at once; kubectl requests 500, and 250 nodes are about 3 MB.
const PAGE: u32 = 250;

/// The most objects of a list.
const MOST_OBJECTS: usize = 5000;

/// The most pages of a list: a server may return short ones, but not forever.
const MOST_PAGES: usize = 200;

/// The Kubernetes API of this node. Reads no file and does not connect before the first request.
#[derive(Clone, Default)]
pub(super) struct Kubernetes {
    kubeconfig: Option<PathBuf>,
    client: Arc<OnceCell<Client>>,
}

impl Kubernetes {
    /// The API that this kubeconfig leads to. Without a kubeconfig, [`client::connect`] finds one.
    pub(super) fn new(kubeconfig: Option<PathBuf>) -> Self {
        Self { kubeconfig, client: Arc::default() }
    }

    /// Answers a request that the grants permit. Checks them again once the API has said whether the kind is
    /// namespaced.
    pub(super) async fn answer(&self, grants: &Grants, ask: &HostRequest, limit: usize) -> Result<HostResponse, HostError> {
        in_time(async {
            match ask {
                HostRequest::KubernetesGet { api_version, kind, namespace, name } => {
                    let resource = self.resource(grants, ask, api_version, kind).await?;
                    let object =
                        self.get(&resource, namespace.as_deref(), name, ResponseBudget::of_the_caller(limit)).await?;
                    Ok(HostResponse::Object(object.map(|object| object.to_string())))
                }
                HostRequest::KubernetesList { api_version, kind, namespace, selector } => {
                    let resource = self.resource(grants, ask, api_version, kind).await?;
                    self.list(&resource, namespace.as_deref(), selector.clone(), limit).await.map(HostResponse::Objects)
                }
                _ => Err(HostError::denied("this is not a read from Kubernetes")),
            }
        })
        .await
    }

    /// Returns the text of one key of a Secret. The caller has checked the grants. No error contains any part of it.
    ///
    /// # Errors
    ///
    /// `not-found` if the Secret or its key does not exist, `failed` if the value is not text.
    pub(super) async fn secret(&self, namespace: &str, name: &str, key: &str) -> Result<String, HostError> {
        sensible_place(namespace, name)?;
        in_time(async {
            let object = self.get(&Resource::secrets(), Some(namespace), name, ResponseBudget::of_our_own()).await?;
            let missing = |what: &str| HostError::new("not-found", format!("the Secret {namespace}/{name} {what}"));
            let object = object.ok_or_else(|| missing("does not exist"))?;
            let value = object["data"][key].as_str().ok_or_else(|| missing(&format!("has no key {key:?}")))?;
            let text = STANDARD.decode(value).ok().and_then(|bytes| String::from_utf8(bytes).ok());
            text.ok_or_else(|| {
                HostError::new("failed", format!("the key {key:?} of the Secret {namespace}/{name} is not UTF-8 text"))
            })
        })
        .await
    }

    async fn resource(
        &self,
        grants: &Grants,
        ask: &HostRequest,
        api_version: &str,
        kind: &str,
    ) -> Result<Resource, HostError> {
        let resource = discover::find(self.client().await?, api_version, kind).await?;
        permit_scope(&grants.kubernetes, ask, resource.namespaced)?;
        Ok(resource)
    }

    async fn get(
        &self,
        resource: &Resource,
        namespace: Option<&str>,
        name: &str,
        mut budget: ResponseBudget,
    ) -> Result<Option<Value>, HostError> {
        let what = format!("the {} {name:?}", resource.kind);
        let request = Request::new(resource.path(namespace)).get(name, &GetParams::default());
        let request = request.map_err(|e| HostError::invalid(format!("{what} cannot be requested: {e}")))?;
        match fetch(self.client().await?, request, &what, &mut budget).await? {
            Some(body) => object(&body, &what).map(|fields| Some(Value::Object(fields))),
            None => Ok(None),
        }
    }

    async fn list(
        &self,
        resource: &Resource,
        namespace: Option<&str>,
        selector: Option<String>,
        limit: usize,
    ) -> Result<Vec<String>, HostError> {
        let what = format!("a list of {}", resource.kind);
        let url = Request::new(resource.path(namespace));
        let mut params = ListParams { label_selector: selector, limit: Some(PAGE), ..ListParams::default() };
        let (mut found, mut budget) = (Vec::new(), ResponseBudget::of_the_caller(limit));
        for _ in 0..MOST_PAGES {
            let request = url.list(&params).map_err(|e| HostError::invalid(format!("{what} cannot be requested: {e}")))?;
            let body = fetch(self.client().await?, request, &what, &mut budget).await?;
            let body =
                body.ok_or_else(|| HostError::new("not-found", format!("the Kubernetes API does not have {what}")))?;
            let mut page = object(&body, &what)?;
            let Some(Value::Array(items)) = page.remove("items") else { return Err(fetch::garbage(&what)) };
            if found.len() + items.len() > MOST_OBJECTS {
                let message = format!("{what} has more than {MOST_OBJECTS} objects; narrow it with a label selector");
                return Err(HostError::new("too-large", message));
            }
            for item in items {
                found.push(resource.completed(item).ok_or_else(|| fetch::garbage(&what))?.to_string());
            }
            match page.get("metadata").and_then(|m| m["continue"].as_str()) {
                Some(token) if !token.is_empty() => params.continue_token = Some(token.to_owned()),
                _ => return Ok(found),
            }
        }
        Err(HostError::new("too-large", format!("{what} has more than {MOST_PAGES} pages")))
    }

    async fn client(&self) -> Result<&Client, HostError> {
        let connect = async || {
            let connected = client::connect(self.kubeconfig.as_deref()).await;
            connected.map_err(|error| HostError::new("unavailable", error.to_string()))
        };
        self.client.get_or_try_init(connect).await
    }
}

/// Parses an answer that must be a JSON object.
fn object(body: &[u8], what: &str) -> Result<Map<String, Value>, HostError> {
    serde_json::from_slice(body).map_err(|_| fetch::garbage(what))
}

async fn in_time<T>(work: impl Future<Output = Result<T, HostError>>) -> Result<T, HostError> {
    timeout(PATIENCE, work).await.unwrap_or_else(|_| {
        Err(HostError::new(
            "timeout",
            format!("the Kubernetes API took longer than {}", humantime::format_duration(PATIENCE)),
        ))
    })
}
