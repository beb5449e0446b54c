//! What a command asks for, as plain data, and how that is merged with the defaults and with what this node has.

pub mod change;
pub mod cluster;
pub mod cluster_list;
pub mod init;
pub mod join;
pub mod kubeadm;
pub mod kubernetes;
pub mod launcher;
pub mod member;
pub mod member_files;
pub mod trust;
