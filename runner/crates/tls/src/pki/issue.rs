//! Creates CAs and issues certificates.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ::pem::{EncodeConfig, LineEnding, Pem, encode_config};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair,
    KeyUsagePurpose, SanType, SigningKey as _,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{CertificateError, Error, RootCertStore};
use x509_parser::extensions::ParsedExtension;

use super::{PkiError, key, serial};
use crate::pem;
use runner_core::clock;

/// kubeadm's default validity of a CA.
const CA_DAYS: u32 = 3650;
const DAY: Duration = Duration::from_secs(24 * 3600);
/// How far certificates are backdated, for hosts whose clocks are a little slow. kubeadm's CertificateBackdate is the
/// same.
const BACKDATE: Duration = Duration::from_secs(300);

/// The names in a certificate, and what it is for.
pub(super) struct Usage {
    pub(super) common_name: String,
    pub(super) organization: Option<&'static str>,
    pub(super) alternative_names: Vec<String>,
    pub(super) serves: bool,
}

/// Creates a CA with this key. Returns its certificate as PEM.
pub(super) fn authority(pair: &KeyPair) -> Result<String, PkiError> {
    let usage = Usage {
        common_name: "etcd-ca".into(),
        organization: None,
        alternative_names: vec!["etcd-ca".into()],
        serves: false,
    };
    let mut params = params(&usage, since_epoch() + DAY * CA_DAYS)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages =
        vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyEncipherment, KeyUsagePurpose::KeyCertSign];
    let cert = params.self_signed(pair).map_err(|e| failed(&usage, &e))?;
    Ok(cert.pem())
}

/// A CA with its key.
pub(super) struct Authority {
    path: PathBuf,
    cert: CertificateDer<'static>,
    issuer: Issuer<'static, KeyPair>,
    /// The subject as it stands in the certificate.
    subject: Vec<u8>,
    /// Whether the certificate has an identifier for its key.
    identified: bool,
    /// When the certificate expires, as the time since 1970.
    until: Duration,
}

