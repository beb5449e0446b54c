//! `cargo xtask browser`: opens the reports of runs in headless Chromium.

use std::{
    env, fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, Result};

use crate::{context::Context, process, say, setup::debian::PrivateApt};

const VARIABLE: &str = "RUNNER_CHROMIUM";
const PROGRAMS: [&str; 3] = ["chromium", "chromium-browser", "google-chrome"];
const PACKAGE: &str = "chromium-headless-shell";

/// Starts the unpacked program with the libraries that were unpacked beside it.
const LAUNCHER: &str = r#"#!/bin/sh
root=$(dirname "$0")
triplet=$(uname -m)-linux-gnu
export LD_LIBRARY_PATH="$root/usr/lib/$triplet:$root/lib/$triplet:$root/usr/lib/$triplet/pulseaudio"
exec "$root/usr/lib/chromium/chromium-headless-shell" "$@"
"#;

/// Finds or obtains Chromium, builds runner, and runs the tests that the usual suite leaves out.
pub(crate) fn run(context: &Context) -> Result<()> {
    let installed = env::var_os(VARIABLE).map(PathBuf::from).or_else(|| PROGRAMS.into_iter().find_map(process::on_path));
    let chromium = match installed {
        Some(program) => program,
        None => obtain(context).with_context(|| format!("this test needs Chromium on the PATH, or in {VARIABLE}"))?,
    };

    process::stream(&mut context.cargo(&["build", "--package", "runner"]))?;
    let mut test =
        context.cargo(&["test", "--package", "runner-e2e", "--test", "engine", "--", "--ignored", "history::browser"]);
    process::stream(test.env(VARIABLE, chromium).env("RUNNER_BIN", context.target.join("debug/runner")))
}

/// Unpacks the package of this machine's Debian, with the libraries that the machine lacks.
fn obtain(context: &Context) -> Result<PathBuf> {
    let _held = context.lock.hold()?;
    let place = context.tools.join("chromium");
    let launcher = place.join("chromium");
    if process::output(Command::new(&launcher).arg("--version")).is_err() {
        say::timed("unpacking Chromium", || unpack(context, &place))?;
    }
    Ok(launcher)
}

fn unpack(context: &Context, place: &Path) -> Result<()> {
    let system = fs::read_to_string("/etc/os-release")?;
    anyhow::ensure!(system.lines().any(|line| line == "ID=debian"), "only Debian's Chromium can be unpacked");
    let suite = system.lines().find_map(|line| line.strip_prefix("VERSION_CODENAME=")).context("this is not Debian")?;
    let apt = PrivateApt::open(context, suite)?;
    let packages = apt.list_missing_for(PACKAGE)?;
    let root = apt.unpack(&packages.iter().map(String::as_str).chain([PACKAGE, "chromium-common"]).collect::<Vec<_>>())?;
    fs::write(root.join("chromium"), LAUNCHER)?;
    fs::set_permissions(root.join("chromium"), fs::Permissions::from_mode(0o755))?;
    apt.scratch().publish(&root, place)
}
