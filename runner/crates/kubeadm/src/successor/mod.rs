//! What a kubeadm node needs around its etcd member, so that it can take the place of another node.

mod api_server_log;
mod api_servers;
pub mod comparison;
pub mod endpoint;
pub mod old_node;
pub mod own_node;
pub mod platform;
pub mod proof;
