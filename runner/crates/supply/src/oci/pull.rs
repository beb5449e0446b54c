//! Fetches a plugin from a registry.

use http::Method;
use reqwest::Response;

use super::client::{Access, Ask, Registry};
use super::manifest::{Descriptor, Manifest, WasmConfig};
use super::transfer;
use crate::reference::Reference;
use crate::{Digest, ProgressFn, SupplyError};

/// The largest manifest, in bytes: the specification's own limit.
pub(super) const MAX_MANIFEST: u64 = 4 << 20;

/// Every kind of manifest, so that a registry returns what it has instead of converting it.
const ACCEPT: &str = "application/vnd.oci.image.manifest.v1+json, application/vnd.oci.image.index.v1+json, \
     application/vnd.docker.distribution.manifest.v2+json, application/vnd.docker.distribution.manifest.list.v2+json";

/// A plugin as a registry has it.
pub(crate) struct Pulled {
    /// The component.
    pub(crate) component: Vec<u8>,
    /// The manifest, byte for byte.
    pub(crate) manifest: Vec<u8>,
}

/// A manifest as a registry has it.
pub(super) struct RawManifest {
    pub(super) bytes: Vec<u8>,
    pub(super) digest: Digest,
}

/// Fetches a plugin. Checks every digest, and bounds every size.
///
/// # Errors
///
/// The plugin does not exist, is not a plugin, is too large, or does not have its digest; or the registry cannot be
/// reached or refuses access.
pub(crate) async fn pull(reference: &Reference, access: &Access, progress: ProgressFn<'_>) -> Result<Pulled, SupplyError> {
    let mut registry = Registry::open(reference, access, "pull")?;
    let what = reference.to_string();
    let raw = fetch_named_manifest(&mut registry, reference).await?;
    let not_a_plugin = |why| SupplyError::NotAPlugin { what: what.clone(), why };
    let raw = match Manifest::in_index(&raw.bytes).map_err(not_a_plugin)? {
        None => raw,
        // The digest of an index would be locked as that of the plugin's manifest.
        Some(image) if reference.digest.is_some() => {
            return Err(not_a_plugin(format!("it is an index; name its image by its own digest: {image}")));
        }
        Some(expected) => {
            let found = manifest(&mut registry, &expected.to_string(), &what).await?;
            let found = found.ok_or_else(|| SupplyError::NotFound(format!("the manifest {expected} of {what}")))?;
            if found.digest != expected {
                let what = format!("the manifest of {what}");
                return Err(SupplyError::WrongDigest { what, found: found.digest, expected });
            }
            found
        }
    };
    let manifest = Manifest::parse(&raw.bytes).map_err(not_a_plugin)?;
    let (config, layer) = manifest.blobs(&what)?;
    if manifest.is_described() {
        let text = blob(&mut registry, config, &format!("the configuration of {what}"), None).await?;
        WasmConfig::check(&text, &layer.digest).map_err(not_a_plugin)?;
    }
    let component = blob(&mut registry, layer, &format!("the component of {what}"), Some(progress)).await?;
    Ok(Pulled { component, manifest: raw.bytes })
}

/// Fetches the manifest that the reference names. Fails unless it has the reference's digest.
pub(super) async fn fetch_named_manifest(
    registry: &mut Registry,
    reference: &Reference,
) -> Result<RawManifest, SupplyError> {
    let what = reference.to_string();
    let raw = manifest(registry, &reference.target(), &what).await?;
    let raw = raw.ok_or_else(|| SupplyError::NotFound(what.clone()))?;
    if let Some(expected) = reference.digest.filter(|expected| *expected != raw.digest) {
        return Err(SupplyError::WrongDigest { what: format!("the manifest of {what}"), found: raw.digest, expected });
    }
    Ok(raw)
}

/// Fetches a manifest by its tag or digest. Returns `None` if it does not exist.
pub(super) async fn manifest(registry: &mut Registry, target: &str, what: &str) -> Result<Option<RawManifest>, SupplyError> {
    let ask = Ask {
        accept: Some(ACCEPT),
        expected: MAX_MANIFEST,
        ..Ask::new(Method::GET, registry.url(&format!("manifests/{target}"))?)
    };
    let Some(answer) = registry.send(&ask, what).await? else { return Ok(None) };
    let said = said_digest(&answer);
    let name = format!("the manifest of {what}");
    let bytes = transfer::body(answer, &name, MAX_MANIFEST, None).await?;
    let digest = Digest::of(&bytes);
    if let Some(expected) = said.filter(|said| *said != digest) {
        return Err(SupplyError::WrongDigest { what: name, found: digest, expected });
    }
    Ok(Some(RawManifest { bytes, digest }))
}

/// The digest that the registry gives for its answer, if any.
pub(super) fn said_digest(answer: &Response) -> Option<Digest> {
    answer.headers().get("docker-content-digest")?.to_str().ok()?.parse().ok()
}

/// Fetches a blob, which must have exactly the digest and size in its descriptor.
pub(super) async fn blob(
    registry: &mut Registry,
    blob: &Descriptor,
    what: &str,
    progress: Option<ProgressFn<'_>>,
) -> Result<Vec<u8>, SupplyError> {
    let url = registry.url(&format!("blobs/{}", blob.digest))?;
    let ask = Ask { expected: blob.size, ..Ask::new(Method::GET, url) };
    let answer = registry.send(&ask, what).await?.ok_or_else(|| SupplyError::NotFound(what.to_owned()))?;
    transfer::blob(answer, what, (&blob.digest, blob.size), progress).await
}
