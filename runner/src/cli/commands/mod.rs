//! One file or folder for each subcommand.

pub(crate) mod alerts;
pub(crate) mod certs;
pub(crate) mod check;
pub(crate) mod demo;
pub(crate) mod init;
pub(crate) mod join;
pub(crate) mod kubeadm;
pub(crate) mod kubeadm_join;
pub(crate) mod leave;
pub(crate) mod plan;
pub(crate) mod plugin;
pub(crate) mod policy;
pub(crate) mod profile;
pub(crate) mod promote;
pub(crate) mod rbac;
pub(crate) mod recover;
pub(crate) mod reference;
pub(crate) mod remove;
pub(crate) mod replace;
pub(crate) mod report;
pub(crate) mod resume;
pub(crate) mod runs;
pub(crate) mod snapshot;
pub(crate) mod start;
pub(crate) mod status;
pub(crate) mod watch;
