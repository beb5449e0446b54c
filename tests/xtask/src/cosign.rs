//! `cargo xtask cosign`: tests signatures against the real cosign and oras, on a loopback registry.

use std::{env, path::PathBuf, process::Command, time::Duration};

use anyhow::{Context as _, Result};

use crate::{context::Context, process, say, scratch};

const INSTALL_TIMEOUT: Duration = Duration::from_secs(600);

/// Obtains the tools, and runs the tests that the usual suite leaves out.
pub(crate) fn run(context: &Context) -> Result<()> {
    let installed = obtain_tools(context)?;
    let path = env::var_os("PATH").unwrap_or_default();
    let path = env::join_paths(installed.into_iter().chain(env::split_paths(&path)))?;

    let mut test =
        context.cargo(&["xtask", "test", "-p", "runner-e2e", "--test", "supply", "real_cosign", "--", "--ignored"]);
    process::stream(test.env("PATH", path))
}

/// Returns the folder with the tools, or `None` if those on the `PATH` will do.
fn obtain_tools(context: &Context) -> Result<Option<PathBuf>> {
    if are_usable(|name| name.into()) {
        return Ok(None);
    }

    let _held = context.lock.hold()?;
    let prefix = context.tools.join("cosign");
    let programs = prefix.join("bin");
    if !are_usable(|name| programs.join(name)) {
        let micromamba = process::on_path("micromamba")
            .context("this test needs cosign 3 and oras on the PATH, or micromamba to install them")?;
        scratch::remove(&prefix)?;
        let mut install = Command::new(micromamba);
        install.args(["create", "--yes", "--override-channels", "--channel", "conda-forge", "--prefix"]);
        install.arg(&prefix).args(["cosign>=3", "oras"]);
        say::timed("installing cosign and oras", || context.quiet("cosign", &mut install, INSTALL_TIMEOUT))?;
    }
    Ok(Some(programs))
}

fn are_usable(locate: impl Fn(&str) -> PathBuf) -> bool {
    let ask_version = |name| process::output(Command::new(locate(name)).arg("version")).ok();
    let major = ask_version("cosign").and_then(|text| {
        let (_, version) = text.split_once("GitVersion:")?;
        version.trim_start().trim_start_matches('v').split('.').next()?.parse::<u32>().ok()
    });
    major >= Some(3) && ask_version("oras").is_some()
}
