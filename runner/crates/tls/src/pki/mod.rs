//! A private CA and etcd's certificates, in kubeadm's layout and names.
//!
//! ```text
//! <pki>/etcd/ca.{crt,key}                     the CA of everything below
//! <pki>/etcd/server.{crt,key}                 what the member shows to clients
//! <pki>/etcd/peer.{crt,key}                   what the member shows to other members
//! <pki>/etcd/healthcheck-client.{crt,key}     what runner itself and probes show
//! <pki>/apiserver-etcd-client.{crt,key}       what the API server shows
//! ```
//!
//! Distributions may give the files other names, see [`Layout`]. Files that other tools have made
//! can be anywhere, see [`GivenFiles`].
//!
//! Only a renewal overwrites a file. Otherwise one that fits is used, and one that does not is an error.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use tokio_rustls::rustls::pki_types::CertificateDer;

pub use self::names::read_alternative_name;
use crate::{ClientTls, TlsError, pem};
pub use error::PkiError;
pub use given::GivenFiles;
use issue::{Authority, Usage};
pub use layout::Layout;
pub use served::is_server_of_ca;

pub mod due;
pub mod renew;

mod check;
mod error;
mod files;
mod given;
mod issue;
mod key;
mod layout;
mod names;
mod serial;
mod served;

/// A `pki` folder, such as kubeadm's `/etc/kubernetes/pki`. Holds only the path and the names of the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pki {
    dir: PathBuf,
    layout: Layout,
    /// Whether members use TLS with each other.
    peers: bool,
    /// Whether clients use TLS.
    clients: bool,
    /// Where certificates are that `dir` lacks, see [`Pki::with_missing_in`].
    missing_in: Option<PathBuf>,
    given: GivenFiles,
    /// The hosts of the client URLs and of the peer URLs, see [`Pki::reached_at`].
    hosts: Option<(NodeNames, NodeNames)>,
}

/// The names and addresses in a node's certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeNames {
    /// The node's name: the common name, and one of the alternative names.
    pub name: String,
    /// The addresses at which clients and peers reach the member. Loopback is added.
    pub ips: Vec<IpAddr>,
    /// Further host names at which they reach it. `localhost` is added.
    pub dns: Vec<String>,
    /// Further host names or addresses for the server's certificate. An existing certificate need not have them.
    pub server: Vec<String>,
    /// Further host names or addresses for the peer's certificate, with the same exception.
    pub peer: Vec<String>,
}

/// A certificate file, and when it expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expiry {
    /// The certificate.
    pub path: PathBuf,
    /// The last moment at which it is valid.
    pub not_after: Timestamp,
}

/// One of the certificates that the CA issues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Leaf {
    Server,
    Peer,
    HealthcheckClient,
    ApiserverClient,
}

impl Pki {
    /// The folder at this path, with kubeadm's file names. Does not read or create anything yet.
    pub fn at(dir: impl Into<PathBuf>) -> Self {
        Self::with_layout(dir, Layout::kubeadm())
    }

    /// The folder at this path, with these file names. Does not read or create anything yet.
    pub fn with_layout(dir: impl Into<PathBuf>, layout: Layout) -> Self {
        Self {
            dir: dir.into(),
            layout,
            peers: true,
            clients: true,
            missing_in: None,
            given: GivenFiles::default(),
            hosts: None,
        }
    }

    /// Uses these files in place of the folder's. If one is the member's, nothing is created.
    pub fn with_files(self, given: GivenFiles) -> Self {
        Self { given, ..self }
    }

    /// Requires only the hosts of the client URLs in an existing server certificate, and only those
    /// of the peer URLs in a peer certificate.
    pub fn reached_at(self, clients: NodeNames, peers: NodeNames) -> Self {
        Self { hosts: Some((clients, peers)), ..self }
    }

    /// Whether any of the member's files is given by its path.
    pub fn has_given_files(&self) -> bool {
        self.given.has_member_files()
    }

    /// Leaves out the certificates that nobody needs, because members or clients use no TLS.
    pub fn only_for(self, peers: bool, clients: bool) -> Self {
        Self { peers, clients, ..self }
    }

    /// Leaves the folder as it is: certificates that it lacks are created in this other folder, for a day, and runner
    /// connects with them. The paths for the member stay the same.
    pub fn with_missing_in(self, other: impl Into<PathBuf>) -> Self {
        Self { missing_in: Some(other.into()), ..self }
    }

    /// Whether the member's certificates that are missing will be created later.
    pub fn lacks_for_now(&self) -> bool {
        self.missing_in.is_some()
    }

    /// Whether a certificate is missing that [`issue_node`](Self::issue_node) would create.
    pub fn lacks_any(&self) -> bool {
        self.can_issue() && self.leaves().any(|leaf| !self.paths(leaf).0.exists())
    }

