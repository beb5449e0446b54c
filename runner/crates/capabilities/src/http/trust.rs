//! The CAs that TLS connections trust: those of the system, and those that a grant names.

use std::path::Path;
use std::sync::Arc;

use tokio::sync::OnceCell;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use runner_config::capabilities::HostError;
use runner_config::grants::HttpGrant;
use runner_tls::pem;

/// The system's CAs, read when they are first needed.
#[derive(Clone, Default)]
pub(super) struct Trust(Arc<OnceCell<Arc<RootCertStore>>>);

impl Trust {
    /// Returns the TLS configuration of a connection under these grants.
    pub(super) async fn config(&self, grants: &[&HttpGrant]) -> Result<Arc<ClientConfig>, HostError> {
        let mut roots = (**self.0.get_or_init(system).await).clone();
        let mut listed = Vec::new();
        for file in grants.iter().filter_map(|grant| grant.ca_file.as_deref()) {
            listed.extend(add(&mut roots, file)?);
        }
        let verifier = runner_tls::build_verifier(roots, listed).map_err(|e| HostError::new("failed", e.to_string()))?;
        // The provider is named here, so that nothing depends on a process-wide default.
        let builder = ClientConfig::builder_with_provider(Arc::new(runner_tls::crypto_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|e| HostError::new("failed", format!("TLS cannot be set up: {e}")))?;
        let mut config = builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth();
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(config))
    }
}

/// Loads the system's CAs. Skips certificates that cannot be read: the system's list has some 150, and one bad
/// certificate in it is no reason to trust none.
async fn system() -> Arc<RootCertStore> {
    let found = tokio::task::spawn_blocking(rustls_native_certs::load_native_certs).await;
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.map(|found| found.certs).unwrap_or_default());
    Arc::new(roots)
}

/// Adds the certificates of a file to the roots, and returns them.
fn add(roots: &mut RootCertStore, file: &Path) -> Result<Vec<CertificateDer<'static>>, HostError> {
    let bad = |what: String| HostError::new("failed", format!("the grant's caFile cannot be used: {what}"));
    let certificates = pem::certificates(file).map_err(|e| bad(e.to_string()))?;
    for certificate in &certificates {
        roots.add(certificate.clone()).map_err(|e| bad(format!("{}: {e}", file.display())))?;
    }
    Ok(certificates)
}
