//! Reads the trust entries of a node's file, or of a profile.

use std::path::Path;

use serde::Deserialize;

use super::entry::TrustEntry;
use crate::document::{Diagnostic, Format, Node};
use crate::policy::ApiVersion;
use crate::protected_file;

const FORMAT: Format = Format::new("trust file");

/// The paths of a profile that is built into a program are relative to this directory.
const DEFAULT_FOLDER: &str = "/etc/runner";

const HOW_TO_BEGIN: &str =
    "a trust file begins with `apiVersion = \"runner.dev/v1alpha1\"`, and each of its entries with `[[trust]]`";

/// A file with trust entries.
#[derive(Clone, Debug, PartialEq)]
pub struct TrustFile {
    /// Its entries, with absolute paths.
    pub entries: Vec<TrustEntry>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Keys {
    #[serde(rename = "apiVersion")]
    _api_version: ApiVersion,
    #[serde(default)]
    trust: Vec<TrustEntry>,
}

impl TrustFile {
    /// Reads the file at this absolute path. It must belong to root or the user, and no other user may be able to write it.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place, or why the file is not trusted.
    pub fn read(path: &Path) -> Result<Self, Diagnostic> {
        Self::of_bytes(path, &protected_file::read(&FORMAT, path)?)
    }

    /// Reads the file's text, without checking its owner.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the text, with its place.
    pub fn of_bytes(path: &Path, bytes: &[u8]) -> Result<Self, Diagnostic> {
        let document = FORMAT.toml(path, bytes)?;
        let add_hint = |diagnostic: Diagnostic| match diagnostic.path.starts_with("trust") {
            true => offer_brackets(diagnostic),
            false => diagnostic.hint(HOW_TO_BEGIN),
        };
        let mut entries = document.decode::<Keys>(path).map_err(add_hint)?.trust;
        complete_entries(&mut entries, &document, path)?;
        Ok(Self { entries })
    }
}

/// Adds a hint if the key `trust` is no list of tables.
pub(crate) fn offer_brackets(diagnostic: Diagnostic) -> Diagnostic {
    if diagnostic.path == "trust" { diagnostic.hint("begin each entry with `[[trust]]`") } else { diagnostic }
}

/// Checks the tables `[[trust]]` of a document, and resolves their paths from the directory of its file.
pub(crate) fn complete_entries(entries: &mut [TrustEntry], document: &Node, path: &Path) -> Result<(), Diagnostic> {
    let folder = path.parent().filter(|folder| folder.is_absolute()).unwrap_or(Path::new(DEFAULT_FOLDER));
    for (index, entry) in entries.iter_mut().enumerate() {
        let refuse = |key: &str, what: &str| Err(document.diagnostic(path, &["trust", &index.to_string(), key], what));
        if entry.repositories.is_empty() {
            return refuse("repositories", "name at least one repository");
        }
        let mut measured = entry.probes.fsync.iter().chain(&entry.probes.disk_space).chain(&entry.probes.certificates);
        if measured.any(|path| path.is_relative()) {
            return refuse("probes", "its paths must be absolute");
        }
        entry.locate(folder);
    }
    Ok(())
}
