//! gofmt and `go vet`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::json;

use super::{command_in_root, read, require_all, selection, write};
use crate::{context::Context, process, scratch::Scratch, setup};

const PLUGIN_PLATFORM: [(&str, &str); 2] = [("GOOS", "wasip1"), ("GOARCH", "wasm")];

/// Checks the new Go files.
pub(crate) fn check(context: &Context) -> Result<()> {
    let files = selection::list_new_files(context, &["go"])?;
    if files.is_empty() {
        return Ok(());
    }
    ensure!(process::on_path("go").is_some(), "there is no go on the PATH; hint: install Go 1.26 or newer");

    let mut packages: BTreeMap<PathBuf, Vec<&str>> = BTreeMap::new();
    for file in &files {
        let (folder, name) = file.rsplit_once('/').unwrap_or(("", file));
        packages.entry(context.source(folder)).or_default().push(name);
    }
    let vetted = packages
        .into_iter()
        .map(|(folder, names)| vet(context, &folder, &names).with_context(|| format!("in {}", folder.display())));
    require_all([check_format(context, &files)].into_iter().chain(vetted))
}

fn check_format(context: &Context, files: &[String]) -> Result<()> {
    let unformatted = process::output(command_in_root(context, "gofmt").arg("-l").args(files))?;
    ensure!(unformatted.is_empty(), "not formatted; hint: gofmt -w {}", unformatted.trim().replace('\n', " "));
    Ok(())
}

/// Vets the package in `folder` for this machine, and for plugins if some of its `new_files` are not
/// built here.
fn vet(context: &Context, folder: &Path, new_files: &[&str]) -> Result<()> {
    let _held = context.lock.hold()?;
    let scratch = Scratch::new(&context.tools, "lint-go")?;
    let overlay = write_overlay(context, folder, scratch.path())?;
    let go = |subcommand: &str| {
        let mut go = context.command("go");
        go.arg(subcommand).arg("-overlay").arg(&overlay).current_dir(folder);
        // As in `setup::go::build`, whose compiled packages can then be reused.
        go.args(setup::go::COMPILE_FLAGS).arg("-buildvcs=false").env("CGO_ENABLED", "0").env("GOWORK", "off");
        go
    };

    let ignored = process::output(go("list").args(["-e", "-f", r#"{{join .IgnoredGoFiles "\n"}}"#]))?;
    let not_built_here: Vec<_> = ignored.lines().filter(|name| new_files.contains(name)).collect();
    if not_built_here.len() < new_files.len() {
        process::stream(&mut go("vet"))?;
    }
    if not_built_here.is_empty() {
        return Ok(());
    }

    // The files are named, because the package's tests need not compile for plugins.
    let built = process::output(go("list").args(["-e", "-f", r#"{{join .GoFiles "\n"}}"#]).envs(PLUGIN_PLATFORM))?;
    let built: Vec<_> = built.lines().collect();
    if let Some(name) = not_built_here.iter().find(|name| !built.contains(name)) {
        bail!("{name} is built neither for this machine nor for plugins, so go vet cannot check it");
    }
    // The SDK turns addresses in linear memory into pointers.
    process::stream(go("vet").arg("-unsafeptr=false").args(built).envs(PLUGIN_PLATFORM))
}

/// Writes an overlay that completes the module of `folder` as `runner plugin new` and `build` would:
/// a template gets its `go.mod`, and a plugin finds the SDK.
fn write_overlay(context: &Context, folder: &Path, scratch: &Path) -> Result<PathBuf> {
    let folders = folder.ancestors().take_while(|folder| folder.starts_with(&context.root));
    let manifest = folders
        .flat_map(|folder| [folder.join("go.mod"), folder.join("go-mod")])
        .find(|file| file.is_file())
        .context("the package belongs to no Go module")?;
    let sdk = json!(context.source("plugins/sdk-go")).to_string();
    let completed = scratch.join("go.mod");
    write(&completed, read(&manifest)?.replace("@name@", "template").replace("./.runner/sdk-go", &sdk))?;

    let overlay = scratch.join("overlay.json");
    let replaced = manifest.with_file_name("go.mod").display().to_string();
    write(&overlay, json!({ "Replace": { replaced: completed } }).to_string())?;
    Ok(overlay)
}
