//! Lists the crates in runner and in its built-in plugins: an SBOM, and their licence texts.

use std::{collections::BTreeMap, fs, path::Path};

use anyhow::{Context as _, Result};
use serde_json::Value;

use super::tools::Tools;
use crate::{builtins, context::Context, process};

pub(super) const SBOM_FILE: &str = "runner.cdx.json";
pub(super) const NOTICES_FILE: &str = "NOTICES";

/// How the names of a crate's licence files begin.
const LICENCE_PREFIXES: [&str; 4] = ["LICENSE", "LICENCE", "COPYING", "NOTICE"];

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
    fs::write(folder.join(SBOM_FILE), format!("{sbom:#}\n"))?;
    Ok(fs::write(folder.join(NOTICES_FILE), collect_notices(context, &sbom)?)?)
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

/// Returns each licence text once, below the crates that have it.
fn collect_notices(context: &Context, sbom: &Value) -> Result<String> {
    let metadata: Value = serde_json::from_str(&process::output(&mut context.cargo(&["metadata", "--format-version=1"]))?)?;
    let label = |entry: &Value| format!("{} {}", entry["name"], entry["version"]).replace('"', "");
    let included: Vec<String> = sbom["components"].as_array().into_iter().flatten().map(label).collect();

    let mut crates_by_text: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for package in metadata["packages"].as_array().into_iter().flatten().filter(|package| included.contains(&label(package)))
    {
        let folder =
            package["manifest_path"].as_str().and_then(|path| Path::new(path).parent()).context("a crate has no folder")?;
        for file in fs::read_dir(folder)?.flatten().filter(|file| file.path().is_file()) {
            let name = file.file_name().to_string_lossy().to_uppercase();
            if LICENCE_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
                let text = String::from_utf8_lossy(&fs::read(file.path())?).trim().to_owned();
                crates_by_text.entry(text).or_default().push(label(package));
            }
        }
    }
    Ok(crates_by_text.iter().map(|(text, crates)| format!("== {}\n\n{text}\n\n", crates.join(", "))).collect())
}
