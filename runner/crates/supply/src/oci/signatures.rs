//! Signatures of artifacts, as cosign 2 keeps them: in an artifact of their own with the tag `sha256-<hex>.sig`, one
//! layer each. For those of cosign 3, see [`referrers`].

use serde_json::json;

use super::client::{Access, Registry};
use super::manifest::{Descriptor, IMAGE_CONFIG, Manifest};
use super::upload::{put_manifest, upload};
use super::{pull, referrers};
use crate::payload::Payload;
use crate::reference::Reference;
use crate::signature::{Rejections, Signature, SignedContent};
use crate::{Digest, PublicKey, SigningKey, SupplyError};

/// The media type of a signature's layer, and the annotation with the signature.
const LAYER: &str = "application/vnd.dev.cosign.simplesigning.v1+json";
const ANNOTATION: &str = "dev.cosignproject.cosign/signature";

/// The largest payload, in bytes; real ones have a few hundred.
const MAX_PAYLOAD: u64 = 64 << 10;

/// How many signatures of one artifact are checked.
const MAX_SIGNATURES: usize = 32;

/// Finds a signature of this manifest by this key. `signed_as` is the repository that the signature must name, if it is
/// not the reference's own: the origin of a mirror. A Sigstore bundle names no repository.
///
/// # Errors
///
/// The manifest has no signature, or no good one; and those of [`pull`](super::pull()).
pub(crate) async fn find_signature(
    reference: &Reference,
    access: &Access,
    manifest: &[u8],
    key: &PublicKey,
    signed_as: Option<&str>,
) -> Result<Signature, SupplyError> {
    let repository = signed_as.map_or_else(|| reference.name(), str::to_owned);
    let manifest = std::str::from_utf8(manifest)
        .map_err(|_| SupplyError::NotAPlugin { what: reference.to_string(), why: "its manifest is not text".to_owned() })?;
    let what = format!("the signatures of {reference}");
    let mut registry = Registry::open(reference, access, "pull")?;
    let mut rejections = Rejections::default();

    let tagged = pull::manifest(&mut registry, &tag(&Digest::of(manifest.as_bytes())), &what).await?;
    let layers = tagged.and_then(|raw| rejections.record(Manifest::parse(&raw.bytes))).map(|found| found.layers);
    for layer in layers.iter().flatten().filter(|layer| layer.media_type == LAYER).take(MAX_SIGNATURES) {
        let Some(signature) = layer.annotations.get(ANNOTATION) else { continue };
        let verified = match fetch_payload(&mut registry, layer).await {
            Ok(payload) => verify(payload, signature, manifest, &repository, key),
            Err(error @ (SupplyError::Unreachable { .. } | SupplyError::Denied { .. })) => return Err(error),
            Err(error) => Err(error.to_string()),
        };
        if let Some(signature) = rejections.record(verified) {
            return Ok(signature);
        }
    }

    let found = referrers::find_signature(&mut registry, manifest, key, &what, &mut rejections).await?;
    found.ok_or_else(|| rejections.into_error(reference.to_string(), key))
}

async fn fetch_payload(registry: &mut Registry, layer: &Descriptor) -> Result<Vec<u8>, SupplyError> {
    if layer.size > MAX_PAYLOAD {
        return Err(SupplyError::TooLarge { what: "a signed payload".into(), size: layer.size, limit: MAX_PAYLOAD });
    }
    pull::blob(registry, layer, "a signed payload", None).await
}

fn verify(
    payload: Vec<u8>,
    signature: &str,
    manifest: &str,
    repository: &str,
    key: &PublicKey,
) -> Result<Signature, String> {
    key.verify(&payload, signature)?;
    Payload::check(&payload, repository, &Digest::of(manifest.as_bytes()))?;
    let payload = String::from_utf8(payload).map_err(|_| "it is not text")?;
    let over = SignedContent::Manifest { payload, manifest: manifest.to_owned(), repository: repository.to_owned() };
    Ok(Signature { key: key.to_pem(), signature: signature.trim().to_owned(), over })
}

/// Signs a manifest, and keeps the signatures that it already has.
pub(super) async fn sign(
    registry: &mut Registry,
    reference: &Reference,
    manifest: &Digest,
    key: &SigningKey,
) -> Result<(), SupplyError> {
    let what = format!("the signature of {reference}");
    let tag = tag(manifest);
    let mut layers = match pull::manifest(registry, &tag, &what).await? {
        Some(raw) => Manifest::parse(&raw.bytes).map_err(|why| SupplyError::NotAPlugin { what: what.clone(), why })?.layers,
        None => Vec::new(),
    };
    let payload = Payload::text(&reference.name(), manifest).into_bytes();
    let ours = |layer: &&Descriptor| {
        let signature = layer.annotations.get(ANNOTATION);
        layer.digest == Digest::of(&payload) && signature.is_some_and(|s| key.public().verify(&payload, s).is_ok())
    };
    // ECDSA gives another signature each time: without this check, every push would add one more.
    if layers.iter().any(|layer| ours(&layer)) {
        return Ok(());
    }
    let signature =
        key.sign(&payload).map_err(|reason| registry.protocol_error(&format!("receives no signature: {reason}")))?;
    let mut layer = Descriptor::of(LAYER, &payload);
    layer.annotations.insert(ANNOTATION.to_owned(), signature);
    upload(registry, &layer, payload, &what).await?;
    layers.push(layer);
    let digests: Vec<String> = layers.iter().map(|layer| layer.digest.to_string()).collect();
    let config = json!({
        "architecture": "", "created": "0001-01-01T00:00:00Z", "history": [{ "created": "0001-01-01T00:00:00Z" }], "os": "",
        "rootfs": { "type": "layers", "diff_ids": digests }, "config": {},
    });
    let config = config.to_string().into_bytes();
    let descriptor = Descriptor::of(IMAGE_CONFIG, &config);
    upload(registry, &descriptor, config, &what).await?;
    put_manifest(registry, &tag, &Manifest::new(descriptor, layers), &what).await?;
    Ok(())
}

/// The tag of an artifact's signatures.
fn tag(manifest: &Digest) -> String {
    format!("sha256-{}.sig", manifest.hex())
}
