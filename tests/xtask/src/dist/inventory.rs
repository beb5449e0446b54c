//! Lists the crates in runner and in its built-in plugins: an SBOM, and their licence texts.

use std::{fs, path::Path};

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{notices, tools::Tools};
use crate::{builtins, context::Context, guests::patched, process};

pub(super) const SBOM_FILE: &str = "runner.cdx.json";
pub(super) const NOTICES_FILE: &str = "NOTICES";

/// Writes both files into `folder`.
pub(super) fn write(context: &Context, tools: &Tools<'_>, folder: &Path) -> Result<()> {
    let describe = |package: &str| -> Result<Value> {
        let mut sbom = tools.command("cargo-sbom", &context.root);
        sbom.args(["--output-format", "cyclone_dx_json_1_6", "--cargo-package", package]);
        Ok(serde_json::from_str(&process::output(&mut sbom)?)?)
    };
    let mut sbom = describe("runner")?;
    // The tool takes the name of the checkout's folder.
    sbom["metadata"]["component"]["name"] = "runner".into();
    for plugin in builtins::list_names(context) {
        merge(&mut sbom, &describe(plugin)?).context("cargo-sbom's output has an unknown layout")?;
    }
    add_patch(&mut sbom, &fs::read_to_string(context.source(patched::PATCH))?)
        .context("the SBOM lacks the patched crate")?;
    fs::write(folder.join(SBOM_FILE), format!("{sbom:#}\n"))?;
    Ok(fs::write(folder.join(NOTICES_FILE), notices::collect(context, tools, &sbom)?)?)
}

fn add_patch(sbom: &mut Value, patch: &str) -> Option<()> {
    let component = sbom["components"].as_array_mut()?.iter_mut().find(|component| component["name"] == patched::CRATE)?;
    component["pedigree"] = json!({ "patches": [{ "type": "unofficial", "diff": { "text": { "content": patch } } }] });
    Some(())
}

fn merge(sbom: &mut Value, other: &Value) -> Option<()> {
    for (list, key) in [("/metadata/component/components", "bom-ref"), ("/components", "bom-ref"), ("/dependencies", "ref")]
    {
        let entries = sbom.pointer_mut(list)?.as_array_mut()?;
        entries.extend_from_slice(other.pointer(list)?.as_array()?);
        entries.sort_by_key(|entry| entry[key].to_string());
        entries.dedup_by_key(|entry| entry[key].to_string());
    }
    Some(())
}
