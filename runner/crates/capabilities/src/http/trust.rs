//! The CAs that TLS connections trust: those of the system, and those that a grant names.

use std::path::Path;
use std::sync::Arc;

use tokio::sync::OnceCell;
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
        for file in grants.iter().filter_map(|grant| grant.ca_file.as_deref()) {
            add(&mut roots, file)?;
        }
        // The provider is named here, so that nothing depends on a process-wide default.
        let builder = ClientConfig::builder_with_provider(Arc::new(runner_tls::crypto_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|e| HostError::new("failed", format!("TLS cannot be set up: {e}")))?;
        let mut config = builder.with_root_certificates(roots).with_no_client_auth();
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

fn add(roots: &mut RootCertStore, file: &Path) -> Result<(), HostError> {
    let bad = |what: String| HostError::new("failed", format!("the grant's caFile cannot be used: {what}"));
    for certificate in pem::certificates(file).map_err(|e| bad(e.to_string()))? {
        roots.add(certificate).map_err(|e| bad(format!("{}: {e}", file.display())))?;
    }
    Ok(())
}
