//! Checks one of a node's certificates as those will who connect to it.

use std::path::Path;

use tokio_rustls::rustls::pki_types::CertificateDer;

use super::{Leaf, NodeNames, Pki, PkiError, check_ca, names};
use crate::{TlsError, pem, private_key, unsupported};

impl Pki {
    /// Checks a certificate that exists: see [`Pki::check`].
    pub(super) fn check_leaf(&self, leaf: Leaf, names: &NodeNames) -> Result<(), PkiError> {
        let (cert, key) = self.paths(leaf);
        if !key.exists() {
            return Err(match self.given.has_member_files() {
                true => TlsError::Missing { path: key }.into(),
                false => PkiError::KeyMissing { cert, key },
            });
        }
        let chain = pem::certificates(&cert)?;
        pem::check_validity(&chain[0], &cert)?;
        private_key::signing(&key, &chain[0], &cert)?;

        let issued = check_issuer(leaf, &chain, &cert, &self.ca_of(leaf));
        match self.given.server_ca.as_ref().filter(|_| leaf == Leaf::Server) {
            Some(other) => issued.or_else(|_| check_issuer(leaf, &chain, &cert, other))?,
            None => issued?,
        }
        if !leaf.serves() {
            return Ok(());
        }

        if !pem::is_for_servers(&chain[0]) {
            let reason = "its extended key usage lacks serverAuth; reissue it with serverAuth and clientAuth".to_owned();
            return Err(TlsError::BadCertificate { path: cert, reason }.into());
        }
        // Only where the peer's file is implied: with one of its own, the operator may have given
        // etcd a further certificate for connecting (`--peer-client-cert-file`).
        let is_shared = leaf == Leaf::Peer && self.given.server.is_some() && self.given.peer.is_none();
        if is_shared && !pem::is_for_clients(&chain[0]) {
            let reason = "its extended key usage lacks clientAuth, which a member needs to connect to the others; \
                          give another one with --peer-cert-file";
            return Err(TlsError::BadCertificate { path: cert, reason: reason.to_owned() }.into());
        }
        let own = self.hosts.as_ref().map(|(clients, peers)| if leaf == Leaf::Peer { peers } else { clients });
        names::check_cover(&chain[0], &cert, own.unwrap_or(names))
    }
}

fn check_issuer(leaf: Leaf, chain: &[CertificateDer<'_>], cert: &Path, ca: &Path) -> Result<(), PkiError> {
    let cas = pem::in_date(pem::certificates(ca)?, ca)?;
    let is_trusted = pem::trusted(chain, &cas);
    // Only etcd checks a client's certificate, and an old etcd accepts SHA-1.
    if let Some(reason) = unsupported::find_in_signatures(chain, &cas).filter(|_| leaf.serves() || !is_trusted) {
        return Err(TlsError::BadCertificate { path: cert.into(), reason }.into());
    }
    if is_trusted {
        return Ok(());
    }
    check_ca(ca)?;
    Err(PkiError::ForeignCertificate { cert: cert.into(), ca: ca.into() })
}
