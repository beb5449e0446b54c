//! The commands that work on this node's member.

pub mod fence;
pub mod history;
pub mod init;
pub mod join;
pub mod kubeadm_join;
pub mod leave;
pub mod managed_cluster;
pub mod overview;
pub mod policy_edit;
pub mod recover;
pub mod reset;
pub mod resume;
pub mod stand_in;
pub mod start;
