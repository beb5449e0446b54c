//! A signature with everything that it takes to verify it again without a network: what was signed, by which key, and
//! how that leads to the component.

use serde::{Deserialize, Serialize};

use super::oci::Manifest;
use super::payload::Payload;
use super::{Digest, PublicKey, SupplyError, sigstore};

/// The largest kept signature, in bytes: it contains a manifest of at most 4 MiB.
pub(super) const MAX_SIZE: u64 = 8 << 20;

/// A signature as it is kept beside a component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Signature {
    /// The key that verifies it, in PEM. It is trusted because the lock names its fingerprint.
    pub(super) key: String,
    /// The signature in base64.
    pub(super) signature: String,
    /// What was signed.
    pub(super) over: SignedContent,
}

/// The content that a signature covers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", tag = "kind", deny_unknown_fields)]
pub(super) enum SignedContent {
    /// The component's bytes themselves: `cosign sign-blob`.
    Component,
    /// A payload that names a manifest that names the component: `cosign sign`.
    Manifest {
        /// The signed payload.
        payload: String,
        /// The manifest, as the registry has it.
        manifest: String,
        /// The repository that the payload has to name, `host/repository`.
        repository: String,
    },
    /// An in-toto statement that names a manifest, but no repository: `cosign sign` since cosign 3.
    Statement {
        /// The signed statement.
        statement: String,
        /// The manifest, as the registry has it.
        manifest: String,
    },
}

/// Why the signatures that a search has tried do not count.
#[derive(Default)]
pub(super) struct Rejections(Vec<String>);

/// A signature that was found good, and what it says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Verified {
    /// The key's fingerprint.
    pub(super) key: Digest,
    /// The manifest that the signature covers, if any.
    pub(super) manifest: Option<Digest>,
}

impl Signature {
    /// Parses a signature that was kept in the store.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        serde_json::from_slice(bytes).map_err(|_| "it is not a signature that runner stored".to_owned())
    }

    /// Returns the bytes to keep in the store.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// The key that the signature names. Verifies nothing.
    pub(super) fn key(&self) -> Result<PublicKey, String> {
        PublicKey::from_pem(&self.key).map_err(|e| format!("its key cannot be used: {e}"))
    }

    /// Verifies every link from the key to the component.
    ///
    /// # Errors
    ///
    /// Which link is broken, as a sentence without a full stop.
    pub(super) fn verify(&self, component: &[u8]) -> Result<Verified, String> {
        let key = self.key()?;
        let fingerprint = key.fingerprint();
        if self.over == SignedContent::Component {
            key.verify(component, &self.signature)?;
            return Ok(Verified { key: fingerprint, manifest: None });
        }

        let manifest = self.verify_manifest(&key)?;
        let layer = Manifest::parse(manifest.as_bytes()).and_then(|m| Ok(m.plugin()?.digest))?;
        if layer != Digest::of(component) {
            return Err(format!("its manifest names another component, {}", layer.short()));
        }
        Ok(Verified { key: fingerprint, manifest: Some(Digest::of(manifest.as_bytes())) })
    }

    /// Verifies every link from this key to a manifest, and returns the manifest.
    pub(super) fn verify_manifest(&self, key: &PublicKey) -> Result<&str, String> {
        match &self.over {
            SignedContent::Component => Err("it is the signature of a file".to_owned()),
            SignedContent::Manifest { payload, manifest, repository } => {
                key.verify(payload.as_bytes(), &self.signature)?;
                Payload::check(payload.as_bytes(), repository, &Digest::of(manifest.as_bytes()))?;
                Ok(manifest)
            }
            SignedContent::Statement { statement, manifest } => {
                sigstore::verify_statement(statement, &self.signature, &Digest::of(manifest.as_bytes()), key)?;
                Ok(manifest)
            }
        }
    }
}

impl Rejections {
    pub(super) fn add(&mut self, reason: String) {
        if !self.0.contains(&reason) {
            self.0.push(reason);
        }
    }

    /// Returns the value, or keeps the reason why there is none.
    pub(super) fn record<T>(&mut self, result: Result<T, String>) -> Option<T> {
        result.map_err(|reason| self.add(reason)).ok()
    }

    /// Returns the error for a search that found no good signature of `what`.
    pub(super) fn into_error(self, what: String, key: &PublicKey) -> SupplyError {
        let key = key.fingerprint().short();
        if self.0.is_empty() {
            SupplyError::NotSigned { what, key }
        } else {
            SupplyError::BadSignature { what, key, why: self.0.join("; ") }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::tests::signing_key;
    use crate::oci::tests::manifest_of;

    fn of_manifest(component: &[u8]) -> Signature {
        let key = signing_key();
        let manifest = manifest_of(component);
        let payload = Payload::text("r.example/a", &Digest::of(manifest.as_bytes()));
        let signature = key.sign(payload.as_bytes()).unwrap();
        let over = SignedContent::Manifest { payload, manifest, repository: "r.example/a".into() };
        Signature { key: key.public().to_pem(), signature, over }
    }

    #[test]
    fn the_whole_way_is_followed() {
        let good = of_manifest(b"component");
        let kept = Signature::parse(&good.to_bytes()).unwrap();
        assert_eq!(kept, good);
        let verified = kept.verify(b"component").unwrap();
        assert_eq!(verified.key, good.key().unwrap().fingerprint());
        assert!(verified.manifest.is_some());
        assert!(kept.verify(b"componenT").unwrap_err().contains("another component"));
    }

    #[test]
    fn every_link_of_the_way_matters() {
        let change = |change: &dyn Fn(&mut Signature, &mut String, &mut String)| {
            let mut signature = of_manifest(b"component");
            let SignedContent::Manifest { payload, manifest, .. } = signature.over.clone() else { panic!() };
            let (mut payload, mut manifest) = (payload, manifest);
            change(&mut signature, &mut payload, &mut manifest);
            signature.over = SignedContent::Manifest { payload, manifest, repository: "r.example/a".into() };
            signature.verify(b"component").unwrap_err()
        };
        assert!(change(&|_, payload, _| *payload += " ").contains("other content"));
        assert!(change(&|_, _, manifest| *manifest += " ").contains("another manifest"));
        assert!(change(&|s, _, _| s.key = signing_key().public().to_pem()).contains("another key"));
        assert!(change(&|s, _, _| s.key = "x".into()).contains("its key cannot be used"));
    }

    #[test]
    fn a_file_is_signed_as_it_is() {
        let key = signing_key();
        let signature = Signature {
            key: key.public().to_pem(),
            signature: key.sign(b"component").unwrap(),
            over: SignedContent::Component,
        };
        assert_eq!(signature.verify(b"component").unwrap().manifest, None);
        assert!(signature.verify(b"componenT").is_err());
    }
}
