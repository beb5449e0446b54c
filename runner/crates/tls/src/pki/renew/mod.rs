//! Renews the certificates that runner has issued. The key stays, so that one rename replaces a
//! certificate, and etcd, which reads both files at every handshake, always finds a matching pair.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use runner_core::message::Message;
use runner_core::text::quote_for_shell;
use runner_core::{Problem, clock, message, runner};
use tokio_rustls::rustls::pki_types::CertificateDer;
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::X509Certificate;

use super::issue::{Authority, Usage};
use super::{Layout, Leaf, Pki, PkiError, files, key, names, serial};
use crate::{TlsError, pem};

const KUBEADM_PKI_DIR: &str = "/etc/kubernetes/pki";

pub(super) const REPLACE_CA_HINT: &str = "runner does not replace a CA: add a new one to the CA file on every node, restart the members \
                               one by one, and then issue new certificates with it";

/// One of a node's certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeCertificate {
    /// The certificate.
    pub path: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// The certificate of its CA, whose key lies beside it.
    pub ca: PathBuf,
    /// The command that renews it if kubeadm has issued it.
    kubeadm_command: Option<String>,
}

/// What a certificate's file says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The last moment at which it is valid.
    pub not_after: Timestamp,
    /// Whether runner has issued it.
    pub is_own: bool,
}

/// A new certificate that is not written yet.
#[derive(Debug)]
pub struct Renewal {
    /// The last moment at which it and its CA are valid.
    pub not_after: Timestamp,
    path: PathBuf,
    pem: String,
}

/// Returns the certificates of the folder that exist, without the CAs.
pub fn list_certificates(pki: &Pki) -> Vec<NodeCertificate> {
    let certificates = pki.leaves().map(|leaf| {
        let (path, key) = pki.own(leaf);
        NodeCertificate { path, key, ca: pki.ca_of(leaf), kubeadm_command: build_kubeadm_command(pki, leaf) }
    });
    // A file that this user may not look at must be reported, not passed over.
    certificates.filter(|certificate| certificate.path.try_exists().unwrap_or(true)).collect()
}

/// Says how to renew the certificate in this file on this node, by who has issued it.
pub fn advise_renewal(path: &Path) -> Message {
    let is_own = || Some(read_own_usage(&pem::parse(pem::certificates(path).ok()?.first()?, path).ok()?).is_some());
    match is_own() {
        Some(true) => message!("run {} on this node", runner!(CertsRenew)),
        _ => advise_foreign_renewal(path).into(),
    }
}

/// kubeadm and kubespray give their CAs the same name, so the folder tells the issuer.
fn advise_foreign_renewal(path: &Path) -> String {
    let is_below = |folder: &str| path.ancestors().any(|ancestor| ancestor.ends_with(folder));
    if is_below("kubernetes/pki") {
        "run `kubeadm certs renew all` on this node, and restart its API server".to_owned()
    } else if is_below("rancher/k3s") {
        "run `systemctl restart k3s` on this node: k3s renews certificates near their end when it starts".to_owned()
    } else if is_below("rancher/rke2") {
        "run `systemctl restart rke2-server` on this node: RKE2 renews certificates near their end when it starts".to_owned()
    } else {
        format!("renew {} with the tool that issued it; etcd needs no restart", path.display())
    }
}

impl Inspection {
    /// Whether the certificate has expired, or will within this time.
    pub(crate) fn ends_within(&self, window: Duration) -> bool {
        Duration::try_from(self.not_after.duration_since(clock::today())).unwrap_or_default() <= window
    }
}

impl NodeCertificate {
    /// Reads the certificate, whether it is in date or not.
    ///
    /// # Errors
    /// Fails if the file holds no certificate.
    pub fn inspect(&self) -> Result<Inspection, Problem> {
        let chain = pem::certificates(&self.path).map_err(explain)?;
        let cert = pem::parse(&chain[0], &self.path).map_err(explain)?;
        Ok(Inspection { not_after: read_end(&cert), is_own: read_own_usage(&cert).is_some() })
    }

    /// Signs the successor, with the same key, names and usages. Writes nothing. Returns `None` if the certificate already lasts as
    /// long as its CA.
    ///
    /// # Errors
    /// Fails if runner has not issued the certificate, or if the CA on this node cannot sign it.
    pub(crate) fn prepare_renewal(&self) -> Result<Option<Renewal>, Problem> {
        let chain = pem::certificates(&self.path).map_err(explain)?;
        let cert = pem::parse(&chain[0], &self.path).map_err(explain)?;
        let usage = read_own_usage(&cert).ok_or_else(|| self.explain_foreign())?;
        if chain.len() > 1 || pem::check_only_certificates(&self.path).is_err() {
            let problem = Problem::new(format!("{} holds more than the certificate that runner wrote", self.path.display()));
            return Err(
                problem.hint("keep only the first certificate in the file, and add the rest again after the renewal")
            );
        }

        let (_, pair) = key::load_with(&self.key, &chain, &self.path).map_err(explain)?;
        let authority = self.load_authority(&chain[0])?;
        let ca_end = read_end(&pem::parse(authority.certificate(), &self.ca).map_err(explain)?);
        if ca_end <= read_end(&cert) {
            return Ok(None);
        }

        let pem = authority.issue(&pair, &usage, None).map_err(explain)?;
        Ok(Some(Renewal { not_after: ca_end, path: self.path.clone(), pem }))
    }

