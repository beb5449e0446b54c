//! This node's member: what starts it, and what it knows of its cluster.

pub use node_member::NodeMember;

pub mod certificates;
mod choice;
pub(crate) mod default_launcher;
pub(crate) mod elsewhere;
pub(crate) mod evidence;
pub mod faults;
mod fence;
pub mod installed;
pub mod installer;
pub mod launcher;
pub(crate) mod lost_starter;
mod moved_data;
pub(crate) mod node_member;
pub mod own_cluster;
pub mod planned;
pub mod process;
pub mod record;
pub(crate) mod restart;
pub mod seal;
pub mod setup;
pub(crate) mod stored_setup;
pub mod supervisor;

/// What to do with an etcd that runner does not start. The order matters.
pub(crate) const MANUAL_STEPS: &str = "first make sure that nothing starts its etcd again: take its manifest out of the \
    kubelet's directory (kubeadm's is /etc/kubernetes/manifests/etcd.yaml), or disable and stop its unit; \
    only when that etcd has ended, move its data directory aside";
