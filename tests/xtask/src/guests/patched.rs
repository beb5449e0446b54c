//! The copy of regorus with which the Rego plugin is built.
//!
//! Cargo's `paths` puts the copy in the place of the locked crate, and leaves `Cargo.lock` as it is.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};

use super::entries;
use crate::{context::Context, process};

pub(crate) const CRATE: &str = "regorus";
pub(crate) const PATCH: &str = "plugins/rego/regorus.patch";

/// Within the workspace, whatever the target directory is: the path goes into the names of the component's symbols.
const COPY: &str = "target/patched/regorus";

/// Makes the copy unless it is up to date. Returns cargo's arguments for using it.
pub(crate) fn prepare(context: &Context) -> Result<[String; 2]> {
    let (copy, patch) = (context.source(COPY), context.source(PATCH));
    let locked = fs::read_to_string(context.source("Cargo.lock"))?;
    let version = locked.split(&format!("name = \"{CRATE}\"\n")).nth(1).and_then(|rest| rest.lines().next());
    let inputs = format!("{}\n{}", version.unwrap_or_default(), fs::read_to_string(&patch)?);

    let stamp = copy.join("inputs");
    if fs::read_to_string(&stamp).ok().as_ref() != Some(&inputs) {
        let _ = fs::remove_dir_all(&copy);
        copy_folder(&find_source(context)?, &copy)?;
        // Within a repository, git would skip paths that do not begin at its root.
        let mut apply = context.command("git");
        apply.arg("apply").arg(&patch).current_dir(&copy).env("GIT_CEILING_DIRECTORIES", copy.join(".."));
        process::output(&mut apply).with_context(|| format!("{PATCH} does not fit the locked version of {CRATE}"))?;
        fs::write(stamp, inputs)?;
    }
    Ok(["--config".to_owned(), format!("paths=['{}']", copy.display())])
}

/// Returns the folder in which cargo has unpacked the crate. Downloads the crate if necessary.
fn find_source(context: &Context) -> Result<std::path::PathBuf> {
    let arguments = ["metadata", "--locked", "--format-version=1", "--filter-platform", crate::setup::wasm_target::GUEST];
    let metadata: serde_json::Value = serde_json::from_str(&process::output(&mut context.cargo(&arguments))?)?;
    let package = metadata["packages"].as_array().into_iter().flatten().find(|package| package["name"] == CRATE);
    let manifest = package.and_then(|package| package["manifest_path"].as_str()).context("cargo does not know regorus")?;
    Ok(Path::new(manifest).with_file_name(""))
}

/// Leaves out the crate's tests and bindings, which are large, and have manifests of their own.
fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in entries(from) {
        let name = entry.file_name().unwrap_or_default();
        if !entry.is_dir() {
            fs::copy(&entry, to.join(name))?;
        } else if name != "bindings" && name != "tests" {
            copy_folder(&entry, &to.join(name))?;
        }
    }
    Ok(())
}
