//! One workflow for each operation: its steps in order, what follows a failure, and its last
//! message.

pub use check::Trial;
pub(super) use ending::{Ending, describe_end};

pub(super) mod check;
pub(super) mod join;
pub(super) mod promote;
pub(super) mod remove;

mod ending;
mod voter;
