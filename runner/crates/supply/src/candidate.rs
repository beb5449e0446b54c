//! A plugin that was fetched and verified, but is not accepted yet.

use std::path::{Path, PathBuf};

use super::lock::{Entry, Signer, is_name};
use super::signature::{Signature, SignedContent};
use super::{Access, Digest, ProgressFn, PublicKey, Source, Store, SupplyError, detached, files, oci};
use runner_core::Problem;
use runner_core::human::bytes;
use runner_host::{ComponentNames, ComponentReport};

/// How a plugin is fetched, and what it must be to become a candidate.
#[derive(Debug, Default)]
pub struct FetchSpec {
    /// Its name; `None` for the name of its file or repository.
    pub name: Option<String>,
    /// The digest that its component must have, if any.
    pub digest: Option<Digest>,
    /// The key that must have signed it; `None` if no signature is required.
    pub key: Option<PublicKey>,
    /// The repository that the signature names, if it is not the source's own: the origin of a mirror.
    pub signed_as: Option<String>,
    /// How registries are reached.
    pub access: Access,
    /// Where compiled code is kept.
    pub cache: Option<PathBuf>,
}

/// A plugin before the operator accepts it.
#[derive(Debug)]
pub struct Candidate {
    /// The entry that the lock will get.
    pub entry: Entry,
    /// What the plugin is, and what it asks for.
    pub description: ComponentReport,
    pub(super) component: Vec<u8>,
    pub(super) signature: Option<Signature>,
}

/// The verified bytes of a plugin.
#[derive(Debug)]
pub struct Bytes {
    /// The component.
    pub component: Vec<u8>,
    /// The digest of its manifest, if it came from a registry.
    pub manifest: Option<Digest>,
}

/// A plugin's bytes and all that came with them.
#[derive(Debug)]
pub(super) struct Fetched {
    pub(super) source: Source,
    pub(super) component: Vec<u8>,
    pub(super) manifest: Option<Vec<u8>>,
    pub(super) signature: Option<Signature>,
}

impl Candidate {
    /// Fetches and verifies a plugin, then examines it: compiles it into the cache, links it and starts it once.
    /// Accepts nothing.
    ///
    /// # Errors
    ///
    /// The plugin cannot be fetched, differs from what was asked for, or cannot be used by this runner.
    pub async fn fetch(source: &Source, spec: &FetchSpec, progress: ProgressFn<'_>) -> Result<Self, SupplyError> {
        let name = spec.name.clone().unwrap_or_else(|| default_name(source));
        if !is_name(&name) {
            return Err(SupplyError::BadName(name));
        }
        progress(&format!("fetching {source}"));
        let fetched = Fetched::get(source, spec, progress).await?;
        progress(&format!("compiling {name} ({}); the compiled code is cached", bytes(fetched.component.len() as u64)));
        let cache = spec.cache.clone();
        let looked = tokio::task::spawn_blocking(move || Self::look(name, fetched, cache.as_deref()));
        looked.await.unwrap_or_else(|e| Err(internal(&e.to_string())))
    }

    /// Like [`fetch`](Self::fetch), for a plugin that replaces `accepted`. Unless `spec` names an
    /// origin, the signature may also be for the repository that the accepted one was made for.
    ///
    /// # Errors
    ///
    /// The same as those of [`fetch`](Self::fetch).
    pub async fn fetch_update(
        source: &Source,
        mut spec: FetchSpec,
        store: &Store,
        accepted: &Entry,
        progress: ProgressFn<'_>,
    ) -> Result<Self, SupplyError> {
        // An update also repairs a store that has lost the signature.
        let stored = store.signature(accepted).ok().flatten().map(|signature| signature.over);
        if let (None, Source::Oci(reference), Some(SignedContent::Manifest { repository, .. })) =
            (&spec.signed_as, source, stored)
            && repository != reference.name()
        {
            spec.signed_as = Some(repository);
            match Self::fetch(source, &spec, progress).await {
                Err(SupplyError::BadSignature { .. }) => spec.signed_as = None,
                result => return result,
            }
        }
        Self::fetch(source, &spec, progress).await
    }

    /// Fetches and verifies a plugin's bytes. Does not examine the component any further.
    ///
    /// # Errors
    ///
    /// The plugin cannot be fetched, or differs from what was asked for.
    pub async fn bytes_of(source: &Source, spec: &FetchSpec, progress: ProgressFn<'_>) -> Result<Bytes, SupplyError> {
        progress(&format!("fetching {source}"));
        let fetched = Fetched::get(source, spec, progress).await?;
        Ok(Bytes { manifest: fetched.manifest.as_deref().map(Digest::of), component: fetched.component })
    }

    /// Examines a plugin whose entry was made elsewhere and has been checked against its component. Blocks.
    pub(super) fn of_entry(
        entry: Entry,
        component: Vec<u8>,
        signature: Option<Signature>,
        cache: Option<&Path>,
    ) -> Result<Self, SupplyError> {
        let description = inspect(&entry.name, &entry.source, &component, cache)?;
        Ok(Self { entry, description, component, signature })
    }

