//! Runs the workflows against the simulated cluster, with real journals, policies and state directories.

pub(crate) use self::host::TestHost;

mod host;
mod workflows;
