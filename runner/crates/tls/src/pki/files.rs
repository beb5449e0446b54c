//! Writes files completely or not at all.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, fchown};
use std::path::Path;

use super::PkiError;
use runner_core::whole_file;

/// The mode of keys.
pub(super) const PRIVATE: u32 = 0o600;
/// The mode of certificates, as kubeadm writes them.
pub(super) const PUBLIC: u32 = 0o644;
/// The mode of new folders, as kubeadm creates them.
const FOLDER: u32 = 0o755;

/// Writes a new file with this mode, durably. Fails if the file exists, and leaves it as it is.
pub(super) fn write(path: &Path, content: &[u8], mode: u32) -> Result<(), PkiError> {
    write_new(path, content, mode).map_err(|source| PkiError::Write { path: path.into(), source })
}

/// Replaces a file, or the target of a link, in one durable step. Its owner and mode stay.
pub(super) fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let path = path.canonicalize()?;
    let old = fs::metadata(&path)?;
    whole_file::write(&path, content, |draft| {
        fchown(draft, Some(old.uid()), Some(old.gid()))?;
        draft.set_permissions(old.permissions())
    })
}

fn write_new(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("."));
    DirBuilder::new().recursive(true).mode(FOLDER).create(folder)?;
    // The file is created with mode 0600, so that others can never read a key, not even for a moment.
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(content)?;
    fs::set_permissions(file.path(), Permissions::from_mode(mode))?;
    file.as_file().sync_all()?;
    file.persist_noclobber(path).map_err(|e| e.error)?;
    File::open(folder)?.sync_all()
}
