//! Carries a signed policy in a bundle to a node that cannot reach the registry.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::bundle::{MAX_ARCHIVE, SIGNED_POLICY, unpack};
use super::signed_policy::read_component;
use super::store::component_file;
use super::{Bundle, Digest, SignedPolicy, Store, SupplyError, UnverifiedPolicy, files};

/// A bundle with a signed policy, of which nothing is verified yet.
#[derive(Debug)]
pub struct PolicyBundle {
    /// The policy with its signature.
    pub policy: UnverifiedPolicy,
    /// The digest of the archive.
    pub digest: Digest,
    path: PathBuf,
    parts: BTreeMap<String, Vec<u8>>,
}

impl PolicyBundle {
    /// Collects a policy, and its components from the store.
    ///
    /// # Errors
    ///
    /// The store lacks a component.
    pub fn collect(policy: &SignedPolicy, store: &Store) -> Result<Bundle, SupplyError> {
        let mut parts = vec![(SIGNED_POLICY.to_owned(), policy.encode())];
        for digest in policy.document.list_digests() {
            let missing =
                || SupplyError::Store { path: store.locate_component(&digest), reason: "it is missing".to_owned() };
            parts.push((component_file(&digest), read_component(store, &digest)?.ok_or_else(missing)?));
        }
        Ok(Bundle::of_parts(parts))
    }

    /// Reads an archive. Returns `None` for a bundle of accepted plugins.
    ///
    /// # Errors
    ///
    /// The archive is not a bundle.
    pub fn read(path: &Path) -> Result<Option<Self>, SupplyError> {
        let bytes = files::read(path, MAX_ARCHIVE, "the bundle")?;
        let refuse = |reason: String| SupplyError::BadBundle { path: path.to_owned(), reason };
        let mut parts = unpack(&bytes).map_err(refuse)?;
        let Some(policy) = parts.remove(SIGNED_POLICY) else { return Ok(None) };
        let policy = UnverifiedPolicy::decode(&policy).map_err(refuse)?;
        Ok(Some(Self { policy, digest: Digest::of(&bytes), path: path.to_owned(), parts }))
    }

    /// Writes the bundle's policy into the store, once it is `verified`.
    ///
    /// # Errors
    ///
    /// The bundle lacks a component, or the store cannot be written to.
    pub fn install(&self, verified: &SignedPolicy, store: &Store) -> Result<(), SupplyError> {
        let mut components = Vec::new();
        for digest in verified.document.list_digests() {
            let name = component_file(&digest);
            let Some(component) = self.parts.get(&name).filter(|bytes| Digest::of(bytes) == digest) else {
                let reason = format!("the component {digest} is missing, or was changed");
                return Err(SupplyError::BadBundle { path: self.path.clone(), reason });
            };
            components.push((name, component));
        }
        let _writing = store.begin_writing()?;
        components.iter().try_for_each(|(name, component)| store.write(name, component))?;
        verified.keep(store)
    }
}
