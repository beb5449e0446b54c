//! `cargo xtask installed`: tries runner as users get it. The steps are in `tests/installed.sh`.

use std::{fs, path::Path, process::Command};

use anyhow::{Result, ensure};
use clap::ValueEnum;

use crate::{
    context::Context,
    dist, process, say,
    scratch::{self, Scratch},
    setup,
};

/// A way to get runner.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Way {
    /// The files that `cargo xtask dist` has made.
    Packages,
    /// `cargo install` of the last commit.
    Cargo,
    /// The vendor example, with the last commit as a git dependency.
    Vendor,
}

pub(crate) fn run(context: &Context, ways: &[Way]) -> Result<()> {
    let can_mount = process::output(Command::new("unshare").args(["--mount", "true"])).is_ok();
    ensure!(can_mount, "this needs root; hint: sudo env \"PATH=$PATH\" cargo xtask installed");
    let etcd = setup::for_demo(context)?;

    for way in if ways.is_empty() { Way::value_variants() } else { ways } {
        let name = format!("{way:?}").to_lowercase();
        let scratch = Scratch::new(&std::env::temp_dir(), &format!("runner-installed-{}", std::process::id()))?;
        let folder = scratch.path();
        fs::create_dir(folder.join("bin"))?;
        fs::copy(&etcd.program, folder.join("bin/etcd"))?;
        fs::copy(context.source("tests/installed.sh"), folder.join("installed.sh"))?;
        match way {
            Way::Packages => copy_packages(context, folder)?,
            Way::Cargo => process::stream(cargo_outside(context, folder)?.args([
                "install",
                "--locked",
                "--git",
                &git_url(context),
                "runner",
                "--root",
                ".",
            ]))?,
            Way::Vendor => build_vendor(context, folder)?,
        }

        // The namespaces end every etcd, and keep the packages off this machine.
        let mut script = Command::new("unshare");
        script.args(["--mount", "--net", "--pid", "--mount-proc", "--kill-child", "bash", "installed.sh", &name]);
        script.args([&context.target, &context.root]).current_dir(folder);
        say::timed(&format!("installed: {name}"), || process::stream(&mut script))?;
    }
    Ok(())
}

fn git_url(context: &Context) -> String {
    format!("file://{}", context.root.display())
}

/// Prepares cargo outside the workspace, as on a machine without protoc.
fn cargo_outside(context: &Context, folder: &Path) -> Result<Command> {
    // Cargo takes its git checkouts for unchanging, so `cargo install` would reuse the crates of an earlier commit.
    let build_folder = context.target.join("installed");
    scratch::remove(&build_folder)?;

    let mut cargo = context.cargo(&[]);
    cargo.current_dir(folder).env("PROTOC", "/nonexistent").env("CARGO_TARGET_DIR", build_folder);
    Ok(cargo)
}

fn copy_packages(context: &Context, folder: &Path) -> Result<()> {
    let packages = dist::output_folder(context);
    ensure!(packages.join("SHA256SUMS").exists(), "there are no packages; hint: cargo xtask dist");
    for tool in ["dpkg", "rpm", "qemu-aarch64", "strace"] {
        ensure!(process::on_path(tool).is_some(), "there is no {tool}; hint: apt-get install rpm qemu-user strace");
    }
    fs::copy(context.tools.join("dist/bin/umoci"), folder.join("bin/umoci"))?;
    process::stream(Command::new("cp").arg("-R").arg(packages).arg(folder))
}

fn build_vendor(context: &Context, folder: &Path) -> Result<()> {
    process::stream(Command::new("cp").arg("-R").arg(context.source("runner/examples/vendor")).arg(folder))?;
    let project = folder.join("vendor");
    let commit = process::output(Command::new("git").args(["rev-parse", "HEAD"]).current_dir(&context.root))?;
    let manifest = fs::read_to_string(project.join("standalone.toml"))?;
    fs::write(project.join("Cargo.toml"), manifest.replace("COMMIT", commit.trim()).replace("URL", &git_url(context)))?;
    fs::copy(context.source("Cargo.lock"), project.join("Cargo.lock"))?;
    process::stream(cargo_outside(context, &project)?.arg("build").env("CARGO_PROFILE_DEV_DEBUG", "false"))?;
    fs::copy(context.target.join("installed/debug/acme-join"), folder.join("bin/acme-join"))?;
    Ok(())
}
