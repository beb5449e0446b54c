//! The etcd program of a node: its path, and its version, which is asked for only once.

use std::env;
use std::path::{Path, PathBuf};

use tokio::sync::OnceCell;

use super::known_version::KnownVersion;
use super::version::{self, EtcdVersion};
use super::{blocking, data_dir, flags};
use runner_core::Problem;

/// An etcd program.
pub(super) struct EtcdProgram {
    path: PathBuf,
    version: OnceCell<EtcdVersion>,
    known: Option<KnownVersion>,
}

impl EtcdProgram {
    /// Finds the program by its path, or by a bare name that is looked up in `PATH`, as a shell does. A name that is
    /// not found there is kept, and is reported when the version is asked for. Does not run the program yet.
    pub(super) fn new(etcd: &Path) -> Self {
        let path = if etcd.components().count() == 1 && !etcd.is_absolute() {
            let folders = env::var_os("PATH").unwrap_or_default();
            let found = env::split_paths(&folders).map(|folder| folder.join(etcd)).find(|path| path.is_file());
            found.unwrap_or_else(|| etcd.to_owned())
        } else if etcd.starts_with("/proc") {
            // The link to a container's root reads as `/`: resolved, it would lead to the node's own files.
            etcd.to_owned()
        } else {
            data_dir::normal(etcd)
        };
        Self { path, version: OnceCell::new(), known: None }
    }

    /// Remembers the program's version in this file.
    pub(super) fn remember(&mut self, file: PathBuf) {
        self.known = Some(KnownVersion::at(file));
    }

    /// Returns the program's path.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the program's version. The first call takes about 30 ms, if the version is not remembered.
    pub(super) async fn version(&self) -> Result<EtcdVersion, Problem> {
        let (path, known) = (self.path.clone(), self.known.clone());
        let probe = async || blocking(move || probe(&path, known.as_ref())).await;
        self.version.get_or_try_init(probe).await.cloned()
    }

    /// Checks the operator's arguments with the program itself, if there are any.
    pub(super) async fn accepts(&self, extra: &[String]) -> Result<(), Problem> {
        if extra.is_empty() {
            return Ok(());
        }
        let (path, arguments) = (self.path.clone(), flags::spelled(extra, self.version().await?.minor));
        blocking(move || version::accepts(&path, &arguments)).await
    }

    /// Returns the version like [`Self::version`], but blocks. `None` if the program does not report it.
    pub(super) fn version_now(&self) -> Option<String> {
        if let Some(version) = self.version.get() {
            return Some(version.to_string());
        }
        let version = probe(&self.path, self.known.as_ref()).ok()?;
        let text = version.to_string();
        let _ = self.version.set(version);
        Some(text)
    }
}

/// Asks the program for its version, unless that is known.
fn probe(path: &Path, known: Option<&KnownVersion>) -> Result<EtcdVersion, Problem> {
    if let Some(version) = known.and_then(|known| known.read(path)) {
        return Ok(version);
    }
    let before = path.metadata();
    let version = version::probe(path)?;
    if let (Some(known), Ok(before)) = (known, before) {
        known.write(path, &before, &version);
    }
    Ok(version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_in_a_container_keeps_its_path() {
        let path = Path::new("/proc/self/root/bin/sh");
        assert_eq!(EtcdProgram::new(path).path(), path);
    }
}
