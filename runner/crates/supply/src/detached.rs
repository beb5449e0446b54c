//! Signatures in files beside a component, as `cosign sign-blob` writes them.

use std::path::Path;

use super::signature::{Rejections, Signature, SignedContent};
use super::{PublicKey, SupplyError, files, sigstore};

/// What is added to the component's file name. Each file may hold a bundle or a bare signature.
const EXTENSIONS: [&str; 4] = ["sig", "sigstore.json", "sigstore", "bundle"];

/// Finds a signature by this key for the component at `path`.
pub(super) fn find_signature(path: &Path, component: &[u8], key: &PublicKey) -> Result<Signature, SupplyError> {
    let mut rejections = Rejections::default();
    for file in EXTENSIONS.iter().map(|extension| path.with_added_extension(extension)).filter(|file| file.exists()) {
        let content = files::read(&file, sigstore::MAX_BUNDLE_SIZE, "the signature")?;
        if let Some(signature) = rejections.record(verify(&String::from_utf8_lossy(&content), component, key)) {
            return Ok(signature);
        }
    }
    Err(rejections.into_error(path.display().to_string(), key))
}

fn verify(text: &str, component: &[u8], key: &PublicKey) -> Result<Signature, String> {
    let text = text.trim_start_matches('\u{feff}').trim();
    let signature = if text.starts_with('{') { sigstore::extract_file_signature(text.as_bytes())? } else { text.to_owned() };
    key.verify(component, &signature)?;
    Ok(Signature { key: key.to_pem(), signature, over: SignedContent::Component })
}