    /// Whether the CAs and their keys are here, so that [`issue_node`](Self::issue_node) can create certificates.
    pub fn can_issue(&self) -> bool {
        let mut files = self.authorities().into_iter().map(|name| layout::pair(&self.dir, name));
        !self.has_given_files() && files.all(|(cert, key)| cert.exists() && key.exists())
    }

    /// Returns the path of the folder.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of `etcd/ca.crt`: etcd's `--trusted-ca-file`, and also its `--peer-trusted-ca-file` if there is
    /// no [`peer_ca_cert`](Self::peer_ca_cert).
    pub fn ca_cert(&self) -> PathBuf {
        self.ca_of(Leaf::Server)
    }

    /// Returns the path of `etcd/ca.key`, which is needed only to issue certificates.
    pub fn ca_key(&self) -> PathBuf {
        layout::pair(&self.dir, &self.layout.ca).1
    }

    /// Returns the path of etcd's `--peer-trusted-ca-file` if the members have a CA of their own for each other, else
    /// `None`.
    pub fn peer_ca_cert(&self) -> Option<PathBuf> {
        Some(self.ca_of(Leaf::Peer)).filter(|ca| *ca != self.ca_cert())
    }

    /// Returns the paths of `etcd/server.crt` and `.key`: etcd's `--cert-file` and `--key-file`.
    pub fn server(&self) -> (PathBuf, PathBuf) {
        self.own(Leaf::Server)
    }

    /// Returns the paths of `etcd/peer.crt` and `.key`: etcd's `--peer-cert-file` and `--peer-key-file`.
    pub fn peer(&self) -> (PathBuf, PathBuf) {
        self.own(Leaf::Peer)
    }

    /// Returns the files with which this node's member connects to the others.
    pub fn peer_tls(&self) -> ClientTls {
        let (cert, key) = self.paths(Leaf::Peer);
        let ca = self.peer_ca_cert().unwrap_or_else(|| self.ca_cert());
        ClientTls { ca: Some(ca), cert: Some(cert), key: Some(key), server_name: None }
    }

    /// Returns the files with which runner itself connects to the cluster: the client's certificate, or the server's if
    /// there is none (etcd's server certificates are valid for clients, too).
    pub fn client_tls(&self) -> ClientTls {
        let is_for_clients =
            |(cert, _): &(PathBuf, PathBuf)| pem::certificates(cert).is_ok_and(|chain| pem::is_for_clients(&chain[0]));
        let found = match self.given.server {
            // Other tools' server certificates are often for servers only.
            Some(_) => [self.server(), self.peer()].into_iter().find(is_for_clients),
            None => Some(self.paths(Leaf::HealthcheckClient)).filter(|(cert, _)| cert.exists()),
        };
        let (cert, key) = self.given.client.clone().or(found).unwrap_or_else(|| self.paths(Leaf::Server));
        ClientTls { ca: Some(self.ca_cert()), cert: Some(cert), key: Some(key), server_name: None }
    }

    /// Creates the CA unless it exists. Returns whether it was created.
    ///
    /// A CA certificate without its key is used as it is; [`issue_node`](Self::issue_node) then names the missing
    /// files.
    ///
    /// # Errors
    /// A file exists but cannot be used, or the folder cannot be written.
    pub fn ensure_ca(&self) -> Result<bool, PkiError> {
        if self.has_given_files() {
            return Ok(false);
        }
        let mut any = false;
        for name in self.authorities() {
            let files = layout::pair(&self.dir, name);
            let (cert, key) = &files;
            if !cert.exists() {
                key::certify(&files, issue::authority)?;
                any = true;
                continue;
            }
            check_ca(cert)?;
            if key.exists() {
                Authority::load(cert, key)?;
            }
        }
        Ok(any)
    }

