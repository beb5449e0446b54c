//! Builds a run of the pipeline from a workflow, a policy and a connection, and executes it.

pub(crate) use execution::execute_join;
pub use order::RunOrder;

mod execution;
mod order;
pub(crate) mod plugin_site;
pub mod settings;
