//! Arguments that several subcommands share, and the plain requests that they become.

pub(crate) mod certificate;
pub(crate) mod change;
pub(crate) mod cluster;
pub(crate) mod departure;
pub(crate) mod join;
pub(crate) mod kubeadm;
pub(crate) mod kubeadm_line;
pub(crate) mod kubernetes;
pub(crate) mod launcher;
pub(crate) mod limit;
pub(crate) mod member;
pub(crate) mod plugin;
pub(crate) mod policy;
pub(crate) mod purpose;
pub(crate) mod scenario;
pub(crate) mod signed_policy;
pub(crate) mod state;
pub(crate) mod store;
pub(crate) mod word;