    /// Creates the node's missing certificates, and checks those that exist. Returns the paths of the new ones.
    ///
    /// If `etcd/ca.key` is absent (not every node gets it), the node must bring its server and peer certificates.
    /// Missing client certificates are then left out, and runner uses the server's.
    ///
    /// # Errors
    /// [`PkiError::FilesNeeded`] names the missing files. Other errors name an existing file that does not fit.
    pub fn issue_node(&self, names: &NodeNames) -> Result<Vec<PathBuf>, PkiError> {
        if self.has_given_files() {
            self.leaves().try_for_each(|leaf| pem::certificates(&self.paths(leaf).0).map(drop))?;
            return self.check(names).map(|_| Vec::new());
        }
        let missing: Vec<Leaf> = self.leaves().filter(|leaf| !self.paths(*leaf).0.exists()).collect();
        let authorities: Vec<_> = self.authorities().into_iter().map(|name| layout::pair(&self.dir, name)).collect();
        let lacking: Vec<_> = authorities.iter().map(|(cert, _)| cert.clone()).filter(|cert| !cert.exists()).collect();
        let needed: Vec<Leaf> = match self.can_issue() {
            true => missing,
            false => {
                let needed: Vec<_> = missing.into_iter().filter(|leaf| leaf.serves()).collect();
                if !lacking.is_empty() || !needed.is_empty() {
                    return Err(self.files_needed(lacking, &needed));
                }
                needed
            }
        };
        authorities.iter().try_for_each(|(cert, _)| check_ca(cert).map(|_| ()))?;
        let made = needed.into_iter().map(|leaf| self.issue(leaf, names)).collect::<Result<_, _>>()?;
        self.check(names)?;
        Ok(made)
    }

    /// Creates the certificate with which runner itself connects to the cluster. The CA's key must be here.
    ///
    /// # Errors
    /// The CA cannot be used, or the folder cannot be written.
    pub fn issue_client(&self) -> Result<(), PkiError> {
        self.issue(Leaf::HealthcheckClient, &NodeNames::default()).map(drop)
    }

    /// Creates a certificate, and returns its path.
    fn issue(&self, leaf: Leaf, names: &NodeNames) -> Result<PathBuf, PkiError> {
        let (ca_cert, ca_key) = layout::pair(&self.dir, self.layout.authority_of(leaf));
        let authority = Authority::load(&ca_cert, &ca_key)?;
        let files = self.paths(leaf);
        let days = self.missing_in.is_some().then_some(1);
        key::certify(&files, |pair| authority.issue(pair, &leaf.usage(names), days))?;
        Ok(files.0)
    }

    /// Checks every certificate that exists: it is in date, its key lies beside it and fits, and the CA signed it. The
    /// server's and the peer's must also name the node's addresses and host names. Returns when each expires, including
    /// the CA's.
    ///
    /// # Errors
    /// Names the first file that does not fit.
    pub fn check(&self, names: &NodeNames) -> Result<Vec<Expiry>, PkiError> {
        let mut expiries: Vec<Expiry> = Vec::new();
        for path in self.leaves().map(|leaf| self.ca_of(leaf)) {
            if expiries.iter().any(|known| known.path == path) {
                continue;
            }
            pem::check_only_certificates(&path)?;
            // A given file may list the members' self-signed certificates instead.
            if !self.has_given_files() {
                check_ca(&path)?;
            }
            expiries.push(expiry(&path)?);
        }
        for leaf in self.leaves() {
            let (cert, _) = self.paths(leaf);
            if cert.exists() {
                self.check_leaf(leaf, names)?;
                expiries.push(expiry(&cert)?);
            }
        }
        Ok(expiries)
    }

    /// Returns the certificates that are needed.
    fn leaves(&self) -> impl Iterator<Item = Leaf> {
        let in_use = self.layout.leaves().filter(|leaf| if *leaf == Leaf::Peer { self.peers } else { self.clients });
        in_use.filter(|leaf| leaf.serves() || !self.has_given_files())
    }

    /// Returns the file with the CA of a certificate.
    fn ca_of(&self, leaf: Leaf) -> PathBuf {
        self.given.ca_of(leaf).unwrap_or_else(|| layout::pair(&self.dir, self.layout.authority_of(leaf)).0)
    }

    /// Returns the names of the CAs that sign them, each once.
    fn authorities(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for name in self.leaves().map(|leaf| self.layout.authority_of(leaf)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// Returns the paths of a certificate and its key in this folder. The layout must have the certificate, see
    /// [`Layout::leaves`].
    fn own(&self, leaf: Leaf) -> (PathBuf, PathBuf) {
        self.given.pair_of(leaf).unwrap_or_else(|| layout::pair(&self.dir, self.layout.leaf(leaf).unwrap_or_default()))
    }

    /// Returns the paths at which runner finds or creates a certificate and its key. A key without a certificate is used,
    /// as it will be later.
    fn paths(&self, leaf: Leaf) -> (PathBuf, PathBuf) {
        let (cert, key) = self.own(leaf);
        match &self.missing_in {
            Some(other) if !cert.exists() => {
                let new = layout::pair(other, self.layout.leaf(leaf).unwrap_or_default());
                (new.0, if key.exists() { key } else { new.1 })
            }
            _ => (cert, key),
        }
    }

    fn files_needed(&self, authorities: Vec<PathBuf>, leaves: &[Leaf]) -> PkiError {
        let mut files = authorities;
        for leaf in leaves {
            let (cert, key) = self.paths(*leaf);
            files.extend([cert, key]);
        }
        let pairs = self.authorities().into_iter().map(|name| layout::pair(&self.dir, name));
        PkiError::FilesNeeded { files, authorities: pairs.flat_map(<[PathBuf; 2]>::from).collect() }
    }
}

/// Returns a CA's certificates that are in date. At least one of them may sign others. The file may hold further ones, as
/// etcd ignores those.
fn check_ca(path: &Path) -> Result<Vec<CertificateDer<'static>>, PkiError> {
    let certs = pem::in_date(pem::certificates(path)?, path)?;
    for cert in &certs {
        if pem::may_sign(&pem::parse(cert, path)?) {
            return Ok(certs);
        }
    }
    Err(PkiError::NotACa { path: path.to_owned() })
}

impl Leaf {
    const ALL: [Leaf; 4] = [Leaf::Server, Leaf::Peer, Leaf::HealthcheckClient, Leaf::ApiserverClient];

