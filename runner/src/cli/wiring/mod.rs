//! Connects the node's workflows and the pipeline to the arguments and to the terminal.

pub(crate) mod cluster_list;
pub(crate) mod host;
pub(crate) mod inquiry;
pub(crate) mod policy_status;
mod run_report;
pub(crate) mod signed_policy;
pub(crate) mod stored_status;
