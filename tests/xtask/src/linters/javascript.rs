//! Biome and tsc, for JavaScript and TypeScript.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Stdio,
};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::json;

use super::{INSTALL_TIMEOUT, SETTINGS_FOLDER, command_in_root, install_once, require_all, selection, write};
use crate::{context::Context, process, scratch::Scratch};

const EXTENSIONS: [&str; 8] = ["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"];

/// Lints the new files, and checks the types of those that are not tests.
pub(crate) fn check(context: &Context) -> Result<()> {
    let files = selection::list_new_files(context, &EXTENSIONS)?;
    if files.is_empty() {
        return Ok(());
    }
    let programs = install(context)?;

    let mut biome = command_in_root(context, programs.join("biome"));
    biome.args(["lint", "--error-on-warnings", "--config-path", SETTINGS_FOLDER]).args(&files);
    require_all([process::stream(&mut biome), check_types(context, &programs.join("tsc"), &files)])
}

/// Returns the folder of the installed programs.
fn install(context: &Context) -> Result<PathBuf> {
    let folder = context.tools.join("lint-javascript");
    install_once(context, &folder, "package-lock.json", || {
        ensure!(process::on_path("npm").is_some(), "there is no npm on the PATH; hint: apt-get install nodejs npm");
        for name in ["package.json", "package-lock.json"] {
            fs::copy(context.source(SETTINGS_FOLDER).join(name), folder.join(name))?;
        }
        let mut npm = context.command("npm");
        npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]).current_dir(&folder);
        // Whatever this user's `.npmrc` says.
        npm.args(["--include=optional", "--bin-links", "--location=project", "--no-global", "--no-dry-run"]);
        context.quiet("lint-npm", &mut npm, INSTALL_TIMEOUT)
    })?;
    Ok(folder.join("node_modules/.bin"))
}

fn check_types(context: &Context, tsc: &Path, files: &[String]) -> Result<()> {
    let mut sources: Vec<_> =
        files.iter().filter(|file| !selection::is_test(file)).map(|file| context.source(file)).collect();
    if sources.is_empty() {
        return Ok(());
    }
    sources.push(context.source("plugins/sdk-js/contract.d.ts"));

    let _held = context.lock.hold()?;
    let scratch = Scratch::new(&context.tools, "lint-tsc")?;
    let project = scratch.path().join("tsconfig.json");
    let settings = context.source(SETTINGS_FOLDER).join("tsconfig.json");
    write(&project, json!({ "extends": settings, "files": sources }).to_string())?;

    let mut command = command_in_root(context, tsc);
    command.args(["--pretty", "false", "--project"]).arg(&project).stdin(Stdio::null());
    let output = command.output().context("failed to start tsc")?;
    let report = String::from_utf8_lossy(&output.stdout);
    if !output.status.success() && !report.contains("error TS") {
        bail!("tsc failed ({}): {report}{}", output.status, String::from_utf8_lossy(&output.stderr));
    }

    let errors = drop_exempt_errors(&report, &selection::read_exempt(context)?);
    ensure!(errors.is_empty(), "tsc found errors:\n{}", errors.join("\n"));
    Ok(())
}

/// Returns the lines of tsc's report that are not about exempt files. tsc checks every imported
/// file too, and has no option against that.
fn drop_exempt_errors<'a>(report: &'a str, exempt: &str) -> Vec<&'a str> {
    let mut is_exempt = false;
    let is_kept = |line: &&str| {
        // An indented line continues the error above it.
        if !line.starts_with(' ') {
            is_exempt = line.split_once('(').is_some_and(|(file, _)| exempt.lines().any(|listed| listed == file));
        }
        !is_exempt
    };
    report.lines().filter(is_kept).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_in_exempt_files_are_dropped() {
        let report = "old.js(1,2): error TS1: a\n  old detail\nnew.ts(3,4): error TS2: b\n  new detail\n\
                      old.js(5,6): error TS3: c\nerror TS4: no file\n";
        let expected = ["new.ts(3,4): error TS2: b", "  new detail", "error TS4: no file"];
        assert_eq!(drop_exempt_errors(report, "old.js\n"), expected);
    }
}
