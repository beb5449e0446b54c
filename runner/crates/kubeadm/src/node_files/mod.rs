//! What kubeadm has already written on this node, and whether a join may go on with it.

pub mod input;
pub mod own_cluster;
pub mod same_cluster;
pub mod shared_certificates;
