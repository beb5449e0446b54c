//! What a ClusterConfiguration says about new certificates.

use std::time::Duration;

use super::quantities::parse_seconds;

/// The key type of the certificates that runner creates.
const RUNNER_ALGORITHM: &str = "ECDSA-P256";
/// How long they are valid, which is also kubeadm's default.
const DEFAULT_VALIDITY: Duration = Duration::from_secs(365 * 24 * 3600);
const DEFAULT_CA_VALIDITY: Duration = Duration::from_secs(3650 * 24 * 3600);

/// The settings with which kubeadm creates certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CertificateSettings {
    pub(super) algorithm: Option<String>,
    pub(super) validity: Option<String>,
    pub(super) ca_validity: Option<String>,
}

impl CertificateSettings {
    /// Describes each setting that a certificate created by runner would not follow.
    pub fn describe_unfollowed(&self, creates_ca: bool) -> Vec<String> {
        let describe_period = |key: &str, set: Option<&str>, used: Duration| {
            set.filter(|set| parse_seconds(set) != Ok(used.as_secs_f64()))
                .map(|_| format!("{key} (runner uses {}h)", used.as_secs() / 3600))
        };
        let algorithm = self.algorithm.as_deref().filter(|algorithm| *algorithm != RUNNER_ALGORITHM);
        let all = [
            algorithm.map(|algorithm| format!("encryptionAlgorithm {algorithm} (runner uses {RUNNER_ALGORITHM})")),
            describe_period("certificateValidityPeriod", self.validity.as_deref(), DEFAULT_VALIDITY),
            describe_period(
                "caCertificateValidityPeriod",
                self.ca_validity.as_deref().filter(|_| creates_ca),
                DEFAULT_CA_VALIDITY,
            ),
        ];
        all.into_iter().flatten().collect()
    }

    /// Returns the key type if runner's TLS library lacks it.
    pub(super) fn unsupported_algorithm(&self) -> Option<&str> {
        self.algorithm.as_deref().filter(|algorithm| algorithm.starts_with("ML-DSA"))
    }
}
