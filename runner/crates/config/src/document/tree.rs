//! A tree of values in which every value has its place.
//!
//! Deserialising straight into the model would lose the places of valid values, and many mistakes are conflicts between
//! two values that are valid by themselves.

use std::collections::HashSet;
use std::path::Path;

use runner_core::message::Message;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use serde_path_to_error::Segment;

use super::decode::Decoder;
use super::diagnostic::{Diagnostic, Location};
use super::explain::{UnknownKey, explain};

/// A value and its place.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Where it begins.
    pub location: Location,
    pub(crate) content: Content,
}

/// A value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Content {
    Scalar(Value),
    List(Vec<Node>),
    Mapping(Vec<(Key, Node)>),
}

/// A mapping's key and its location.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Key {
    pub(crate) location: Location,
    pub(crate) text: String,
}

/// A key that is given twice in a mapping.
#[derive(Debug)]
pub(crate) struct Repeated {
    /// The document's own key under which the mapping lies, or the repeated key if it is the document's own.
    pub(crate) section: String,
    /// The message about it, with the place of the later key.
    pub(crate) diagnostic: Diagnostic,
}

impl Node {
    /// Returns a document's `apiVersion` and its `kind`, each with its place.
    pub(crate) fn read_kind(&self, file: &Path) -> Result<[(&str, Location); 2], Diagnostic> {
        let refuse = |what: String| Diagnostic::of_file(file, what).at(self.location);
        if !matches!(self.content, Content::Mapping(_)) {
            return Err(refuse("this document is not a mapping".to_owned()));
        }
        let read = |key: &str| {
            let found = self.get(key).and_then(|node| Some((node.text()?, node.location)));
            found.ok_or_else(|| refuse(format!("this document has no `{key}`")))
        };
        let kind = read("kind")?;
        Ok([read("apiVersion")?, kind])
    }

