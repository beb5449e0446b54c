//! Runs the usual linters on new files in Go, JavaScript, TypeScript, Python and C.
//!
//! A language's tools are installed only if it has a new file. Versions and settings are in
//! `tests/tools/lint`.

pub(crate) mod ansible;
pub(crate) mod c;
pub(crate) mod go;
pub(crate) mod javascript;
pub(crate) mod python;
mod selection;

use std::{ffi::OsStr, fs, path::Path, process::Command, time::Duration};

use anyhow::{Context as _, Result, bail};

pub(crate) use self::selection::{is_named_as_test, list_files};
use crate::{context::Context, say, scratch};

const SETTINGS_FOLDER: &str = "tests/tools/lint";
const INSTALL_TIMEOUT: Duration = Duration::from_secs(600);

/// Creates a command that runs in the workspace's root, where the selected paths start.
fn command_in_root(context: &Context, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(&context.root);
    command
}

/// Calls `install` with an empty `folder`, unless that was already filled from the same `pins`, a
/// file in [`SETTINGS_FOLDER`].
fn install_once(context: &Context, folder: &Path, pins: &str, install: impl FnOnce() -> Result<()>) -> Result<()> {
    let _held = context.lock.hold()?;
    let wanted = read(&context.source(SETTINGS_FOLDER).join(pins))?;
    // Written last, so that an interrupted installation is repeated.
    let stamp = folder.join("installed.txt");
    if fs::read_to_string(&stamp).is_ok_and(|installed| installed == wanted) {
        return Ok(());
    }

    scratch::remove(folder)?;
    fs::create_dir_all(folder).with_context(|| format!("failed to create {}", folder.display()))?;
    say::timed(&format!("installing the tools of {SETTINGS_FOLDER}/{pins}"), install)?;
    write(&stamp, wanted)
}

/// Consumes all results, so that a failed tool does not hide what the next one finds.
fn require_all(results: impl IntoIterator<Item = Result<()>>) -> Result<()> {
    let errors: Vec<_> = results.into_iter().filter_map(Result::err).map(|error| format!("{error:#}")).collect();
    if !errors.is_empty() {
        bail!("{}", errors.join("\n"));
    }
    Ok(())
}

fn read(file: &Path) -> Result<String> {
    fs::read_to_string(file).with_context(|| format!("failed to read {}", file.display()))
}

fn write(file: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    fs::write(file, content).with_context(|| format!("failed to write {}", file.display()))
}
