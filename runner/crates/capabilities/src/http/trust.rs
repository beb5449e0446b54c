//! Sets up TLS under a grant: the CAs of the system and of the grant, and its client certificate.

use std::sync::Arc;

use tokio::sync::OnceCell;
use tokio_rustls::rustls::sign::SingleCertAndKey;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use super::files;
use runner_config::capabilities::HostError;
use runner_config::grants::HttpGrant;

/// The system's CAs, read when they are first needed.
#[derive(Clone, Default)]
pub(super) struct Trust(Arc<OnceCell<Arc<RootCertStore>>>);

impl Trust {
    /// Returns the TLS configuration of a connection under these grants. The first one decides the client certificate.
    pub(super) async fn config(&self, grants: &[&HttpGrant]) -> Result<Arc<ClientConfig>, HostError> {
        let unusable = |why: String| HostError::new("failed", format!("the grant's {why}"));
        let mut roots = (**self.0.get_or_init(system).await).clone();
        let mut listed = Vec::new();
        for grant in grants {
            listed.extend(files::add_authorities(&mut roots, grant).map_err(unusable)?);
        }
        let verifier = runner_tls::build_verifier(roots, listed).map_err(|e| HostError::new("failed", e.to_string()))?;
        let builder = runner_tls::start_client_config().dangerous().with_custom_certificate_verifier(verifier);
        let mut config = match grants.first().map_or(Ok(None), |grant| files::read_identity(grant)).map_err(unusable)? {
            Some(identity) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))),
            None => builder.with_no_client_auth(),
        };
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
