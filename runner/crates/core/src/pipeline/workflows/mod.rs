//! One workflow for each operation: its steps in order, what follows a failure, and its last
//! message.

pub use check::{check_for_worker, check_only, dry_run};
pub(super) use ending::{Ending, describe_end};

pub(super) mod join;
pub(super) mod promote;
pub(super) mod remove;

mod check;
mod ending;
mod voter;