    fn look(name: String, fetched: Fetched, cache: Option<&Path>) -> Result<Self, SupplyError> {
        let Fetched { source, component, manifest, signature } = fetched;
        let names = ComponentNames::of(&name, &component)?;
        let signer = signature.as_ref().map(|signature| {
            let key = signature.key().map_err(|e| internal(&e))?.fingerprint();
            Ok::<_, SupplyError>(Signer { key, signature: Digest::of(&signature.to_bytes()) })
        });
        let entry = Entry {
            source: source.to_string(),
            manifest: manifest.as_deref().map(Digest::of),
            digest: Digest::of(&component),
            size: component.len() as u64,
            contract: names.contract.unwrap_or_else(|| "none".to_owned()),
            imports: names.imports,
            signer: signer.transpose()?,
            name,
        };
        Self::of_entry(entry, component, signature, cache)
    }
}

impl Fetched {
    /// Fetches the bytes, and verifies their digest and signature.
    pub(super) async fn get(source: &Source, spec: &FetchSpec, progress: ProgressFn<'_>) -> Result<Self, SupplyError> {
        let fetched = match source {
            Source::File(path) => Self::file(path, spec)?,
            Source::Oci(reference) => {
                let oci::Pulled { component, manifest } = oci::pull(reference, &spec.access, progress).await?;
                let signed_as = spec.signed_as.as_deref();
                let signature = match &spec.key {
                    Some(key) => Some(oci::find_signature(reference, &spec.access, &manifest, key, signed_as).await?),
                    None => None,
                };
                Self { source: source.clone(), component, manifest: Some(manifest), signature }
            }
        };
        let found = Digest::of(&fetched.component);
        if let Some(expected) = spec.digest.filter(|digest| *digest != found) {
            return Err(SupplyError::WrongDigest { what: source.to_string(), found, expected });
        }
        // Verify the signature once as later loads will do it, from its beginning.
        if let (Some(signature), Some(key)) = (&fetched.signature, &spec.key) {
            signature.verify(&fetched.component).map_err(|why| bad_signature(source, key, why))?;
        }
        Ok(fetched)
    }

    fn file(path: &Path, spec: &FetchSpec) -> Result<Self, SupplyError> {
        let failed =
            |e: std::io::Error| SupplyError::File { doing: "cannot read", path: path.to_owned(), reason: e.to_string() };
        let path = path.canonicalize().map_err(failed)?;
        let component = files::read(&path, runner_host::MAX_SIZE, "the component")?;
        let signature = spec.key.as_ref().map(|key| detached::find_signature(&path, &component, key)).transpose()?;
        Ok(Self { source: Source::File(path), component, manifest: None, signature })
    }
}

/// Describes a component. Fails if this runner cannot use it.
fn inspect(name: &str, source: &str, component: &[u8], cache: Option<&Path>) -> Result<ComponentReport, SupplyError> {
    let scratch = tempfile::tempdir().map_err(|e| internal(&e.to_string()))?;
    let file = scratch.path().join(format!("{name}.wasm"));
    std::fs::write(&file, component).map_err(|e| internal(&e.to_string()))?;
    let mut description = runner_host::inspect(&file, cache)?;
    description.path = source.into();
    match description.refusals.first() {
        Some(refused) => {
            let message = format!("plugin `{name}` {}", refused.reason);
            Err(SupplyError::Unusable(Problem { message: message.into(), hints: refused.hints.clone() }))
        }
        None => Ok(description),
    }
}

fn default_name(source: &Source) -> String {
    match source {
        Source::File(path) => path.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default(),
        Source::Oci(reference) => reference.last_part().to_owned(),
    }
}

fn bad_signature(source: &Source, key: &PublicKey, why: String) -> SupplyError {
    SupplyError::BadSignature { what: source.to_string(), key: key.fingerprint().short(), why }
}

fn internal(reason: &str) -> SupplyError {
    SupplyError::Unusable(Problem::new(format!("the plugin cannot be inspected: {reason}")))
}

impl Store {
    /// The key that an entry's signature is verified with, if it is signed. An update must be signed by the same key.
    ///
    /// # Errors
    ///
    /// The kept signature is missing or damaged.
    pub fn key_of(&self, entry: &Entry) -> Result<Option<PublicKey>, SupplyError> {
        let Some(signature) = self.signature(entry)? else { return Ok(None) };
        let kept = |reason| SupplyError::KeptSignature { name: entry.name.clone(), reason };
        let key = signature.key().map_err(kept)?;
        let expected = entry.signer.as_ref().map(|signer| signer.key);
        match Some(key.fingerprint()) == expected {
            true => Ok(Some(key)),
            false => Err(kept("it was made with another key than the accepted one".to_owned())),
        }
    }
}
