//! What an operator grants a plugin beyond the facts of the cluster, and the check of every request against it.
//!
//! Each call of a capability is one [`HostRequest`] and one [`HostResponse`], which are plain data, too.
//!
//! Nothing here opens a connection or reads a file. Grants are checked twice: when a component is loaded, by the
//! interfaces that it imports, and at every call, by what it requests.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use etcd::EtcdGrant;
pub use http::HttpGrant;
pub use kubernetes::KubernetesGrant;
pub use kubernetes::{permit_scope, sensible_place};
pub use probes::ProbesGrant;
pub use request::{Header, HostRequest, HttpRequest};
pub use response::{Certificate, ClockOffset, Entry, HostError, HostResponse, HttpResponse, Latency, MemberStatus, Space};
pub use secrets::SecretSource;
pub use target::Target;

mod bytes;
mod etcd;
pub mod http;
mod kubernetes;
mod paths;
mod probes;
mod request;
mod response;
mod say;
mod secrets;
mod target;

/// What one plugin may use. Nothing is granted by default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Grants {
    /// Has no effect: every plugin gets random bytes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub random: bool,
    /// Outgoing HTTP requests. A request is allowed if one entry allows it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub http: Vec<HttpGrant>,
    /// Reads from the Kubernetes API. A read is allowed if one entry allows it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kubernetes: Vec<KubernetesGrant>,
    /// Measurements on this node, and of its connections to other nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub probes: Option<ProbesGrant>,
    /// Reads from etcd.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub etcd: Option<EtcdGrant>,
    /// Secrets, by the name that the plugin uses for them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<String, SecretSource>,
}

/// A capability of the contract: an interface that is linked only when it was granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Capability {
    /// Random bytes. They need no grant, but stored projects and descriptions name them.
    Random,
    /// Outgoing HTTP.
    Http,
    /// Reads from the Kubernetes API.
    Kubernetes,
    /// Measurements on this node.
    Probes,
    /// Reads from etcd.
    Etcd,
    /// Named secrets.
    Secrets,
}

impl Capability {
    /// Every capability.
    pub const ALL: [Self; 6] = [Self::Random, Self::Http, Self::Kubernetes, Self::Probes, Self::Etcd, Self::Secrets];

    /// The capabilities that need a grant.
    pub const GRANTABLE: [Self; 5] = [Self::Http, Self::Kubernetes, Self::Probes, Self::Etcd, Self::Secrets];

    /// Returns the name of the capability's interface in the contract, which is also its key in the grants.
    pub fn name(self) -> &'static str {
        match self {
            Self::Random => "random",
            Self::Http => "http",
            Self::Kubernetes => "kubernetes",
            Self::Probes => "probes",
            Self::Etcd => "etcd",
            Self::Secrets => "secrets",
        }
    }

    /// Describes what a plugin that imports the capability asks for, as the end of a sentence that begins with "it
    /// wants to".
    pub fn wish(self) -> &'static str {
        match self {
            Self::Random => "get random bytes (recorded with the run)",
            Self::Http => "send HTTP requests (to the hosts that you grant)",
            Self::Kubernetes => "read Kubernetes objects (of the kinds and namespaces that you grant)",
            Self::Probes => "measure this node's disk, clock, memory and network (on the paths and targets that you grant)",
            Self::Etcd => "read from etcd (members' status, and keys under the prefixes that you grant)",
            Self::Secrets => "read secrets (those that you grant)",
        }
    }

    /// Describes what the capability gives a plugin, in a few words.
    pub fn meaning(self) -> &'static str {
        match self {
            Self::Random => "random bytes",
            Self::Http => "outgoing HTTP requests",
            Self::Kubernetes => "reads from the Kubernetes API",
            Self::Probes => "measurements on this node",
            Self::Etcd => "reads from etcd",
            Self::Secrets => "named secrets",
        }
    }

    /// Returns an example of the capability's grant in a policy file.
    pub fn example(self) -> &'static str {
        match self {
            Self::Random => "true",
            Self::Http => "[{ hosts: [hooks.example.com], methods: [POST] }]",
            Self::Kubernetes => "[{ apiVersion: v1, kind: ConfigMap, namespaces: [kube-system] }]",
            Self::Probes => "{ fsync: [/var/lib/etcd], members: true }",
            Self::Etcd => "{ status: true, prefixes: [/registry/leases/] }",
            Self::Secrets => "{ token: { file: /etc/runner/token } }",
        }
    }

    /// Returns the capability with this name, if any.
    pub fn of_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|capability| capability.name() == name)
    }
}

impl Grants {
    /// Whether anything of this capability is granted. If not, its interface is not linked.
    pub fn has(&self, capability: Capability) -> bool {
        match capability {
            Capability::Random => true,
            Capability::Http => !self.http.is_empty(),
            Capability::Kubernetes => !self.kubernetes.is_empty(),
            Capability::Probes => self.probes.is_some(),
            Capability::Etcd => self.etcd.is_some(),
            Capability::Secrets => !self.secrets.is_empty(),
        }
    }

    /// Checks whether a plugin may make this request.
    ///
    /// Some targets become known only later: the addresses of a name, or where a redirect leads. The code that learns
    /// them checks them against the grants again.
    ///
    /// # Errors
    ///
    /// Returns the refusal that the plugin sees, of kind `denied` or `invalid`.
    pub fn permit(&self, ask: &HostRequest) -> Result<(), HostError> {
        match ask {
            HostRequest::Random { .. } => Ok(()),
            HostRequest::Http(request) => http::permit(&self.http, request),
            HostRequest::KubernetesGet { .. } | HostRequest::KubernetesList { .. } => {
                kubernetes::permit(&self.kubernetes, ask)
            }
            HostRequest::Fsync { .. }
            | HostRequest::DiskSpace { .. }
            | HostRequest::Memory
            | HostRequest::Connect { .. }
            | HostRequest::PathMtu { .. }
            | HostRequest::ClockOffset { .. }
            | HostRequest::Certificates { .. }
            | HostRequest::CertificatesOf { .. } => probes::permit(self.probes.as_ref(), ask),
            HostRequest::EtcdGet { .. } | HostRequest::EtcdList { .. } | HostRequest::EtcdStatus { .. } => {
                etcd::permit(self.etcd.as_ref(), ask)
            }
            HostRequest::Secret { name } if self.secrets.contains_key(name) => Ok(()),
            HostRequest::Secret { name } => Err(HostError::denied(format!("the secret {name:?} was not granted"))),
        }
    }
}
