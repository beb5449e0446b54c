//! `cargo xtask bench`: sets up what the measurements need, makes an optimised build, and runs `runner-bench`.

use std::{os::unix::process::CommandExt as _, process::Command};

use anyhow::{Context as _, Result};

use crate::{context::Context, guests, process, say, setup};

/// One reference plugin for each role.
const PLUGINS: [&str; 3] = ["version-window", "steady-sync", "run-summary"];

/// The same decision in other languages, measured if `cargo xtask guests` has built them.
const LANGUAGES: [&str; 4] = ["rust-caught-up", "go-caught-up", "js-caught-up", "python-caught-up"];

/// Sets up, builds, and replaces this process with `runner-bench`, which gets `arguments`.
pub(crate) fn run(context: &Context, arguments: &[String]) -> Result<()> {
    setup::for_bench(context)?;
    say::timed("building runner, its reference plugins and the measurements, optimised", || {
        guests::plugins(context, &PLUGINS)?;
        let packages = ["--package", "runner", "--package", "runner-bench"];
        process::stream(context.cargo(&["build", "--release", "--bins"]).args(packages))
    })?;
    let programs = context.target.join("release");
    let mut bench = Command::new(programs.join("runner-bench"));
    bench.arg("--runner").arg(programs.join("runner"));
    bench.arg("--plugins").args(PLUGINS.map(|name| guests::component(context, name)));
    bench.arg(format!(
        "--called={}",
        ["cargo xtask bench"].into_iter().chain(arguments.iter().map(String::as_str)).collect::<Vec<_>>().join(" ")
    ));
    let (languages, missing): (Vec<_>, Vec<_>) =
        LANGUAGES.map(|name| guests::component(context, name)).into_iter().partition(|file| file.is_file());
    if !languages.is_empty() {
        bench.arg("--languages").args(languages);
    }
    if !missing.is_empty() {
        say::line("plugins in other languages are not all built, and only some are measured; hint: cargo xtask guests");
    }
    bench.args(arguments).env("PATH", guests::examples::path(context)?);
    Err(bench.exec()).context("failed to start runner-bench")
}