impl Authority {
    /// Reads a CA. While a CA is replaced, its file holds the old and the new certificate: the one that the key belongs
    /// to signs, and if they have the same key, the one that is valid for longer.
    pub(super) fn load(cert_path: &Path, key_path: &Path) -> Result<Self, PkiError> {
        let all = pem::certificates(cert_path)?;
        let mut certs = pem::in_date(all.clone(), cert_path)?;
        // The key's own certificate may have expired beside its root.
        if key::load_with(key_path, &certs, cert_path).is_err() {
            pem::check_validity(key::load_with(key_path, &all, cert_path)?.0, cert_path)?;
        }
        certs.sort_by_cached_key(|cert| {
            let parsed = pem::parse(cert, cert_path).ok();
            Reverse(parsed.map(|cert| (pem::may_sign(&cert), cert.validity().not_after.timestamp())))
        });
        let (cert, pair) = key::load_with(key_path, &certs, cert_path)?;
        let parsed = pem::parse(cert, cert_path)?;
        if !pem::may_sign(&parsed) {
            return Err(PkiError::NotACa { path: cert_path.into() });
        }
        let identifier = parsed.extensions().iter().find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0.to_vec()),
            _ => None,
        });
        let mut params = CertificateParams::default();
        params.key_identifier_method = identifier.clone().map_or(KeyIdMethod::Sha256, KeyIdMethod::PreSpecified);
        Ok(Self {
            path: cert_path.into(),
            cert: cert.clone(),
            subject: parsed.subject().as_raw().to_vec(),
            identified: identifier.is_some(),
            until: Duration::from_secs(u64::try_from(parsed.validity().not_after.timestamp()).unwrap_or(0)),
            issuer: Issuer::new(params, pair),
        })
    }

    /// Returns the certificate that belongs to the key.
    pub(super) fn certificate(&self) -> &CertificateDer<'static> {
        &self.cert
    }

    /// Issues a certificate for the key, as PEM. It is valid as long as the CA, or for at most `max_days`.
    ///
    /// The CA's key is on the same node, so a shorter life would protect nothing, and an expiry stops the cluster.
    ///
    /// # Errors
    /// If other members would refuse the certificate, for example because the CA's own certificate does not permit its
    /// names.
    pub(super) fn issue(&self, pair: &KeyPair, usage: &Usage, max_days: Option<u32>) -> Result<String, PkiError> {
        let until = max_days.map_or(self.until, |days| self.until.min(since_epoch() + DAY * days));
        let mut params = params(usage, until)?;
        let serial = serial::generate(pair.public_key_raw());
        params.serial_number = Some(serial.ok_or_else(|| failed(usage, &rcgen::Error::RingUnspecified))?);
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = self.identified;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyEncipherment];
        // Servers are clients, too: members call each other, and etcd's gateway calls its own client port with the
        // server's certificate (etcd#9785).
        params.extended_key_usages = match usage.serves {
            true => vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
            false => vec![ExtendedKeyUsagePurpose::ClientAuth],
        };
        let cert = params.signed_by(pair, &self.issuer).map_err(|e| failed(usage, &e))?;
        let cert =
            self.named(cert.der()).map_err(|reason| PkiError::Make { common_name: usage.common_name.clone(), reason })?;
        self.check(&cert, usage)?;
        Ok(encode_config(&Pem::new("CERTIFICATE", cert.to_vec()), EncodeConfig::new().set_line_ending(LineEnding::LF)))
    }

    /// Gives a certificate this CA's name as its issuer, byte for byte, and signs it again. Peers compare the bytes
    /// (`findPotentialParents`, crypto/x509/cert_pool.go), while rcgen keeps a name as a map: of two `DC` or `OU`, one
    /// would be lost.
    fn named(&self, cert: &CertificateDer<'_>) -> Result<CertificateDer<'static>, String> {
        /// The issuer's place in a `TBSCertificate` (RFC 5280): after version, serial number and signature algorithm.
        const ISSUER: usize = 3;
        let parts = yasna::parse_der(cert, |reader| {
            reader.read_sequence(|parts| {
                let content = parts.next().collect_sequence_of(|part| part.read_der())?;
                let algorithm = parts.next().read_der()?;
                parts.next().read_der()?;
                Ok((content, algorithm))
            })
        });
        let (mut content, algorithm) = parts.map_err(|e| e.to_string())?;
        content[ISSUER].clone_from(&self.subject);
        let content = yasna::construct_der(|writer| {
            writer.write_sequence(|parts| content.iter().for_each(|part| parts.next().write_der(part)));
        });
        let signature = self.issuer.key().sign(&content).map_err(|e| e.to_string())?;
        let cert = yasna::construct_der(|writer| {
            writer.write_sequence(|parts| {
                parts.next().write_der(&content);
                parts.next().write_der(&algorithm);
                parts.next().write_bitvec_bytes(&signature, signature.len() * 8);
            });
        });
        Ok(cert.into())
    }

    /// Checks a new certificate as another member does that trusts this CA.
    fn check(&self, cert: &CertificateDer<'_>, usage: &Usage) -> Result<(), PkiError> {
        let mut roots = RootCertStore::empty();
        let refused =
            |reason: String| PkiError::Refused { ca: self.path.clone(), common_name: usage.common_name.clone(), reason };
        roots.add(self.cert.clone()).map_err(|e| refused(e.to_string()))?;
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::new(crate::crypto_provider()))
            .build()
            .map_err(|e| refused(e.to_string()))?;
        let now = UnixTime::since_unix_epoch(since_epoch());
        verifier.verify_client_cert(cert, &[], now).map(drop).map_err(|error| {
            refused(match &error {
                // webpki's own error.
                Error::InvalidCertificate(CertificateError::Other(other))
                    if other.to_string() == "NameConstraintViolation" =>
                {
                    format!("its name constraints do not permit all of {}", usage.alternative_names.join(", "))
                }
                other => other.to_string(),
            })
        })
    }
}

fn since_epoch() -> Duration {
    Duration::from_secs(u64::try_from(clock::today().as_second()).unwrap_or(0))
}

fn params(usage: &Usage, until: Duration) -> Result<CertificateParams, PkiError> {
    let mut params = CertificateParams::default();
    for name in &usage.alternative_names {
        let bad = |reason: String| PkiError::BadName { name: name.clone(), reason };
        params.subject_alt_names.push(match name.parse() {
            Ok(ip) => SanType::IpAddress(ip),
            Err(_) if name.is_empty() => return Err(bad("it is empty".to_owned())),
            Err(_) => SanType::DnsName(name.as_str().try_into().map_err(|e: rcgen::Error| bad(e.to_string()))?),
        });
    }
    params.distinguished_name = rcgen::DistinguishedName::new();
    if let Some(organization) = usage.organization {
        params.distinguished_name.push(DnType::OrganizationName, organization);
    }
    params.distinguished_name.push(DnType::CommonName, usage.common_name.as_str());
    params.not_before = rcgen::date_time_ymd(1970, 1, 1) + since_epoch().saturating_sub(BACKDATE);
    params.not_after = rcgen::date_time_ymd(1970, 1, 1) + until;
    Ok(params)
}

fn failed(usage: &Usage, error: &rcgen::Error) -> PkiError {
    PkiError::Make { common_name: usage.common_name.clone(), reason: error.to_string() }
}
