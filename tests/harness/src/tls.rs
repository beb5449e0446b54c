//! A certificate authority and certificates for members on 127.0.0.1, in kubeadm's layout and with its names.

use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use etcd_client::{Certificate, Identity, TlsOptions};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose as Eku, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// Whether a cluster uses TLS; if it does, both ports require client certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tls {
    /// `https` everywhere.
    On,
    /// `http` everywhere.
    Off,
}

/// A CA, and the paths of its files.
pub struct TlsFiles {
    issuer: CertifiedIssuer<'static, KeyPair>,
    /// The files that a client needs.
    pub client: ClientFiles,
    /// The CA's key.
    pub ca_key: PathBuf,
}

/// The files that a client needs, named after etcdctl's flags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientFiles {
    /// The value of `--cacert`.
    pub ca: PathBuf,
    /// The value of `--cert`.
    pub cert: PathBuf,
    /// The value of `--key`.
    pub key: PathBuf,
}

impl Tls {
    /// The URL scheme: `https` or `http`.
    pub fn scheme(self) -> &'static str {
        match self {
            Self::On => "https",
            Self::Off => "http",
        }
    }
}

impl TlsFiles {
    /// Replaces `file`.crt in the folder by one for the same key and 127.0.0.1 that expires within this many days.
    pub fn reissue_for_days(&self, folder: &Path, file: &str, days: u64) {
        let now = UNIX_EPOCH.elapsed().expect("a clock after 1970");
        self.reissue(folder, file, now + Duration::from_secs(days * 24 * 3600 - 1));
    }

    /// Does the same with a certificate that expired an hour ago.
    pub fn expire(&self, folder: &Path, file: &str) {
        self.reissue(folder, file, UNIX_EPOCH.elapsed().expect("a clock after 1970") - Duration::from_secs(3600));
    }

    fn reissue(&self, folder: &Path, file: &str, end_since_1970: Duration) {
        let key = fs::read_to_string(folder.join(format!("{file}.key"))).expect("the key exists");
        let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("a valid name");
        params.distinguished_name.push(DnType::CommonName, file);
        params.extended_key_usages = vec![Eku::ServerAuth, Eku::ClientAuth];
        params.not_after = rcgen::date_time_ymd(1970, 1, 1) + end_since_1970;
        let cert = params.signed_by(&KeyPair::from_pem(&key).expect("a key"), &self.issuer).expect("parameters that work");
        fs::write(folder.join(format!("{file}.crt")), cert.pem()).expect("the folder can be written");
    }
}

impl ClientFiles {
    /// Reads the files into the options of etcd-client.
    pub fn options(&self) -> TlsOptions {
        let read = |path: &Path| fs::read(path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        let identity = Identity::from_pem(read(&self.cert), read(&self.key));
        TlsOptions::new().ca_certificate(Certificate::from_pem(read(&self.ca))).identity(identity)
    }
}

/// Writes a new CA and a client certificate into `folder`: `ca.{crt,key}`, `healthcheck-client.{crt,key}`.
pub fn write_ca(folder: &Path) -> TlsFiles {
    fs::create_dir_all(folder).expect("the folder can be made");
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, "etcd-ca");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let issuer = CertifiedIssuer::self_signed(params, key()).expect("parameters that work");
    fs::write(folder.join("ca.crt"), issuer.pem()).expect("the folder can be written");
    fs::write(folder.join("ca.key"), issuer.key().serialize_pem()).expect("the folder can be written");
    write_leaf(&issuer, folder, "healthcheck-client", "kube-etcd-healthcheck-client", &[Eku::ClientAuth], &[]);
    let client = ClientFiles {
        ca: folder.join("ca.crt"),
        cert: folder.join("healthcheck-client.crt"),
        key: folder.join("healthcheck-client.key"),
    };
    TlsFiles { issuer, client, ca_key: folder.join("ca.key") }
}

/// Writes the certificates of a member on 127.0.0.1 into `folder`: `server.{crt,key}`, `peer.{crt,key}` and a copy of
/// the CA's certificate.
pub fn write_member(tls: &TlsFiles, folder: &Path, name: &str) {
    write_member_at(tls, folder, name, &[]);
}

/// As [`write_member`], for a member that has these addresses besides 127.0.0.1.
pub fn write_member_at(tls: &TlsFiles, folder: &Path, name: &str, addresses: &[IpAddr]) {
    fs::create_dir_all(folder).expect("the folder can be made");
    fs::write(folder.join("ca.crt"), tls.issuer.pem()).expect("the folder can be written");
    for pair in ["server", "peer"] {
        write_leaf(&tls.issuer, folder, pair, name, &[Eku::ServerAuth, Eku::ClientAuth], addresses);
    }
}

