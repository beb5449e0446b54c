//! Compiles the large guests once, into the cache that the tests share. Compiling one of them takes all cores for
//! seconds; within a test, that time would count towards the test's timeouts.

use std::{
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use anyhow::Result;

use super::{entries, stem};
use crate::{context::Context, parts::Parts, say, scratch::Scratch};

/// The size, in bytes, from which a guest is large; a smaller one is compiled in a moment.
const LARGE: u64 = 500_000;

/// How long compiling one guest may take. Python guests take some ten seconds on two idle cores.
const LIMIT: Duration = Duration::from_secs(300);

/// Compiles the large guests that are not in the cache yet. If one cannot be compiled, this only prints a message: the
/// tests will fail on it.
pub(super) fn fill(context: &Context, runner: &Path, parts: &Parts) -> Result<()> {
    let large = |file: &PathBuf| {
        file.extension().is_some_and(|kind| kind == "wasm") && file.metadata().is_ok_and(|file| file.len() >= LARGE)
    };
    say::timed("guests: compiling the large ones", || {
        let store = Scratch::new(&context.guests, "accepted")?;
        for guest in entries(&context.guests).iter().filter(|file| large(file) && parts.has_guest(&stem(file))) {
            let name = stem(guest);
            let mut add = Command::new(runner);
            add.args(["plugin", "add"]).arg(guest).args(["--name", &name]).arg("--store").arg(store.path());
            add.env("RUNNER_CACHE_DIR", context.compiled());
            if let Err(error) = context.quiet(&format!("compile-{name}"), &mut add, LIMIT) {
                say::line(&format!("guest {name} is not compiled beforehand: {error:#}"));
            }
        }
        Ok(())
    })
}
