//! Rust guests: the workspace's crates with a `cdylib`, built by one call of cargo. The linker writes finished
//! components.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::{entries, publish};
use crate::{context::Context, process, setup::wasm_target};

/// Builds these packages.
pub(super) fn build(context: &Context, packages: &[&str]) -> Result<()> {
    if packages.is_empty() {
        return Ok(());
    }
    // Panic messages contain source paths. Without the remapping they would name this machine's folders, and the
    // components would differ between machines.
    let cargo_home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = cargo_home.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".cargo")));
    let remap = |from: &Path, to: &str| format!("'--remap-path-prefix={}={to}'", from.display());
    let mut flags = vec![remap(&context.source(""), "/runner")];
    // A registry's folder is named after its mirror.
    let registries = home.map(|home| entries(&home.join("registry/src"))).unwrap_or_default();
    flags.extend(registries.iter().map(|registry| remap(registry, "/cargo")));
    // With the component rust-src, rustc names the local copy of the standard library.
    let sysroot = process::output(context.command("rustc").args(["--print", "sysroot"]))?;
    let version = process::output(context.command("rustc").arg("-vV"))?;
    let commit = version.lines().find_map(|line| line.strip_prefix("commit-hash: ")).unwrap_or_default();
    flags.push(remap(&Path::new(sysroot.trim()).join("lib/rustlib/src/rust"), &format!("/rustc/{commit}")));
    let rustflags = format!("target.{}.rustflags=[{}]", wasm_target::GUEST, flags.join(", "));
    let mut cargo = context.cargo(&["build", "--profile", "plugin", "--target", wasm_target::GUEST]);
    // cargo forgets a `--config` before its command if another follows it.
    cargo.args(["--config", &rustflags]).args(super::patched::prepare(context)?);
    for package in packages {
        cargo.args(["--package", package]);
    }
    process::stream(cargo.env_remove("RUSTFLAGS"))?;
    let built = context.target.join(wasm_target::GUEST).join("plugin");
    for package in packages {
        let guest = context.rust_guest(package)?;
        publish(context, &built.join(format!("{}.wasm", guest.library)), package)?;
    }
    Ok(())
}