/// Writes the files that kubeadm creates for a node's etcd into `folder`, from the CA in `ca` (`ca.crt`, `ca.key`):
/// copies of the CA, and `server`, `peer` and `healthcheck-client`.
pub fn write_node(ca: &Path, folder: &Path, name: &str, addresses: &[IpAddr]) {
    fs::create_dir_all(folder).expect("the folder can be made");
    let read = |file: &str| fs::read_to_string(ca.join(file)).unwrap_or_else(|e| panic!("{file}: {e}"));
    let (cert, key) = (read("ca.crt"), read("ca.key"));
    fs::write(folder.join("ca.crt"), &cert).expect("the folder can be written");
    fs::write(folder.join("ca.key"), &key).expect("the folder can be written");
    let issuer = Issuer::from_ca_cert_pem(&cert, KeyPair::from_pem(&key).expect("a key")).expect("a CA");
    for pair in ["server", "peer"] {
        write_leaf(&issuer, folder, pair, name, &[Eku::ServerAuth, Eku::ClientAuth], addresses);
    }
    write_leaf(&issuer, folder, "healthcheck-client", "kube-etcd-healthcheck-client", &[Eku::ClientAuth], &[]);
}

/// Signs the CA in `folder` again, with its name and its key, so that it expires in so many days. Creates the key if there is none.
pub fn set_ca_end(folder: &Path, days: u32) {
    fs::create_dir_all(folder).expect("the folder can be made");
    let pair =
        fs::read_to_string(folder.join("ca.key")).map_or_else(|_| key(), |pem| KeyPair::from_pem(&pem).expect("a key"));
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let now = std::time::UNIX_EPOCH.elapsed().expect("a clock after 1970");
    params.not_after = rcgen::date_time_ymd(1970, 1, 1) + now + std::time::Duration::from_secs(24 * 3600) * days;
    fs::write(folder.join("ca.crt"), params.self_signed(&pair).expect("parameters that work").pem()).expect("a folder");
    crate::released::write_private(&folder.join("ca.key"), pair.serialize_pem());
}

/// Replaces `server.{crt,key}` in `folder` by a pair without `clientAuth`, from the CA in `ca`.
pub fn write_for_servers_only(ca: &Path, folder: &Path) {
    let read = |file: &str| fs::read_to_string(ca.join(file)).unwrap_or_else(|e| panic!("{file}: {e}"));
    let issuer =
        Issuer::from_ca_cert_pem(&read("ca.crt"), KeyPair::from_pem(&read("ca.key")).expect("a key")).expect("a CA");
    write_leaf(&issuer, folder, "server", "server", &[Eku::ServerAuth], &[]);
}

/// Writes a CA and a server certificate for this address into the folder, and returns the server's side of TLS.
pub(crate) fn create_acceptor(folder: &Path, name: &str, address: IpAddr) -> TlsAcceptor {
    let tls = write_ca(folder);
    write_member_at(&tls, folder, name, &[address]);
    let chain = CertificateDer::pem_file_iter(folder.join("server.crt")).expect("it was written").flatten().collect();
    let key = PrivateKeyDer::from_pem_file(folder.join("server.key")).expect("it was written");
    #[expect(deprecated, reason = "ring is the one crypto library that runner builds")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key));
    TlsAcceptor::from(Arc::new(config.expect("a pair of files that fit")))
}

fn write_leaf(
    issuer: &Issuer<'static, KeyPair>,
    folder: &Path,
    file: &str,
    name: &str,
    usages: &[Eku],
    addresses: &[IpAddr],
) {
    let mut names = vec!["localhost".to_owned(), "127.0.0.1".to_owned()];
    names.extend(addresses.iter().map(IpAddr::to_string));
    if name == "kube-apiserver" {
        // runner expects this name when it calls one node's API server, as in kubeadm's certificates.
        names.push("kubernetes".to_owned());
    }
    let mut params = CertificateParams::new(names).expect("valid names");
    params.distinguished_name.push(DnType::CommonName, name);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyEncipherment];
    params.extended_key_usages = usages.to_vec();
    let key = key();
    let cert = params.signed_by(&key, issuer).expect("parameters that work");
    fs::write(folder.join(format!("{file}.crt")), cert.pem()).expect("the folder can be written");
    fs::write(folder.join(format!("{file}.key")), key.serialize_pem()).expect("the folder can be written");
}

fn key() -> KeyPair {
    KeyPair::generate().expect("randomness is at hand")
}
