//! Prints results, and asks the operator.

pub(crate) mod confirm;
pub(crate) mod failure;
pub(crate) mod joins;
pub(crate) mod output;
pub(crate) mod recovery;
pub(crate) mod table;
