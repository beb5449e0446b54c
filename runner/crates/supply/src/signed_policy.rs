//! A policy as one artifact with its rule files and its components, and the proof of who has signed it.
//!
//! The signature names the manifest, the manifest names the document, and the document names the components. The store and a bundle
//! keep that whole chain, so that every use verifies it again, with the keys that the node trusts then.

use std::collections::{BTreeMap, BTreeSet};

use runner_core::text::one_line;
use runner_core::{Problem, message, runner};
use serde::{Deserialize, Serialize};

use super::oci::{self, Manifest};
use super::signature::{self, Signature, SignedContent};
use super::store::{DIGEST_PREFIX, component_file};
use super::{Access, Digest, ProgressFn, PublicKey, Pushed, Reference, SigningKey, Store, SupplyError};

/// The largest document. A cluster stores far less of a policy's text.
pub(super) const MAX_DOCUMENT_BYTES: u64 = 4 << 20;

/// The largest document with its signature. JSON may double the length of a text.
pub(super) const MAX_KEPT_BYTES: u64 = 2 * MAX_DOCUMENT_BYTES + signature::MAX_SIZE;

/// The version of the document, and of the file that keeps it.
const VERSION: u64 = 1;

pub(super) const FILE_SUFFIX: &str = ".policy.json";

const MAX_REASON_CHARS: usize = 200;

/// All of a policy's artifact but the components' bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyDocument {
    /// The policy's file.
    pub text: String,
    /// Its rule files, by the paths that the policy gives them.
    pub files: BTreeMap<String, String>,
    /// The components of its entries. A built-in plugin has none.
    pub components: Vec<PolicyComponent>,
}

/// A component of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyComponent {
    /// The number of its entry in the policy, from 0. An entry whose source was a directory has several components.
    pub entry: usize,
    /// The plugin's name.
    pub name: String,
    /// The component's digest.
    pub digest: Digest,
}

/// A policy whose signature was verified.
#[derive(Debug)]
pub struct SignedPolicy {
    /// Where the policy is, with the digest of its manifest.
    pub reference: Reference,
    /// What was signed.
    pub document: PolicyDocument,
    manifest: Digest,
    proof: UnverifiedPolicy,
}

/// A policy with its signature, as the store and a bundle have it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnverifiedPolicy {
    reference: String,
    signature: Signature,
    /// The document, byte for byte.
    document: String,
}

#[derive(Serialize)]
struct Versioned<T> {
    version: u64,
    #[serde(flatten)]
    content: T,
}

#[derive(Deserialize)]
struct OnlyVersion {
    version: u64,
}

impl PolicyDocument {
    /// Pushes the policy under the reference's tag, and signs it if there is a key. `components` has the bytes of each one.
    ///
    /// # Errors
    ///
    /// The same as those of [`push`](super::push()).
    pub async fn push(
        &self,
        components: BTreeMap<Digest, Vec<u8>>,
        reference: &Reference,
        access: &Access,
        key: Option<&SigningKey>,
        progress: ProgressFn<'_>,
    ) -> Result<Pushed, SupplyError> {
        oci::push_policy(encode(self), components.into_values().collect(), reference, access, key, progress).await
    }

    /// Lists each component's digest once.
    pub(crate) fn list_digests(&self) -> BTreeSet<Digest> {
        self.components.iter().map(|component| component.digest).collect()
    }
}

impl UnverifiedPolicy {
    pub(super) fn new(reference: &Reference, signature: Signature, document: String) -> Self {
        Self { reference: reference.to_string(), signature, document }
    }

    /// Reads the policy with this manifest from the store. A damaged file counts as none, so that the policy is fetched again.
    ///
    /// # Errors
    ///
    /// The file cannot be read.
    pub fn read(store: &Store, manifest: &Digest) -> Result<Option<Self>, SupplyError> {
        Ok(store.read(&name_file(manifest), MAX_KEPT_BYTES)?.and_then(|bytes| Self::decode(&bytes).ok()))
    }

