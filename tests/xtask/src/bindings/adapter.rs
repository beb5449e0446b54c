//! The adapter that replaces WASI in Go and C plugins. It is committed as text, and as the module that `runner plugin
//! build` links.

use std::{fs, path::Path};

use anyhow::{Context as _, Result};

use super::Generated;

const FOLDER: &str = "runner/crates/devkit/src/authoring/wasi_adapter";

/// Assembles the module.
pub(super) fn generate(root: &Path) -> Result<Generated> {
    let folder = Path::new(FOLDER);
    let source = root.join(folder).join("deny.wat");
    let text = fs::read_to_string(&source).with_context(|| format!("failed to read {}", source.display()))?;
    Ok(Generated::from([(folder.join("deny.wasm"), wat::parse_str(text).context("failed to assemble the adapter")?)]))
}
