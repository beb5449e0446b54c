//! Finds the component that a policy or `--plugins` names, and checks that it may be loaded.

use std::path::{Path, PathBuf};

use super::lock::{self, Entry, Lock};
use super::{Digest, Reference, Store, SupplyError, files};

/// A plugin that may be loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    /// The path of its component.
    pub path: PathBuf,
    /// The digest of its component, which it must still have when it is loaded.
    pub digest: Digest,
    /// Its entry in the lock, or `None` for a file that is not locked.
    pub entry: Option<Entry>,
}

/// Resolves the source of a plugin. `oci://…` and names of locked plugins are looked up in the store, and refused if
/// anything differs from what was accepted. A path stands for itself, and is refused if it was accepted with other
/// content. Never uses the network, and never follows a tag.
///
/// A source is a path if it exists as one, or if it cannot be a plugin's name ([`may_be_name`]).
///
/// # Errors
///
/// The plugin is not locked, or something differs from what was accepted. Each case has its own message.
pub fn resolve(source: &str, store: Option<&Store>) -> Result<Resolved, SupplyError> {
    let lock = store.map(Store::lock).transpose()?.unwrap_or_default();
    if super::Source::is_oci(source) {
        let reference: Reference = source.parse()?;
        let entry = find(&lock, &reference).ok_or_else(|| SupplyError::NotLocked(format!("from {source}")))?;
        if let Some(asked) = reference.digest.filter(|digest| Some(*digest) != entry.manifest) {
            let locked = entry.manifest.map_or_else(|| "no manifest".to_owned(), |digest| digest.to_string());
            let source_text = source.to_owned();
            return Err(SupplyError::OtherManifest { source_text, name: entry.name.clone(), asked, locked });
        }
        return locked(store, entry);
    }
    if !may_be_name(source) || Path::new(source).exists() {
        return resolve_file(Path::new(source), store);
    }
    let entry = lock.get(source).ok_or_else(|| SupplyError::NotLocked(format!("named {source}")))?;
    locked(store, entry)
}

/// Returns the accepted version with the pinned digest, if `source` can stand for that version, too. A name stands for every
/// version. A tag or a path stands only for those that came from there, so that a stale pin beside a new tag stays an error.
pub fn select_pinned(found: Resolved, source: &str, pin: &str, store: Option<&Store>) -> Result<Resolved, SupplyError> {
    let Some(current) = &found.entry else { return Ok(found) };
    let lock = store.map(Store::lock).transpose()?.unwrap_or_default();
    let is_pinned = |other: &&Entry| {
        let is_named = source == other.name || other.source == current.source;
        other.name == current.name && is_named && other.digest.to_string() == pin
    };
    match lock.list_other_versions().iter().find(is_pinned) {
        Some(other) if current.digest != other.digest => locked(store, other),
        _ => Ok(found),
    }
}

/// Resolves a component's file. Refuses it if it was accepted as a source and has changed since.
///
/// # Errors
///
/// The same as those of [`resolve`].
pub fn resolve_file(path: &Path, store: Option<&Store>) -> Result<Resolved, SupplyError> {
    if let Some(builtin) = runner_host::Builtin::find(path) {
        return Ok(Resolved { path: path.to_owned(), digest: Digest::of(builtin.component.0), entry: None });
    }
    let digest = Digest::of(&files::read(path, runner_host::MAX_SIZE, "the component")?);
    let real = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let lock = store.map(Store::lock).transpose()?.unwrap_or_default();
    // A file in the store itself belongs to its entry, too.
    let of = |entry: &&Entry| Path::new(&entry.source) == real || store.is_some_and(|s| s.component_path(entry) == real);
    let find_other = || lock.list_other_versions().iter().filter(of).find(|other| other.digest == digest);
    let Some(entry) = lock.entries().iter().find(of).or_else(find_other) else {
        return Ok(Resolved { path: path.to_owned(), digest, entry: None });
    };
    if digest != entry.digest {
        let name = entry.name.clone();
        return Err(SupplyError::SourceChanged { path: path.to_owned(), name, found: digest, locked: entry.digest });
    }
    locked(store, entry)
}

fn locked(store: Option<&Store>, entry: &Entry) -> Result<Resolved, SupplyError> {
    let store = store.ok_or_else(|| SupplyError::NotLocked(entry.name.clone()))?;
    store.verified(entry)?;
    Ok(Resolved { path: store.component_path(entry), digest: entry.digest, entry: Some(entry.clone()) })
}

/// Finds the entry of the reference's repository: by tag if the reference has one, otherwise by digest.
fn find<'a>(lock: &'a Lock, asked: &Reference) -> Option<&'a Entry> {
    let of_repository = lock.entries().iter().chain(lock.list_other_versions()).filter_map(|entry| {
        let source: Reference = entry.source.parse().ok()?;
        (source.name() == asked.name()).then_some((entry, source))
    });
    let fits = |(entry, source): &(&Entry, Reference)| match (&asked.tag, &asked.digest) {
        (Some(tag), _) => source.tag.as_ref() == Some(tag),
        (None, Some(digest)) => entry.manifest == Some(*digest),
        (None, None) => false,
    };
    let candidates: Vec<_> = of_repository.collect();
    let fitting: Vec<&Entry> = candidates.iter().filter(|candidate| fits(candidate)).map(|(entry, _)| *entry).collect();
    // A tag that has moved belongs to several versions.
    let with_digest = fitting.iter().find(|entry| asked.digest.is_some() && entry.manifest == asked.digest);
    let fitting = with_digest.or(fitting.first()).copied();
    // If the digest is not an accepted one, return what is accepted of this repository, so that the error can name it.
    fitting.or_else(|| candidates.first().map(|(entry, _)| *entry).filter(|_| asked.tag.is_none()))
}

/// Whether this can be a locked plugin's name. A text with a `/`, or one that ends in `.wasm`, is a path.
pub fn may_be_name(source: &str) -> bool {
    lock::is_name(source) && !source.ends_with(".wasm")
}
