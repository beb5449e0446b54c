//! Reads runner's client certificate again at every handshake, so that a watcher outlives a renewal.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_rustls::rustls::SignatureScheme;
use tokio_rustls::rustls::client::ResolvesClientCert;
use tokio_rustls::rustls::sign::CertifiedKey;

use crate::{pem, private_key};

#[derive(Debug)]
pub(super) struct ClientCertificate {
    cert_path: PathBuf,
    key_path: PathBuf,
    /// The last pair that fitted. It is used while the files are half replaced, or gone.
    current: Mutex<Arc<CertifiedKey>>,
}

impl ClientCertificate {
    pub(super) fn new(cert_path: &Path, key_path: &Path, loaded: CertifiedKey) -> Self {
        Self { cert_path: cert_path.into(), key_path: key_path.into(), current: Mutex::new(Arc::new(loaded)) }
    }

    fn read_successor(&self, current: &CertifiedKey) -> Option<CertifiedKey> {
        // A pipe can be read only once, and opening it again may wait for ever.
        if !self.cert_path.is_file() || !self.key_path.is_file() {
            return None;
        }
        let chain = pem::certificates(&self.cert_path).ok().filter(|chain| *chain != current.cert)?;
        pem::check_validity(&chain[0], &self.cert_path).ok()?;
        let key = private_key::signing(&self.key_path, &chain[0], &self.cert_path).ok()?;
        Some(CertifiedKey::new(chain, key))
    }
}

impl ResolvesClientCert for ClientCertificate {
    fn resolve(&self, _issuers: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let mut current = self.current.lock();
        if let Some(successor) = self.read_successor(&current) {
            *current = Arc::new(successor);
        }
        Some(Arc::clone(&current))
    }

    fn has_certs(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use crate::pem;
    use crate::pki::Pki;
    use crate::pki::renew::list_certificates;

    #[test]
    fn a_loaded_client_shows_a_renewed_certificate_and_outlives_its_files() {
        let folder = tempfile::tempdir().unwrap();
        let pki = Pki::at(folder.path());
        pki.ensure_ca().unwrap();
        pki.issue_client().unwrap();
        let loaded = pki.client_tls().load().unwrap();
        let resolve = || loaded.config.client_auth_cert_resolver.resolve(&[], &[]).unwrap().cert.clone();
        let before = resolve();

        let client = list_certificates(&pki).remove(0);
        fs::remove_file(&client.path).unwrap();
        pki.issue_client().unwrap();
        let renewed = pem::certificates(&client.path).unwrap();
        assert_ne!(renewed, before);
        assert_eq!(resolve(), renewed);

        fs::remove_file(&client.path).unwrap();
        assert_eq!(resolve(), renewed);
    }
}