    /// Whether others connect to the member with it, so that it must name the node's addresses. etcd cannot start
    /// without it.
    fn serves(self) -> bool {
        matches!(self, Leaf::Server | Leaf::Peer)
    }

    /// Returns the names and usages that kubeadm gives it (cmd/kubeadm/app/phases/certs/certlist.go).
    fn usage(self, names: &NodeNames) -> Usage {
        let client = |common_name: &str, organization: Option<&'static str>| Usage {
            common_name: common_name.to_owned(),
            organization,
            alternative_names: Vec::new(),
            serves: false,
        };
        match self {
            Leaf::Server | Leaf::Peer => Usage {
                common_name: names.name.clone(),
                organization: None,
                alternative_names: names.alternative(if self == Leaf::Server { &names.server } else { &names.peer }),
                serves: true,
            },
            Leaf::HealthcheckClient => client("kube-etcd-healthcheck-client", None),
            Leaf::ApiserverClient => client("kube-apiserver-etcd-client", Some("system:masters")),
        }
    }
}

impl NodeNames {
    /// Returns all alternative names, each once: the node's name, `localhost`, the addresses, loopback, the host names,
    /// and `further`.
    fn alternative(&self, further: &[String]) -> Vec<String> {
        let loopback = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
        let mut all = vec![self.name.clone(), "localhost".to_owned()];
        let addresses = self.ips.iter().chain(&loopback).map(ToString::to_string);
        for name in addresses.chain(self.dns.iter().chain(further).cloned()) {
            if !all.contains(&name) {
                all.push(name);
            }
        }
        all
    }
}

/// Returns when the file is no longer of use: a chain when its first certificate expires, a file of CAs when its last one
/// does. A root does not count for itself if the file also has its intermediate CA.
pub fn end_of(path: &Path) -> Result<Timestamp, TlsError> {
    expiry(path).map(|expiry| expiry.not_after)
}

/// Returns the common name of the file's first certificate, by which etcd knows a client that names no user.
pub fn read_common_name(path: &Path) -> Option<String> {
    let certs = pem::certificates(path).ok()?;
    let cert = pem::parse(certs.first()?, path).ok()?;
    Some(cert.subject().iter_common_name().next()?.as_str().ok()?.to_owned())
}

/// Whether the file's first certificate can be read, and may serve a client.
pub fn is_for_clients(path: &Path) -> bool {
    pem::certificates(path).is_ok_and(|certs| pem::is_for_clients(&certs[0]))
}

/// Whether the file's first certificate names this host name or address, or `None` if the file cannot be used.
pub fn names_host(path: &Path, host: &str) -> Option<bool> {
    let certs = pem::certificates(path).ok()?;
    let (ips, dns) = match host.parse() {
        Ok(ip) => (vec![ip], Vec::new()),
        Err(_) => (Vec::new(), vec![host.to_owned()]),
    };
    let names = NodeNames { name: host.to_owned(), ips, dns, server: Vec::new(), peer: Vec::new() };
    Some(names::check_cover(&certs[0], path, &names).is_ok())
}

fn expiry(path: &Path) -> Result<Expiry, TlsError> {
    let certs = pem::certificates(path)?;
    let certs = certs.iter().map(|cert| pem::parse(cert, path)).collect::<Result<Vec<_>, _>>()?;
    let end = match certs.first() {
        // A file of CAs is of use until its last CA expires, a chain until its first certificate does.
        Some(first) if pem::may_sign(first) => pem::find_end_of_cas(&certs),
        _ => certs.iter().map(|cert| cert.validity().not_after.timestamp()).min(),
    };
    let end = end.and_then(|end| Timestamp::from_second(end).ok()).unwrap_or(Timestamp::MAX);
    Ok(Expiry { path: path.into(), not_after: end })
}

#[cfg(test)]
mod tests;