    /// Lists the references of all policies that the store has from this reference's repository.
    pub fn list_references(store: &Store, of: &Reference) -> Vec<Reference> {
        let read = |name: &String| Self::decode(&store.read(name, MAX_KEPT_BYTES).ok()??).ok()?.read_reference().ok();
        let names = store.list_files();
        let kept = names.iter().filter(|name| name.ends_with(FILE_SUFFIX)).filter_map(read);
        kept.filter(|reference| reference.name() == of.name()).collect()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, String> {
        decode(bytes)
    }

    /// Returns where the policy claims to come from.
    ///
    /// # Errors
    ///
    /// That is no reference.
    pub fn read_reference(&self) -> Result<Reference, SupplyError> {
        self.reference.parse()
    }

    /// Lists the components that the policy claims to have.
    pub(super) fn list_claimed_digests(&self) -> Result<BTreeSet<Digest>, String> {
        self.read_claimed_document().map(|document| document.list_digests())
    }

    pub(super) fn read_claimed_document(&self) -> Result<PolicyDocument, String> {
        decode(self.document.as_bytes())
    }

    /// Verifies that this key has signed the artifact with the reference's digest, and that the document is that artifact's.
    ///
    /// # Errors
    ///
    /// A link of the chain is broken, or the artifact is no policy.
    pub fn verify(&self, reference: &Reference, key: &PublicKey) -> Result<SignedPolicy, SupplyError> {
        let reject = |why| SupplyError::BadSignature { what: reference.to_string(), key: key.fingerprint().short(), why };
        let manifest_text = self.signature.verify_manifest(key).map_err(reject)?;
        let manifest = Digest::of(manifest_text.as_bytes());
        if reference.digest != Some(manifest) {
            return Err(reject(format!("the signature is for the manifest {manifest}")));
        }
        if let SignedContent::Manifest { repository, .. } = &self.signature.over
            && *repository != reference.name()
        {
            return Err(reject(format!("the signature is for the repository {}", one_line(repository, MAX_REASON_CHARS))));
        }

        let refuse = |why: String| refuse_artifact(reference, &why);
        let layers = Manifest::parse(manifest_text.as_bytes()).map_err(refuse)?;
        if layers.find_policy_layer().map_err(refuse)?.digest != Digest::of(self.document.as_bytes()) {
            return Err(reject("the signature is for another document".to_owned()));
        }
        let document = decode(self.document.as_bytes()).map_err(refuse)?;
        let proof = Self { reference: reference.to_string(), ..self.clone() };
        Ok(SignedPolicy { reference: reference.clone(), document, manifest, proof })
    }
}

impl SignedPolicy {
    /// Lists the components that the store lacks, or has with other content.
    ///
    /// # Errors
    ///
    /// A file cannot be read.
    pub fn list_missing(&self, store: &Store) -> Result<Vec<Digest>, SupplyError> {
        let mut missing = Vec::new();
        for digest in self.document.list_digests() {
            if read_component(store, &digest)?.is_none() {
                missing.push(digest);
            }
        }
        Ok(missing)
    }

    /// Makes this the store's newest version of the policy, as if it had just been fetched.
    pub fn touch(&self, store: &Store) {
        // A store that cannot be written to drops no file either.
        let _ = store.folder.touch(&name_file(&self.manifest));
    }

    /// Writes the document with its signature into the store.
    pub(super) fn keep(&self, store: &Store) -> Result<(), SupplyError> {
        store.write(&name_file(&self.manifest), &self.encode())
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        encode(&self.proof)
    }
}

/// Returns the component with this digest, unless the store lacks it or has other content under its name.
pub(super) fn read_component(store: &Store, digest: &Digest) -> Result<Option<Vec<u8>>, SupplyError> {
    let bytes = store.read(&component_file(digest), runner_host::MAX_SIZE)?;
    Ok(bytes.filter(|bytes| Digest::of(bytes) == *digest))
}

/// Returns the error for an artifact that is no policy.
pub(super) fn refuse_artifact(reference: &Reference, why: &str) -> SupplyError {
    let hint = message!("name an artifact that {} has written", runner!(PolicyPush).mentioned());
    SupplyError::Unusable(Problem::new(format!("{reference} is not a policy: {why}")).hint(hint))
}

pub(super) fn name_file(manifest: &Digest) -> String {
    format!("{DIGEST_PREFIX}{}{FILE_SUFFIX}", manifest.hex())
}

fn encode(content: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(&Versioned { version: VERSION, content }).unwrap_or_default()
}

fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let explain =
        |error: serde_json::Error| format!("its document is damaged: {}", one_line(&error.to_string(), MAX_REASON_CHARS));
    let OnlyVersion { version } = serde_json::from_slice(bytes).map_err(explain)?;
    if version != VERSION {
        return Err(format!(
            "its document has version {version}, and this runner reads only version {VERSION}: upgrade runner"
        ));
    }
    serde_json::from_slice(bytes).map_err(explain)
}
