//! What each command does.

pub mod fence;
pub mod history;
pub mod init;
pub mod inquiry;
pub mod join;
pub mod kubeadm_join;
pub mod leave;
pub mod managed_cluster;
pub mod overview;
pub mod policy_edit;
pub mod promote;
pub mod recover;
pub mod remove;
pub mod replace;
pub mod reset;
pub mod resume;
pub mod start;
pub mod watch;
