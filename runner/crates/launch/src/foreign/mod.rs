//! Members that another tool has set up. runner reads their files, and never edits them.

pub use launcher::{ForeignUnit, ForeignUnitConfig};
pub use options::{Described, read_config_file};
pub use running::find_processes;
pub use unit_file::find_units;

mod launcher;
mod options;
mod running;
mod unit_file;
