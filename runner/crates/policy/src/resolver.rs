//! Finds the components that a source names, for policies, profiles, `--plugins`, `plugin inspect` and `plugin test`.
//!
//! A source is a file, a directory, `builtin:NAME`, or an accepted plugin by its name or as `oci://…`. Nothing is fetched.

use std::path::{Path, PathBuf};

use runner_config::policy::Plugin;
use runner_core::Failure;
use runner_supply::{self as supply, Resolved, Store};

use super::builtins;
use super::store::StoreFolder;
use crate::defaults::Defaults;
use crate::paths::locate_component;

/// Returns the components that a run may load. Paths are relative to `folder`. A file that was accepted and has changed since is
/// refused.
pub fn resolve(source: &Path, folder: &Path, store: Option<&Store>) -> Result<Vec<Resolved>, Failure> {
    if names_accepted(source, folder) {
        return resolve_accepted(source, store).map(|resolved| vec![resolved]);
    }
    let files = runner_host::find(&[locate_component(folder, source)]).map_err(Failure::bad_input)?;
    files.iter().map(|file| Ok(supply::resolve_file(file, store)?)).collect()
}

/// Does the same for an entry of a policy or a profile, whose `digest` selects one of the accepted versions.
pub(crate) fn resolve_entry(entry: &Plugin, folder: &Path, store: Option<&Store>) -> Result<Vec<Resolved>, Failure> {
    let source = &entry.source.0;
    let found = resolve(Path::new(source), folder, store)?;
    let Some(pin) = &entry.digest else { return Ok(found) };
    found.into_iter().map(|resolved| Ok(supply::select_pinned(resolved, source, &pin.0, store)?)).collect()
}

/// Returns the file of a plugin that is only looked at. A path stands for itself, so that a changed file can be examined.
pub fn locate(source: &Path, store: &StoreFolder, defaults: &Defaults) -> Result<Located, Failure> {
    if !names_accepted(source, Path::new("")) {
        return Ok(Located { path: source.to_owned(), name: None });
    }
    let resolved = resolve_accepted(source, store.open(defaults)?.as_ref());
    let Resolved { path, entry, .. } = resolved.map_err(|failure| Failure::bad_input(failure.problem))?;
    Ok(Located { path, name: entry.map(|entry| entry.name) })
}

/// A component's file.
pub struct Located {
    pub path: PathBuf,
    /// The name under which the plugin was accepted, if the source has named it that way.
    pub name: Option<String>,
}

/// Whether this is `oci://…`, or a name that is not a file.
fn names_accepted(source: &Path, folder: &Path) -> bool {
    let text = source.to_string_lossy();
    supply::Source::is_oci(&text) || (supply::may_be_name(&text) && !folder.join(source).exists())
}

fn resolve_accepted(source: &Path, store: Option<&Store>) -> Result<Resolved, Failure> {
    let source = source.to_string_lossy();
    supply::resolve(&source, store).map_err(|error| {
        let failure = Failure::from(error);
        builtins::suggest(failure.problem, &source).into_failure(failure.outcome)
    })
}
