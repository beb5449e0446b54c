//! Sigstore bundles, the format in which cosign 3 writes signatures.
//!
//! Trust comes from the operator's key alone. A bundle's certificates, timestamps and transparency
//! log entries are not read.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;

use super::signature::{Signature, SignedContent};
use super::{Digest, PublicKey};
use runner_core::text::one_line;

/// What the media types of all versions of the bundle begin with.
pub(super) const MEDIA_TYPE_PREFIX: &str = "application/vnd.dev.sigstore.bundle";

/// The largest bundle in bytes. One with a log entry and a timestamp has some ten kilobytes.
pub(super) const MAX_BUNDLE_SIZE: u64 = 1 << 20;

const PAYLOAD_TYPE: &str = "application/vnd.in-toto+json";

/// The predicate of `cosign sign`. Any other, such as a scan report, is no approval of the plugin.
const SIGNATURE_PREDICATE: &str = "https://sigstore.dev/cosign/sign/v1";

/// How many signatures of one envelope are tried; cosign writes one.
const MAX_ENVELOPE_SIGNATURES: usize = 8;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Bundle {
    dsse_envelope: Option<Envelope>,
    message_signature: Option<MessageSignature>,
    /// The signature in a file that cosign 2 wrote for `sign-blob --bundle`.
    base64_signature: Option<String>,
}

#[derive(Deserialize)]
struct MessageSignature {
    signature: String,
}

#[derive(Deserialize)]
struct Envelope {
    payload: String,
    signatures: Vec<EnvelopeSignature>,
}

#[derive(Deserialize)]
struct EnvelopeSignature {
    sig: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Statement {
    subject: Vec<Subject>,
    predicate_type: String,
}

#[derive(Deserialize)]
struct Subject {
    digest: BTreeMap<String, String>,
}

/// Returns the signature, in base64, from a bundle of `cosign sign-blob`. Does not verify it.
pub(super) fn extract_file_signature(bundle: &[u8]) -> Result<String, String> {
    let bundle = parse(bundle)?;
    let signature = bundle.message_signature.map(|message| message.signature).or(bundle.base64_signature);
    signature.ok_or_else(|| "the Sigstore bundle has no signature of a file, as `cosign sign-blob` writes it".to_owned())
}

/// Verifies that a bundle of `cosign sign` signs this manifest, and returns what the store keeps.
pub(super) fn verify_bundle(bundle: &[u8], manifest: &str, key: &PublicKey) -> Result<Signature, String> {
    let envelope = parse(bundle)?.dsse_envelope.ok_or("the Sigstore bundle has no signed statement")?;
    let statement = STANDARD.decode(envelope.payload).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    let statement = statement.ok_or("the statement in the Sigstore bundle is damaged")?;
    let digest = Digest::of(manifest.as_bytes());

    let mut reason = "the Sigstore bundle has no signature".to_owned();
    for EnvelopeSignature { sig } in envelope.signatures.into_iter().take(MAX_ENVELOPE_SIGNATURES) {
        match verify_statement(&statement, &sig, &digest, key) {
            Ok(()) => {
                let over = SignedContent::Statement { statement, manifest: manifest.to_owned() };
                return Ok(Signature { key: key.to_pem(), signature: sig, over });
            }
            Err(why) => reason = why,
        }
    }
    Err(reason)
}

/// Fails unless the key signed this statement, and the statement approves this manifest.
pub(super) fn verify_statement(statement: &str, signature: &str, manifest: &Digest, key: &PublicKey) -> Result<(), String> {
    // DSSE signs the type with the payload, so an envelope of another type fails here.
    let signed = format!("DSSEv1 {} {PAYLOAD_TYPE} {} {statement}", PAYLOAD_TYPE.len(), statement.len());
    key.verify(signed.as_bytes(), signature)?;

    let statement: Statement =
        serde_json::from_str(statement).map_err(|_| "the signed content is not an in-toto statement")?;
    if statement.predicate_type != SIGNATURE_PREDICATE {
        return Err(format!("an attestation ({}) is not a signature", one_line(&statement.predicate_type, 200)));
    }
    let hex = manifest.hex();
    if !statement.subject.iter().any(|subject| subject.digest.get("sha256") == Some(&hex)) {
        return Err("the signature was made for another manifest".to_owned());
    }
    Ok(())
}

fn parse(bundle: &[u8]) -> Result<Bundle, String> {
    serde_json::from_slice(bundle).map_err(|e| format!("the Sigstore bundle is damaged: {}", one_line(&e.to_string(), 200)))
}
