//! Reads what kubeadm's configuration documents say about this node's etcd member.
//!
//! Supported are `InitConfiguration`, `JoinConfiguration` and `ClusterConfiguration` of `kubeadm.k8s.io/v1beta3`,
//! `v1beta4` and `v1`. As with kubeadm, one file may hold several documents. The keys are those of kubeadm's
//! `apis/kubeadm/v1beta3` and `v1beta4/types.go`.
//!
//! kubeadm only warns of an unknown key, so that a misspelt one is easily missed. Here it is an error that names its
//! place. Tokens and certificate keys are skipped unread, so that no message can contain them.

pub use certificates::CertificateSettings;
pub use cluster::ClusterDocument;
pub use documents::Documents;
pub use merged_args::MergedUrls;
pub use node::{NodeDocument, NodeKind};
pub use node_file::{Discovery, NodeFile};
pub use quantities::{GoDuration, San};
pub use reader::DocumentNotice;
pub use version::{DocumentVersion, KubernetesVersion};

mod certificates;
mod cluster;
mod differences;
mod documents;
mod environment;
mod keys;
mod merged_args;
mod node;
mod node_file;
mod quantities;
mod reader;
mod since;
#[cfg(test)]
mod tests;
mod version;

/// The default registry of etcd's image, the same as kubeadm's.
pub const IMAGE_REPOSITORY: &str = "registry.k8s.io";
