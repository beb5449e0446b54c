//! Reads and writes the user's own files, each as a whole.

use std::path::Path;

use super::SupplyError;
use runner_core::user_file::{self, TooLarge};

/// Reads a regular file of at most `limit` bytes. `what` names the file in a message about its size.
///
/// # Errors
///
/// The file cannot be read, is a folder or a pipe, or is larger than `limit`.
pub fn read(path: &Path, limit: u64, what: &str) -> Result<Vec<u8>, SupplyError> {
    let failed = |reason: String| SupplyError::File { doing: "cannot read", path: path.to_owned(), reason };
    // Checked before the file is opened: opening a pipe would wait for its writer.
    if !std::fs::metadata(path).map_err(|e| failed(e.to_string()))?.is_file() {
        return Err(failed("it is not a file".to_owned()));
    }
    user_file::read(path, limit).map_err(|error| match error.downcast() {
        Ok(TooLarge { size, limit }) => SupplyError::TooLarge { what: format!("{what} {}", path.display()), size, limit },
        Err(error) => failed(error.to_string()),
    })
}

/// Writes a whole file in one step: under another name beside it, then renamed.
///
/// # Errors
///
/// The file cannot be written.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), SupplyError> {
    let failed = |reason: String| SupplyError::File { doing: "cannot write", path: path.to_owned(), reason };
    let folder = path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if !folder.is_dir() {
        return Err(failed("its directory does not exist".to_owned()));
    }
    let draft = tempfile::NamedTempFile::new_in(folder).map_err(|e| failed(e.to_string()))?;
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o644);
    std::fs::write(draft.path(), bytes)
        .and_then(|()| std::fs::set_permissions(draft.path(), mode))
        .map_err(|e| failed(e.to_string()))?;
    draft.persist(path).map_err(|e| failed(e.error.to_string()))?;
    Ok(())
}
