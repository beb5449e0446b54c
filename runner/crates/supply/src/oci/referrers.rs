//! Finds cosign 3's signatures: Sigstore bundles in artifacts that refer to the plugin's manifest.

use http::Method;
use http::header::LINK;
use reqwest::{Response, Url};
use serde::Deserialize;

use super::client::{Ask, Registry};
use super::manifest::{IMAGE_INDEX, Manifest};
use super::{pull, transfer};
use crate::signature::{Rejections, Signature};
use crate::sigstore::{self, MAX_BUNDLE_SIZE, MEDIA_TYPE_PREFIX};
use crate::{Digest, PublicKey, SupplyError};

/// How many pages of a list are read, and how many of its artifacts are fetched.
const MAX_PAGES: usize = 20;
const MAX_REFERRERS: usize = 100;

/// The type under which cosign lists its bundles at the fallback tag.
const EMPTY_TYPE: &str = "application/vnd.oci.empty.v1+json";

#[derive(Deserialize)]
struct Index {
    manifests: Vec<Referrer>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Referrer {
    digest: String,
    artifact_type: Option<String>,
}

/// Finds a bundle in which this key signs this manifest. `what` names the signatures in messages.
pub(super) async fn find_signature(
    registry: &mut Registry,
    manifest: &str,
    key: &PublicKey,
    what: &str,
    rejections: &mut Rejections,
) -> Result<Option<Signature>, SupplyError> {
    let subject = Digest::of(manifest.as_bytes());
    // The tag is read even if the API answers: a registry may have got the API after the signing.
    for path in [format!("referrers/{subject}"), format!("manifests/sha256-{}", subject.hex())] {
        let referrers = list(registry, &path, what).await?;
        if referrers.len() > MAX_REFERRERS {
            rejections.add(format!("only {MAX_REFERRERS} of its {} attachments were checked", referrers.len()));
        }
        for referrer in referrers.iter().take(MAX_REFERRERS) {
            let verified = match fetch_bundle(registry, referrer, what).await {
                Ok(Some(bundle)) => sigstore::verify_bundle(&bundle, manifest, key),
                Ok(None) => continue,
                Err(error @ SupplyError::Unreachable { .. }) => return Err(error),
                // A damaged attachment must not hide a good signature after it.
                Err(error) => Err(error.to_string()),
            };
            if let Some(signature) = rejections.record(verified) {
                return Ok(Some(signature));
            }
        }
    }
    Ok(None)
}

/// Returns the artifacts in the index at `path` that may be bundles.
async fn list(registry: &mut Registry, path: &str, what: &str) -> Result<Vec<Digest>, SupplyError> {
    let mut found = Vec::new();
    let mut url = registry.url(path)?;
    for _ in 0..MAX_PAGES {
        let ask = Ask { accept: Some(IMAGE_INDEX), ..Ask::new(Method::GET, url) };
        let answer = match registry.send(&ask, what).await {
            Ok(Some(answer)) => answer,
            // A registry without the API, or its proxy, may reject the path with any status.
            Ok(None) | Err(SupplyError::Registry { .. } | SupplyError::Denied { .. }) => break,
            Err(error) => return Err(error),
        };
        // The next request carries the credentials.
        let next = find_next_page(&answer).filter(|next| next.origin() == ask.url.origin());
        let page = transfer::body(answer, &format!("the list of {what}"), pull::MAX_MANIFEST, None).await?;
        let listed = serde_json::from_slice::<Index>(&page).map(|index| index.manifests).unwrap_or_default();
        found.extend(listed.into_iter().filter(may_be_bundle).filter_map(|entry| entry.digest.parse::<Digest>().ok()));

        let Some(next) = next else { break };
        url = next;
    }
    Ok(found)
}

fn may_be_bundle(referrer: &Referrer) -> bool {
    let kind = referrer.artifact_type.as_deref().unwrap_or_default();
    kind.is_empty() || kind == EMPTY_TYPE || kind.starts_with(MEDIA_TYPE_PREFIX)
}

/// Reads the header `Link: <URL>; rel="next"`.
fn find_next_page(answer: &Response) -> Option<Url> {
    let headers = answer.headers().get_all(LINK).iter().filter_map(|value| value.to_str().ok());
    let mut links = headers.flat_map(|header| header.split('<')).filter_map(|link| link.split_once('>'));
    let (target, _) = links.find(|(_, parameters)| parameters.contains("next"))?;
    answer.url().join(target).ok()
}

/// Returns `None` if the artifact was deleted or is no bundle.
async fn fetch_bundle(registry: &mut Registry, referrer: &Digest, what: &str) -> Result<Option<Vec<u8>>, SupplyError> {
    let Some(raw) = pull::manifest(registry, &referrer.to_string(), what).await? else { return Ok(None) };
    let layers = Manifest::parse(&raw.bytes).map(|manifest| manifest.layers).unwrap_or_default();
    let Some(layer) = layers.iter().find(|layer| layer.media_type.starts_with(MEDIA_TYPE_PREFIX)) else { return Ok(None) };
    if layer.size > MAX_BUNDLE_SIZE {
        return Err(SupplyError::TooLarge { what: "a Sigstore bundle".into(), size: layer.size, limit: MAX_BUNDLE_SIZE });
    }
    pull::blob(registry, layer, "a Sigstore bundle", None).await.map(Some)
}