    /// Returns the value under this key.
    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        match &self.content {
            Content::Mapping(entries) => entries.iter().find(|(k, _)| k.text == key).map(|(_, value)| value),
            _ => None,
        }
    }

    /// Returns the text, if this is one.
    pub(crate) fn text(&self) -> Option<&str> {
        match &self.content {
            Content::Scalar(Value::String(text)) => Some(text),
            _ => None,
        }
    }

    /// Returns the value without locations.
    pub(crate) fn value(&self) -> Value {
        match &self.content {
            Content::Scalar(value) => value.clone(),
            Content::List(items) => items.iter().map(Self::value).collect(),
            Content::Mapping(entries) => {
                Value::Object(entries.iter().map(|(k, v)| (k.text.clone(), v.value())).collect::<Map<_, _>>())
            }
        }
    }

    /// Decodes the node. `file` is what messages call the file.
    ///
    /// # Errors
    ///
    /// Returns the first mistake, with its place.
    pub fn decode<T: DeserializeOwned>(&self, file: &Path) -> Result<T, Diagnostic> {
        self.decode_or_unknown(file).map_err(|(diagnostic, _)| *diagnostic)
    }

    /// Like [`decode`](Self::decode). The error also has the unknown key, if that is the mistake.
    pub(crate) fn decode_or_unknown<T: DeserializeOwned>(
        &self,
        file: &Path,
    ) -> Result<T, (Box<Diagnostic>, Option<UnknownKey>)> {
        serde_path_to_error::deserialize(Decoder(self)).map_err(|error| {
            let said = error.inner().to_string();
            let ((what, hint), unknown) = (explain(&said), UnknownKey::find(&said));
            let mut diagnostic = Diagnostic::of_file(file, what).at(self.find(error.path(), unknown.is_some()));
            let path = error.path().to_string();
            diagnostic.path = if path == "." { String::new() } else { path };
            diagnostic.hints.extend(hint.map(Message::from));
            (Box::new(diagnostic), unknown)
        })
    }

    /// Returns the value under these keys, or `None` if it does not exist. A number is the position of a list's item,
    /// from 0.
    pub(crate) fn under(&self, keys: &[&str]) -> Option<&Self> {
        keys.iter().try_fold(self, |node, key| match &node.content {
            Content::List(items) => items.get(key.parse::<usize>().ok()?),
            _ => node.get(key),
        })
    }

    /// Returns a diagnostic about the value under these keys, which are as for a value that exists. If it does not, the
    /// place is that of the nearest value above it. `file` is what messages call the file.
    pub fn diagnostic(&self, file: &Path, keys: &[&str], what: impl Into<String>) -> Diagnostic {
        let mut diagnostic = Diagnostic::of_file(file, what);
        diagnostic.location = (0..=keys.len()).rev().find_map(|n| self.under(&keys[..n])).map(|node| node.location);
        diagnostic.path = keys.iter().fold(String::new(), |path, key| match key.parse::<usize>() {
            Ok(_) => format!("{path}[{key}]"),
            Err(_) if path.is_empty() => (*key).to_owned(),
            Err(_) => format!("{path}.{key}"),
        });
        diagnostic
    }

    /// Returns the location of the key that this path ends in, or `None` if the key does not exist or has no value.
    pub(crate) fn key_location(&self, path: &[&str]) -> Option<Location> {
        let (last, before) = path.split_last()?;
        let Content::Mapping(entries) = &before.iter().try_fold(self, |node, key| node.get(key))?.content else {
            return None;
        };
        let (key, value) = entries.iter().find(|(k, _)| k.text == *last)?;
        (value.content != Content::Scalar(Value::Null)).then_some(key.location)
    }

    /// Removes a key of this mapping. Returns its location, or `None` if there is no such key.
    pub(crate) fn take(&mut self, key: &str) -> Option<Location> {
        let Content::Mapping(entries) = &mut self.content else { return None };
        let at = entries.iter().position(|(k, _)| k.text == key)?;
        Some(entries.remove(at).0.location)
    }

    /// Removes the key that this diagnostic is about. Returns `false` if there is none.
    pub(crate) fn remove(&mut self, diagnostic: &Diagnostic) -> bool {
        match &mut self.content {
            Content::Scalar(_) => false,
            Content::List(items) => items.iter_mut().any(|item| item.remove(diagnostic)),
            Content::Mapping(entries) => {
                let before = entries.len();
                entries.retain(|(key, _)| Some(key.location) != diagnostic.location);
                entries.len() < before || entries.iter_mut().any(|(_, value)| value.remove(diagnostic))
            }
        }
    }

    /// Removes each entry of a mapping whose key is given again later in the mapping. Most programs use the last value.
    pub(crate) fn remove_repeated(&mut self, file: &Path) -> Vec<Repeated> {
        let mut found = Vec::new();
        self.find_repeated(file, None, &mut found);
        found
    }

    fn find_repeated(&mut self, file: &Path, section: Option<&str>, found: &mut Vec<Repeated>) {
        match &mut self.content {
            Content::Scalar(_) => {}
            Content::List(items) => items.iter_mut().for_each(|item| item.find_repeated(file, section, found)),
            Content::Mapping(entries) => {
                let mut seen = HashSet::new();
                for (key, value) in entries.iter_mut() {
                    let section = section.unwrap_or(&key.text);
                    if !seen.insert(key.text.clone()) {
                        let what = format!("the key `{}` is given twice", key.text);
                        let diagnostic = Diagnostic::of_file(file, what).at(key.location);
                        found.push(Repeated { section: section.to_owned(), diagnostic });
                    }
                    value.find_repeated(file, Some(section), found);
                }
                let mut later = HashSet::new();
                let mut last = |key: &Key| later.insert(key.text.clone());
                let keep: Vec<bool> = entries.iter().rev().map(|(key, _)| last(key)).collect();
                let mut keep = keep.into_iter().rev();
                entries.retain(|_| keep.next().unwrap_or(true));
            }
        }
    }

    /// Returns the location of the value at this path, or of the last one on the way that exists. With `at_key`, it is
    /// the location of the value's key.
    fn find(&self, path: &serde_path_to_error::Path, at_key: bool) -> Location {
        let mut here = self;
        let mut location = self.location;
        for segment in path {
            let next = match (segment, &here.content) {
                (Segment::Seq { index }, Content::List(items)) => items.get(*index).map(|item| (item.location, item)),
                (Segment::Map { key } | Segment::Enum { variant: key }, Content::Mapping(entries)) => entries
                    .iter()
                    .find(|(k, _)| k.text == *key)
                    .map(|(k, v)| (if at_key { k.location } else { v.location }, v)),
                _ => None,
            };
            let Some((at, node)) = next else { break };
            (location, here) = (at, node);
        }
        location
    }
}
