//! What holds for one call of the program as a whole.

pub(crate) mod active_profile;
pub(crate) mod context;
pub(crate) mod core_files;
pub(crate) mod exit_status;
pub(crate) mod output_file;
pub(crate) mod renderer;
pub(crate) mod signals;
pub(crate) mod stopwatch;
pub(crate) mod telemetry;
