//! ansible-lint. The tests on real nodes use its ansible-core, too.

use std::{env, path::PathBuf};

use anyhow::Result;

use super::{command_in_root, python};
use crate::{context::Context, process};

/// Lints the playbook that the packages ship.
pub(crate) fn check(context: &Context) -> Result<()> {
    let folder = install(context)?;
    let own_path = env::var_os("PATH").unwrap_or_default();
    let path = env::join_paths([folder.join("bin")].into_iter().chain(env::split_paths(&own_path)))?;

    let mut lint = command_in_root(context, folder.join("bin/ansible-lint"));
    lint.env("PATH", path).env("VIRTUAL_ENV", &folder).env("ANSIBLE_HOME", folder.join("home")).env("LC_ALL", "C.UTF-8");
    process::stream(lint.args(["--offline", "--strict", "--profile=production", "runner/packaging/ansible"]))
}

/// Returns the folder of the virtual environment, which has no collection.
pub(crate) fn install(context: &Context) -> Result<PathBuf> {
    python::install(context, "ansible", "ansible-requirements.txt")
}
