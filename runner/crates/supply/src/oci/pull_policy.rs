//! Fetches a signed policy from a registry. Only its manifest and its signatures are fetched before the signature is verified.

use super::client::{Access, Registry};
use super::manifest::{Descriptor, Manifest};
use super::{pull, signatures};
use crate::signed_policy::{MAX_DOCUMENT_BYTES, UnverifiedPolicy, refuse_artifact};
use crate::store::component_file;
use crate::{ProgressFn, PublicKey, Reference, SignedPolicy, Store, SupplyError};

impl SignedPolicy {
    /// Fetches a policy that this key has signed, and keeps it in the store. Compiles nothing.
    ///
    /// # Errors
    ///
    /// The artifact is no policy, has no signature by this key, or cannot be fetched; or the store cannot be written to.
    pub async fn fetch(
        reference: &Reference,
        access: &Access,
        key: &PublicKey,
        store: &Store,
        progress: ProgressFn<'_>,
    ) -> Result<Self, SupplyError> {
        let mut registry = Registry::open(reference, access, "pull")?;
        let raw = pull::fetch_named_manifest(&mut registry, reference).await?;
        let pinned = Reference { digest: Some(raw.digest), ..reference.clone() };
        let refuse = |why: String| refuse_artifact(&pinned, &why);
        let manifest = Manifest::parse(&raw.bytes).map_err(refuse)?;
        let document_layer = manifest.find_policy_layer().map_err(refuse)?;
        let signature = signatures::find_signature(&pinned, access, &raw.bytes, key, None).await?;

        let what = format!("the policy in {reference}");
        let document = fetch_layer(&mut registry, document_layer, MAX_DOCUMENT_BYTES, &what, progress).await?;
        let document = String::from_utf8(document).map_err(|_| refuse("its document is not text".to_owned()))?;
        let policy = UnverifiedPolicy::new(&pinned, signature, document).verify(&pinned, key)?;

        let _writing = store.begin_writing()?;
        for digest in policy.list_missing(store)? {
            let layer = manifest.layers.iter().find(|layer| layer.digest == digest);
            let layer = layer.ok_or_else(|| refuse(format!("it lacks the component {digest}")))?;
            let what = format!("a component of {reference}");
            let component = fetch_layer(&mut registry, layer, runner_host::MAX_SIZE, &what, progress).await?;
            store.write(&component_file(&digest), &component)?;
        }
        policy.keep(store)?;
        Ok(policy)
    }
}

async fn fetch_layer(
    registry: &mut Registry,
    layer: &Descriptor,
    limit: u64,
    what: &str,
    progress: ProgressFn<'_>,
) -> Result<Vec<u8>, SupplyError> {
    if layer.size > limit {
        return Err(SupplyError::TooLarge { what: what.to_owned(), size: layer.size, limit });
    }
    pull::blob(registry, layer, what, Some(progress)).await
}
