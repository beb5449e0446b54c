//! Ruff and mypy.

use std::path::PathBuf;

use anyhow::{Context as _, Result};

use super::{INSTALL_TIMEOUT, SETTINGS_FOLDER, command_in_root, install_once, require_all, selection};
use crate::{context::Context, process, setup};

/// Lints the new Python files, and checks the types of those that are not tests.
pub(crate) fn check(context: &Context) -> Result<()> {
    let files = selection::list_new_files(context, &["py", "pyi"])?;
    if files.is_empty() {
        return Ok(());
    }
    let folder = install(context, "lint-python", "requirements.txt")?;

    let mut ruff = command_in_root(context, folder.join("bin/ruff"));
    ruff.args(["check", "--isolated", "--no-cache", "--target-version", "py310"]).args(&files);
    // One call per file: mypy refuses two modules of one name, and every plugin has the same names.
    let typed = files.iter().filter(|file| !selection::is_test(file)).map(|file| {
        let mut mypy = command_in_root(context, folder.join("bin/mypy"));
        mypy.arg("--config-file").arg(format!("{SETTINGS_FOLDER}/mypy.ini"));
        process::stream(mypy.arg("--cache-dir").arg(folder.join("cache")).arg(file))
    });
    require_all([process::stream(&mut ruff)].into_iter().chain(typed))
}

/// Returns the folder of the virtual environment of this name, with the packages of the file `pins`.
pub(super) fn install(context: &Context, name: &str, pins: &str) -> Result<PathBuf> {
    let folder = context.tools.join(name);
    install_once(context, &folder, pins, || {
        let python = process::on_path("python3")
            .context("there is no python3 on the PATH; hint: apt-get install python3 python3-venv")?;
        let mut pip = setup::python::environment(context, &python, &folder)?;
        pip.args(["install", "--no-user", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:", "-r"]);
        context.quiet("lint-pip", pip.arg(context.source(SETTINGS_FOLDER).join(pins)), INSTALL_TIMEOUT)
    })?;
    Ok(folder)
}
