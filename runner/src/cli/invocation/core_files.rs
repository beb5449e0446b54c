//! Disables core files, as keys, tokens and secret settings are in the process's memory.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Disables core files of this process and of everything that it starts, including etcd, which inherits the limit.
///
/// Lowers only the soft limit, so that an operator who wants a core file can raise it again
/// (`prlimit --core=unlimited --pid`). A `core_pattern` that pipes to a program is not bound by the limit, but the
/// program is told of it, see core(5).
pub(crate) fn forbid() {
    let limit = Rlimit { current: Some(0), maximum: getrlimit(Resource::Core).maximum };
    // Lowering it is always allowed, see setrlimit(2).
    if let Err(error) = setrlimit(Resource::Core, limit) {
        tracing::warn!(%error, "cannot disable core files");
    }
}
