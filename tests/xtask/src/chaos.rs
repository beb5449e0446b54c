//! `cargo xtask chaos`: sets up what it needs, builds, and runs `runner-chaos`.

use std::{os::unix::process::CommandExt as _, process::Command};

use anyhow::{Context as _, Result};

use crate::{context::Context, guests, process, say, setup};

/// Sets up, builds, and replaces this process with `runner-chaos`, which gets `arguments`.
pub(crate) fn run(context: &Context, arguments: &[String]) -> Result<()> {
    if selects_only_hosts(arguments) {
        setup::for_host_faults(context)?;
    } else {
        setup::everything(context)?.require_all()?;
        guests::everything(context)?;
    }
    say::timed("building runner and the faults", || {
        process::stream(context.cargo(&["build", "--workspace", "--bins"]).args(["--exclude", "xtask"]))
    })?;
    Err(Command::new(context.target.join("debug/runner-chaos")).args(arguments).exec())
        .context("failed to start runner-chaos")
}

/// Whether `hosts` is the only part, which needs no guests. Building those takes minutes.
fn selects_only_hosts(arguments: &[String]) -> bool {
    let words: Vec<&str> = arguments.iter().flat_map(|argument| argument.split('=')).collect();
    let parts: Vec<&str> = words.windows(2).filter(|pair| pair[0] == "--only").map(|pair| pair[1]).collect();
    parts == ["hosts"]
}