    fn load_authority(&self, cert: &CertificateDer<'static>) -> Result<Authority, Problem> {
        let ca_key = self.ca.with_extension("key");
        let authority = Authority::load(&self.ca, &ca_key).map_err(|error| match error {
            PkiError::File(TlsError::Missing { path }) if path == ca_key => {
                Problem::new(format!("the CA's key {} is not on this node", ca_key.display()))
                    .hint("copy it from a node that has it, run this command again, and then delete the copy")
            }
            PkiError::File(TlsError::Expired { at, .. }) => {
                Problem::new(format!("the CA {} expired at {at}", self.ca.display())).hint(REPLACE_CA_HINT)
            }
            other => explain(other),
        })?;
        // etcd reads its CAs only when it starts, so the other members might refuse what a new one signs.
        if !pem::trusted(std::slice::from_ref(cert), std::slice::from_ref(authority.certificate())) {
            let text = format!("{} was signed by another CA than that of {}", self.path.display(), ca_key.display());
            return Err(Problem::new(text).hint("put the certificate and the key of the CA that signed it there"));
        }
        Ok(authority)
    }

    fn explain_foreign(&self) -> Problem {
        Problem::new(format!("{} was not issued by runner", self.path.display())).hint(match &self.kubeadm_command {
            Some(command) => format!("if it is kubeadm's, run `{command}`; otherwise renew it with the tool that issued it"),
            None => advise_foreign_renewal(&self.path),
        })
    }
}

impl Renewal {
    /// Replaces the old certificate, durably and in one step.
    ///
    /// # Errors
    /// Fails if its folder cannot be written.
    pub fn install(&self) -> Result<(), Problem> {
        files::replace(&self.path, self.pem.as_bytes()).map_err(|error| {
            Problem::new(format!("cannot replace {}: {error}", self.path.display()))
                .hint("run this as root, and check that the directory is writable and its disk has room")
        })
    }
}

/// Returns the names and usages of a certificate that runner has issued, or `None` for another one.
///
/// Other programs that use rcgen have such serial numbers too. So the certificate must also have
/// runner's extensions, and nothing that a renewal would lose.
fn read_own_usage(cert: &X509Certificate<'_>) -> Option<Usage> {
    let subject = cert.subject();
    let organization = subject.iter_organization().next().map(|name| name.as_str()).transpose().ok()?;
    let mut usage = Usage {
        common_name: subject.iter_common_name().next()?.as_str().ok()?.to_owned(),
        organization: Some("system:masters").filter(|masters| organization == Some(*masters)),
        alternative_names: Vec::new(),
        serves: false,
    };
    let mut required = 0;
    for extension in cert.extensions() {
        match extension.parsed_extension() {
            ParsedExtension::SubjectAlternativeName(names) => {
                usage.alternative_names =
                    names.general_names.iter().map(names::read_alternative_name).collect::<Option<_>>()?;
            }
            ParsedExtension::ExtendedKeyUsage(purposes) if purposes.client_auth => {
                usage.serves = purposes.server_auth;
                required += 1;
            }
            ParsedExtension::BasicConstraints(constraints) if !constraints.ca => required += 1,
            ParsedExtension::KeyUsage(uses) if uses.digital_signature() && uses.key_encipherment() => required += 1,
            ParsedExtension::AuthorityKeyIdentifier(_) | ParsedExtension::SubjectKeyIdentifier(_) => {}
            _ => return None,
        }
    }
    let has_own_subject = subject.iter_attributes().count() == 1 + usize::from(usage.organization.is_some());
    (required == 3 && has_own_subject && serial::is_derived(cert)).then_some(usage)
}

fn read_end(cert: &X509Certificate<'_>) -> Timestamp {
    Timestamp::from_second(cert.validity().not_after.timestamp()).unwrap_or(Timestamp::MAX)
}

fn build_kubeadm_command(pki: &Pki, leaf: Leaf) -> Option<String> {
    if pki.layout != Layout::kubeadm() || pki.has_given_files() {
        return None;
    }
    let name = pki.layout.leaf(leaf)?.replace('/', "-");
    Some(match pki.dir == Path::new(KUBEADM_PKI_DIR) {
        true => format!("kubeadm certs renew {name}"),
        false => format!("kubeadm certs renew {name} --cert-dir={}", quote_for_shell(&pki.dir.to_string_lossy())),
    })
}

fn explain(error: impl Into<PkiError>) -> Problem {
    let error = error.into();
    Problem::new(error.to_string()).hint(error.hint())
}

#[cfg(test)]
mod tests;
