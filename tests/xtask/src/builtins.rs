//! Keeps `plugins/builtin` equal to what the reference plugins' sources build. The components are
//! committed, so that a build of runner needs no WebAssembly target.

use std::{fs, path::PathBuf};

use anyhow::{Result, ensure};

use crate::{context::Context, guests, setup};

/// Builds the components and replaces the committed ones.
pub(crate) fn write(context: &Context) -> Result<()> {
    build(context)?;
    for name in list_names(context) {
        fs::write(committed_path(context, name), fs::read(guests::component(context, name))?)?;
    }
    Ok(())
}

/// Builds the components and compares them with the committed ones, byte by byte.
pub(crate) fn check(context: &Context) -> Result<()> {
    build(context)?;
    let mut stale = Vec::new();
    for name in list_names(context) {
        if fs::read(committed_path(context, name)).ok() != Some(fs::read(guests::component(context, name))?) {
            stale.push(name);
        }
    }
    ensure!(
        stale.is_empty(),
        "these differ from their sources: {}; hint: run `cargo xtask builtins` on x86_64, as CI does, and commit the result",
        stale.join(", ")
    );
    Ok(())
}

/// Lists the reference plugins by package name.
pub(crate) fn list_names(context: &Context) -> Vec<&str> {
    let names = context.rust_guests.iter().map(|guest| guest.package.as_str());
    names.filter(|name| context.source("plugins").join(name).is_dir()).collect()
}

fn committed_path(context: &Context, name: &str) -> PathBuf {
    context.source(format!("plugins/builtin/{name}.wasm"))
}

/// Builds all Rust guests, as the tests do: cargo chooses features by the packages of one call.
fn build(context: &Context) -> Result<()> {
    setup::require_guest_target(context)?;
    let all: Vec<&str> = context.rust_guests.iter().map(|guest| guest.package.as_str()).collect();
    guests::plugins(context, &all)
}
