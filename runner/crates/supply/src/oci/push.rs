//! Pushes a plugin or a policy to a registry.

use super::client::{Access, Registry};
use super::manifest::{EMPTY_CONFIG, Manifest, WasmConfig};
use super::upload::{put_manifest, upload};
use super::{pull, signatures};
use crate::reference::Reference;
use crate::{Digest, ProgressFn, SigningKey, SupplyError};
use runner_host::ComponentNames;

/// The result of a push.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pushed {
    /// The digest of the manifest, to be pinned in references.
    pub manifest: Digest,
    /// The digest that the tag pointed to before, if it was another one.
    pub before: Option<Digest>,
}

/// Pushes a component to a registry under the reference's tag, in the CNCF Wasm layout, with its signature beside it if
/// there is a key. `created` is a time in RFC 3339; with the same time, the same component gives the same manifest.
///
/// # Errors
///
/// The reference has a digest, the registry cannot be reached or refuses access, or it reports another digest than was
/// sent.
pub async fn push(
    component: Vec<u8>,
    names: &ComponentNames,
    created: String,
    reference: &Reference,
    access: &Access,
    key: Option<&SigningKey>,
    progress: ProgressFn<'_>,
) -> Result<Pushed, SupplyError> {
    let config = WasmConfig::of(names, &Digest::of(&component), created).to_bytes();
    let manifest = Manifest::of_plugin(&config, &component, reference.last_part());
    manifest.blobs(&reference.to_string())?;
    publish(&manifest, config, vec![component], reference, access, key, progress).await
}

/// Does the same for a policy's document and its components. The same content always gives the same manifest.
pub(crate) async fn push_policy(
    document: Vec<u8>,
    components: Vec<Vec<u8>>,
    reference: &Reference,
    access: &Access,
    key: Option<&SigningKey>,
    progress: ProgressFn<'_>,
) -> Result<Pushed, SupplyError> {
    let manifest = Manifest::of_policy(&document, components.iter().map(Vec::as_slice));
    let layers = std::iter::once(document).chain(components).collect();
    publish(&manifest, EMPTY_CONFIG.to_vec(), layers, reference, access, key, progress).await
}

/// Uploads an artifact. `layers` has the content of the manifest's layers, in their order.
async fn publish(
    manifest: &Manifest,
    config: Vec<u8>,
    layers: Vec<Vec<u8>>,
    reference: &Reference,
    access: &Access,
    key: Option<&SigningKey>,
    progress: ProgressFn<'_>,
) -> Result<Pushed, SupplyError> {
    let Some(tag) = reference.tag.clone().filter(|_| reference.digest.is_none()) else {
        let text = reference.to_string();
        return Err(SupplyError::BadSource {
            text,
            why: "a push needs a tag and no digest: the digest is known only after the push",
        });
    };
    let mut registry = Registry::open(reference, access, "pull,push")?;
    let what = reference.to_string();
    let before = pull::manifest(&mut registry, &tag, &what).await?.map(|raw| raw.digest);
    upload(&mut registry, &manifest.config, config, &format!("the configuration of {what}")).await?;
    let size = manifest.layers.iter().map(|layer| layer.size).sum();
    progress(&format!("pushing {} of {what}", runner_core::human::bytes(size)));
    for (layer, content) in manifest.layers.iter().zip(layers) {
        upload(&mut registry, layer, content, &format!("a layer of {what}")).await?;
    }
    let digest = put_manifest(&mut registry, &tag, manifest, &what).await?;
    if let Some(key) = key {
        signatures::sign(&mut registry, reference, &digest, key).await?;
    }
    Ok(Pushed { manifest: digest, before: before.filter(|before| *before != digest) })
}
