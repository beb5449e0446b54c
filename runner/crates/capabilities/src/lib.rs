//! Answers plugins' requests from the real world. Each capability has a module: etcd, HTTP, Kubernetes, probes, secrets
//! and random bytes.
//!
//! The caller passes on only what the grants allow ([`runner_config::grants`]). Targets that are found on the way, such
//! as those of redirects, are checked against the grants here. This crate has nothing to do with WebAssembly: the crate
//! `runner-host` passes the requests on.

use std::sync::Arc;

use async_trait::async_trait;

use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse};
use runner_config::grants::{Grants, SecretSource};

pub use context::HostContext;
use http::Http;
pub use http::{Resolve, SystemResolver};
use kubernetes::Kubernetes;
pub use offline::OfflineProvider;
use secrets::Secrets;

mod context;
mod etcd;
mod http;
mod kubernetes;
mod offline;
mod probes;
mod random;
mod secrets;

/// The provider that answers with this node and its network.
#[derive(Clone, Default)]
pub struct SystemProvider {
    context: HostContext,
    kubernetes: Kubernetes,
    http: Http,
    secrets: Secrets,
}

impl SystemProvider {
    /// A provider with this context.
    pub fn new(context: HostContext) -> Self {
        Self::with_resolver(context, Arc::new(SystemResolver))
    }

    /// A provider with this context, which finds the addresses of HTTP servers with this resolver.
    pub(crate) fn with_resolver(context: HostContext, resolver: Arc<dyn Resolve>) -> Self {
        let kubernetes = Kubernetes::new(context.kubeconfig.clone());
        Self { context, kubernetes, http: Http::new(resolver), secrets: Secrets::default() }
    }

    /// Returns the secret of this name, from memory if it was read before.
    async fn secret(&self, plugin: &str, grants: &Grants, name: &str) -> Result<String, HostError> {
        match (self.secrets.known(plugin, name), grants.secrets.get(name)) {
            (Some(text), _) => Ok(text),
            (None, Some(source)) => self.read_secret(plugin, name, source).await,
            (None, None) => Err(HostError::denied(format!("the secret {name:?} was not granted"))),
        }
    }

    async fn read_secret(&self, plugin: &str, name: &str, source: &SecretSource) -> Result<String, HostError> {
        self.secrets.keep(plugin, name, self.read_source(source).await)
    }

    async fn read_source(&self, source: &SecretSource) -> Result<String, HostError> {
        match (secrets::local(source), source) {
            (Some(text), _) => text,
            (None, SecretSource::Kubernetes { namespace, name, key }) => self.kubernetes.secret(namespace, name, key).await,
            (None, _) => Err(HostError::new("failed", "runner cannot read its source")),
        }
    }

    /// Returns the credentials of the grants' proxies, and reads those that were not read before.
    async fn load_logins(&self, grants: &Grants) -> Result<Vec<String>, HostError> {
        let mut logins = Vec::new();
        for (index, grant) in grants.http.iter().enumerate() {
            let Some(source) = &grant.proxy_credentials else { continue };
            if let Some(login) = self.http.logins.find(source) {
                logins.push(login);
                continue;
            }
            let login = http::check_login(self.read_source(source).await).map_err(|why| refuse_http_grant(index, &why))?;
            self.http.logins.add(source, &login);
            logins.push(login);
        }
        Ok(logins)
    }
}

/// Returns the error for an entry of `http`. `why` begins with the entry's key.
fn refuse_http_grant(index: usize, why: &str) -> HostError {
    HostError::new("failed", format!("http[{index}].{why}"))
}

#[async_trait]
impl CapabilityProvider for SystemProvider {
    async fn answer(
        &self,
        plugin: &str,
        grants: &Grants,
        ask: &HostRequest,
        limit: usize,
    ) -> Result<HostResponse, HostError> {
        match ask {
            HostRequest::Random { len } => Ok(random::bytes(*len)),
            HostRequest::KubernetesGet { .. } | HostRequest::KubernetesList { .. } => {
                self.kubernetes.answer(grants, ask, limit).await
            }
            HostRequest::Fsync { .. }
            | HostRequest::DiskSpace { .. }
            | HostRequest::Memory
            | HostRequest::Connect { .. }
            | HostRequest::PathMtu { .. }
            | HostRequest::ClockOffset { .. }
            | HostRequest::Certificates { .. }
            | HostRequest::CertificatesOf { .. } => probes::answer(&self.context, grants, ask).await,
            HostRequest::Http(request) => {
                self.load_logins(grants).await?;
                self.http.send(grants, request, limit).await
            }
            HostRequest::EtcdGet { .. } | HostRequest::EtcdList { .. } | HostRequest::EtcdStatus { .. } => {
                etcd::answer(&self.context, ask, limit).await
            }
            HostRequest::Secret { name } => self.secret(plugin, grants, name).await.map(HostResponse::Secret),
        }
    }

    async fn prepare(&self, plugin: &str, grants: &Grants) -> Result<Vec<(String, String)>, HostError> {
        for (index, grant) in grants.http.iter().enumerate() {
            let checked = http::check_public_parts(grant).and_then(|()| http::read_identity(grant));
            checked.map_err(|why| refuse_http_grant(index, &why))?;
        }

        // A proxy's error page may repeat the request that it got.
        let logins = self.load_logins(grants).await?;
        let mut secrets: Vec<_> = logins.into_iter().map(|login| ("proxyCredentials".to_owned(), login)).collect();
        for (name, source) in &grants.secrets {
            secrets.push((name.clone(), self.read_secret(plugin, name, source).await?));
        }
        Ok(secrets)
    }
}
