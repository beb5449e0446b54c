//! The Kubernetes side of a join: finds etcd's endpoints, checks the control-plane nodes and reports progress.
//!
//! Membership work does not depend on it: an unreachable API server costs a warning and a few seconds, and refuses a
//! join only if the run requires the node checks ([`KubernetesSettings::required`]), or takes the
//! member's settings from kubeadm's ConfigMap.

pub use api::{Api, Kind, ObjectChange};
pub use cluster_info::ClusterInfo;
pub use discovery::{ADVERTISE_CLIENT_URLS, EtcdPods, discover};
pub use error::ApiError;
pub use joins::{Joins, joins};
pub use kubeadm_config::{cluster_configuration, cluster_configuration_with_retries, read_control_plane_endpoint};
pub use names::{CONTROL_PLANE, CONTROLLER, KUBE_SYSTEM, Names};
pub use nodes::{NodeReader, explain_unready_node, find_unfinished_nodes, taint_node};
pub use progress::ProgressEntry;
pub use request::{TransportError, send_request, status_message};
pub use session::{KubernetesSession, KubernetesSettings};
pub use warnings::WarningLog;

pub mod client;
pub mod rbac;
pub mod static_pods;

mod api;
mod cluster_info;
mod credential_program;
mod discovery;
mod error;
mod joins;
mod kubeadm_config;
mod kubeconfig;
mod names;
mod nodes;
mod progress;
mod proxy;
mod request;
mod retry;
mod session;
mod time;
mod warnings;
