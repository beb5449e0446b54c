//! Reads and writes the user's own files, each as a whole.

use std::path::Path;

use super::SupplyError;
use runner_core::user_file::{self, TooLarge};
use runner_core::whole_file;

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
    whole_file::write_public(path, bytes).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => failed("its directory does not exist".to_owned()),
        _ => failed(error.to_string()),
    })
}
