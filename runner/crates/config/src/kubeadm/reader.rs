//! Decodes kubeadm's documents, and says where in the file something is wrong.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::message::Message;
use serde::de::DeserializeOwned;

use super::quantities::GoDuration;
use super::since;
use super::version::{DocumentVersion, is_v1};
use crate::document::{Content, Diagnostic, Node};

/// Something in a file that the operator should know of.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{text}")]
pub struct DocumentNotice {
    /// The message, with its place in the file.
    pub text: String,
    /// What to do about it, one line for each hint.
    pub hints: Vec<Message>,
}

/// Reads one file and collects its notices. If `lenient`, a mistake that kubeadm ignores is a notice and not an error.
pub(super) struct Reader<'a> {
    pub(super) file: &'a Path,
    pub(super) notices: Vec<DocumentNotice>,
    pub(super) lenient: bool,
}

impl Reader<'_> {
    /// Decodes a document, and refuses keys that its version does not have.
    pub(super) fn decode<T: DeserializeOwned>(
        &mut self,
        document: &Node,
        kind: &str,
        version: DocumentVersion,
    ) -> Result<T, Diagnostic> {
        let mut document = document.clone();
        while let Err(mistake) = since::check(self.file, &document, kind, version) {
            if !document.remove(&mistake) {
                return Err(mistake);
            }
            self.tolerate(mistake)?;
        }
        // kind and others write it, and kubeadm ignores it with a warning.
        if let Some(metadata) = document.take("metadata") {
            let what = "`metadata` is not used, as a kubeadm document has none";
            self.notices.push(DocumentNotice::of(Diagnostic::of_file(self.file, what).at(metadata)));
        }
        if !self.lenient && !is_v1(&document) {
            return document.decode_or_unknown(self.file).map_err(|(mut diagnostic, unknown)| {
                if let Some(mut key) = unknown {
                    // Do not suggest a key that only v1 has.
                    key.known.retain(|known| known != "mergeMethod");
                    diagnostic.hints = vec![key.suggest().into()];
                }
                *diagnostic
            });
        }
        loop {
            match document.decode_or_unknown(self.file) {
                Ok(decoded) => return Ok(decoded),
                Err((diagnostic, Some(key)))
                    if (self.lenient || may_be_new(&diagnostic.path, key.is_misspelt())) && document.remove(&diagnostic) =>
                {
                    self.notices.push(DocumentNotice::of(Diagnostic { hints: Vec::new(), ..*diagnostic }));
                }
                Err((diagnostic, _)) => return Err(*diagnostic),
            }
        }
    }

    /// Notes a mistake that kubeadm accepts, or refuses it unless this reader is lenient.
    pub(super) fn tolerate(&mut self, mistake: Diagnostic) -> Result<(), Diagnostic> {
        if !self.lenient {
            return Err(mistake);
        }
        self.notices.push(DocumentNotice::of(mistake));
        Ok(())
    }

    /// Returns a diagnostic about the value under these keys.
    pub(super) fn at(&self, document: &Node, keys: &[&str], what: impl Into<String>) -> Diagnostic {
        document.diagnostic(self.file, keys, what)
    }

    /// Returns a diagnostic about an item under these keys: number `i` (from 0) of a list, or the entry `key` of a
    /// mapping.
    pub(super) fn at_item(
        &self,
        document: &Node,
        keys: &[&str],
        i: usize,
        key: &str,
        what: impl Into<String>,
    ) -> Diagnostic {
        if matches!(document.under(keys).map(|node| &node.content), Some(Content::List(_))) {
            return self.at(document, &[keys, &[&i.to_string()]].concat(), what);
        }
        let mut diagnostic = self.at(document, keys, what);
        diagnostic.location = document.key_location(&[keys, &[key]].concat()).or(diagnostic.location);
        diagnostic
    }

    /// Refuses a time of zero.
    pub(super) fn time(
        &mut self,
        document: &Node,
        keys: &[&str],
        time: Option<GoDuration>,
    ) -> Result<Option<Duration>, Diagnostic> {
        match time {
            Some(GoDuration(Duration::ZERO)) => {
                self.tolerate(self.at(document, keys, "the timeout must be greater than zero")).map(|()| None)
            }
            other => Ok(other.map(|time| time.0)),
        }
    }

    /// Refuses a relative path. As with kubeadm, an empty text means that no folder is given.
    pub(super) fn folder(
        &self,
        document: &Node,
        keys: &[&str],
        path: Option<String>,
    ) -> Result<Option<PathBuf>, Diagnostic> {
        match path.filter(|path| !path.is_empty()).map(PathBuf::from) {
            Some(path) if !path.is_absolute() => {
                let what = format!("{:?} is not an absolute path", path.display().to_string());
                Err(self.at(document, keys, what).hint("write the full path, beginning with `/`"))
            }
            other => Ok(other),
        }
    }
}

/// Whether an unknown key may be one that a later kubeadm has added to `v1`, and that the member can
/// do without: it is not about etcd, and is no misspelling of a known key.
fn may_be_new(path: &str, is_misspelt: bool) -> bool {
    !path.starts_with("etcd") && !is_misspelt
}

impl DocumentNotice {
    /// Turns a diagnostic into a notice.
    pub(super) fn of(diagnostic: Diagnostic) -> Self {
        Self { text: diagnostic.to_string(), hints: diagnostic.hints }
    }
}
