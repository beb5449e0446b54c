//! The `runner` command: parse, run, exit status. Everything else is in the library.

use std::process::ExitCode;

/// musl's allocator has one lock for all threads, and plugins are compiled on all cores.
#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    runner::main()
}
