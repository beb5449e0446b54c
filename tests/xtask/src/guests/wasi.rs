//! Rust guests that are built for WASI, as many users do out of habit: `tests/guests/rust-wasip2/<name>/`, each a
//! separate workspace, becomes `<name>.wasm`. These guests may be left out, with a message, if rustup cannot provide
//! the target.

use anyhow::{Context as _, Result};

use super::{component, entries, publish, stem};
use crate::{context::Context, parts::Parts, process, say, scratch, setup::wasm_target};

/// Builds these guests. Without the target, old builds are removed, so that they are not tested by mistake.
pub(super) fn build(context: &Context, parts: &Parts) -> Result<()> {
    for folder in entries(&context.source("tests/guests/rust-wasip2")) {
        let manifest = folder.join("Cargo.toml");
        let name = stem(&folder);
        if !manifest.is_file() || !parts.has_guest(&name) {
            continue;
        }
        if !wasm_target::installed(wasm_target::WASI)? {
            say::line(&format!("guest {name} is NOT built; fix: rustup target add {}", wasm_target::WASI));
            scratch::remove(&component(context, &name))?;
            continue;
        }
        let mut cargo = context.cargo(&["build", "--profile", "plugin", "--target", wasm_target::WASI]);
        // With the other guests' profile and target folder, the crates that generate the bindings are built only once
        // for all workspaces.
        cargo.args(["--config", "profile.plugin.inherits=\"release\""]).arg("--target-dir").arg(&context.target);
        process::stream(cargo.arg("--manifest-path").arg(&manifest))?;
        let built = context.target.join(wasm_target::WASI).join("plugin").join(format!("{}.wasm", name.replace('-', "_")));
        publish(context, &built, &name)
            .with_context(|| format!("the crate in {} must be named {name}", folder.display()))?;
    }
    Ok(())
}
