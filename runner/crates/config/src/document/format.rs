//! Reads files within limits. The messages for unreadable files are the same for every kind of file.

use std::fs::{File, Metadata};
use std::io::Read;
use std::path::Path;

use super::diagnostic::{Diagnostic, Location};
use super::tree::{Node, Repeated};
use super::yaml::Dialect;
use super::{toml, yaml};

/// The size in bytes of the largest file that is accepted, unless its format says otherwise. A policy with a hundred
/// plugins has some 50 KiB, kubeadm's documents a few.
pub const MAX_SIZE: u64 = 1 << 20;

/// A kind of file that people write.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// What messages call such a file: `policy`.
    pub noun: &'static str,
    /// The size in bytes of the largest file that is accepted. The number of values that YAML may have grows with it.
    pub max_size: u64,
}

impl Format {
    /// Creates the format of a file of at most [`MAX_SIZE`].
    pub const fn new(noun: &'static str) -> Self {
        Self { noun, max_size: MAX_SIZE }
    }

    /// Reads a file's content, at most one byte more than the largest size, which shows that the file is too large.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or is not a file: a pipe could keep its reader waiting.
    pub fn read(&self, path: &Path) -> Result<Vec<u8>, Diagnostic> {
        self.read_with_metadata(path).map(|(bytes, _)| bytes)
    }

    /// Also returns the metadata of the opened file, which a rename cannot exchange.
    pub(crate) fn read_with_metadata(&self, path: &Path) -> Result<(Vec<u8>, Metadata), Diagnostic> {
        let unreadable = |error: std::io::Error| Diagnostic::of_file(path, format!("cannot be read: {error}"));
        // This is checked before the file is opened, because opening a pipe would wait for its writer.
        if !std::fs::metadata(path).map_err(unreadable)?.is_file() {
            return Err(Diagnostic::of_file(path, "is not a file"));
        }
        let mut bytes = Vec::new();
        let file = File::open(path).map_err(unreadable)?;
        let metadata = file.metadata().map_err(unreadable)?;
        file.take(self.max_size + 1).read_to_end(&mut bytes).map_err(unreadable)?;
        Ok((bytes, metadata))
    }

    /// Returns the documents of a file that is written for Kubernetes, where `yes` and `off` are
    /// booleans, without the empty ones.
    ///
    /// # Errors
    ///
    /// The same as [`yaml`](Self::yaml).
    pub fn kubernetes_yaml(&self, path: &Path, bytes: &[u8]) -> Result<Vec<serde_json::Value>, Diagnostic> {
        let convert = |mut document: Node| match document.remove_repeated(path).into_iter().next() {
            Some(repeated) => Err(repeated.diagnostic),
            None => Ok(document.value()),
        };
        yaml::documents(self, path, self.text(path, bytes)?, Dialect::Kubernetes)?.into_iter().map(convert).collect()
    }

    /// Returns the YAML documents in a file's content, without the empty ones. `path` is what messages call the file.
    ///
    /// # Errors
    ///
    /// Returns the first mistake, with its place, if the content is not valid YAML or exceeds the limits.
    pub fn yaml(&self, path: &Path, bytes: &[u8]) -> Result<Vec<Node>, Diagnostic> {
        let read = |(document, repeated): (Node, Vec<Repeated>)| match repeated.into_iter().next() {
            Some(repeated) => Err(repeated.diagnostic),
            None => Ok(document),
        };
        self.yaml_with_repeated_keys(path, bytes)?.into_iter().map(read).collect()
    }

    /// As [`yaml`](Self::yaml), but a key may be given twice: the last value counts. Also returns those keys.
    pub(crate) fn yaml_with_repeated_keys(
        &self,
        path: &Path,
        bytes: &[u8],
    ) -> Result<Vec<(Node, Vec<Repeated>)>, Diagnostic> {
        let mut documents = yaml::documents(self, path, self.text(path, bytes)?, Dialect::Runner)?;
        let repeated: Vec<_> = documents.iter_mut().map(|document| document.remove_repeated(path)).collect();
        Ok(documents.into_iter().zip(repeated).collect())
    }

    /// Returns the TOML document in a file's content. `path` is what messages call the file.
    ///
    /// # Errors
    ///
    /// Returns the first mistake, with its place, if the content is not valid TOML or is too large.
    pub fn toml(&self, path: &Path, bytes: &[u8]) -> Result<Node, Diagnostic> {
        toml::document(path, self.text(path, bytes)?)
    }

    /// Returns a file's content as text, if it is valid UTF-8 and not too large.
    fn text<'a>(&self, path: &Path, bytes: &'a [u8]) -> Result<&'a str, Diagnostic> {
        let diagnostic = |what: &str| Diagnostic::of_file(path, what);
        if bytes.len() as u64 > self.max_size {
            let what = format!("is larger than {} MiB, the limit for a {}", self.max_size >> 20, self.noun);
            return Err(diagnostic(&what).hint("check that this is the right file"));
        }
        let text = std::str::from_utf8(bytes).map_err(|error| {
            let location = location_of(&bytes[..error.valid_up_to()]);
            diagnostic("is not valid UTF-8").at(location).hint("save it as UTF-8")
        })?;
        Ok(text.strip_prefix('\u{feff}').unwrap_or(text))
    }
}

/// Returns the location right after this text.
fn location_of(before: &[u8]) -> Location {
    let text = String::from_utf8_lossy(before);
    let line = text.lines().last().filter(|_| !text.ends_with('\n')).unwrap_or_default();
    Location { line: text.matches('\n').count() as u64 + 1, column: line.chars().count() as u64 + 1 }
}
