//! This node's member: what starts it, and what it knows of its cluster.

pub(crate) mod choice;
pub(crate) mod elsewhere;
pub mod found;
pub mod installed;
pub mod known;
pub(crate) mod neighbours;
pub mod own_member;
pub mod process;
pub mod seal;
pub mod supervisor;
pub mod tls;

/// What to do with an etcd that runner does not start. The order matters.
pub(crate) const MANUAL_STEPS: &str = "first make sure that nothing starts its etcd again: take its manifest out of the \
    kubelet's folder (kubeadm's is /etc/kubernetes/manifests/etcd.yaml), or disable and stop its unit; \
    only when that etcd has ended, move its data directory aside";
