//! Members that another tool has set up. runner reads their files, and never edits them.

pub use founders::{Founder, find_founders, find_founding_drop_ins, find_manifest_copies};
pub use launcher::{ForeignUnit, ForeignUnitConfig};
pub use options::{Described, read_config_file};
pub use retirement::{Retired, retire};
pub use running::find_processes;
pub use unit_file::find_units;

mod founders;
mod launcher;
mod options;
mod retirement;
mod running;
mod unit_file;
