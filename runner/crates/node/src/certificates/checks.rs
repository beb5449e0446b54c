//! Reports certificates of the member and of runner itself that expire soon or lack the member's name. Unusable
//! certificates have been refused before.

use std::path::{Path, PathBuf};

use jiff::SignedDuration;
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::terms::Severity;
use runner_core::{Finding, clock, message, runner};
use runner_launch::MemberTls;
use runner_tls::pki;

use crate::connection::trust::Trust;

/// Certificates that expire within this time are reported. kubeadm's last a year, and are usually renewed once a month
/// or with an upgrade.
const SOON: SignedDuration = SignedDuration::from_hours(7 * 24);

/// Returns the findings about the certificate files that exist. A missing file is reported where it is needed. Of the
/// member's files, only those in `needed` are looked at.
pub(crate) fn findings(trust: &Trust, member: Option<&MemberTls>, needed: &[&PathBuf], name: &str) -> Vec<Finding> {
    let own = [&trust.ca, &trust.cert].into_iter().flatten().map(|path| path.as_path());
    let is_needed = |path: &&PathBuf| needed.contains(path);
    let members = member.into_iter().flat_map(certificates).flatten().filter(is_needed).map(|path| path.as_path());
    let mut paths: Vec<&Path> = own.chain(members).filter(|path| path.exists()).collect();
    paths.sort();
    paths.dedup();
    let authorities = [trust.ca.as_ref(), member.map(|tls| &tls.ca), member.and_then(|tls| tls.peer_ca.as_ref())];
    let is_ca = |path: &Path| authorities.iter().flatten().any(|ca| ca.as_path() == path);
    let mut findings: Vec<Finding> = paths.into_iter().filter_map(|path| ends_soon(path, is_ca(path))).collect();
    for cert in
        member.iter().flat_map(|tls| [&tls.server_cert, &tls.peer_cert]).filter(is_needed).filter(|path| path.exists())
    {
        if pki::names_host(cert, name) == Some(false) {
            findings.push(
                Finding::info(
                    Code::CertificateLacksName,
                    format!("{} names the member's addresses, but not {name}", cert.display()),
                )
                .with_remedy("nothing, unless clients or other members connect by that name"),
            );
        }
    }
    findings
}

/// Returns the member's certificates, including its CAs.
fn certificates(tls: &MemberTls) -> [Option<&PathBuf>; 4] {
    [Some(&tls.ca), tls.peer_ca.as_ref(), Some(&tls.server_cert), Some(&tls.peer_cert)]
}

fn ends_soon(path: &Path, ca: bool) -> Option<Finding> {
    let end = pki::end_of(path).ok()?;
    let left = end.duration_since(clock::today());
    if left > SOON {
        return None;
    }
    let hours = left.as_hours().max(0);
    let (severity, message) = match hours {
        _ if left.is_negative() => (Severity::Error, format!("{} expired at {end}", path.display())),
        0..48 => (Severity::Warning, format!("{} expires in {hours} hours, at {end}", path.display())),
        _ => (Severity::Warning, format!("{} expires in {} days, at {end}", path.display(), hours / 24)),
    };
    Some(Finding::new(severity, Code::CertificateExpiresSoon, message).with_remedy(match ca {
        true => Message::from(
            "unless the file has a newer CA, replace the CA before it expires: its certificates stop working with it",
        ),
        false => {
            message!("renew it now: {} if runner issued it, `kubeadm certs renew all` if kubeadm did", runner!(CertsRenew))
        }
    }))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use std::time::Duration;

    use rcgen::{CertificateParams, KeyPair};

    use super::*;

    #[test]
    fn certificates_that_end_soon_are_said_and_others_are_not() {
        let dir = tempfile::tempdir().unwrap();
        let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(clock::now().as_second() as u64);
        let write = |name: &str, hours: u64| {
            let mut params = CertificateParams::new(vec!["cp-1".to_owned()]).unwrap();
            params.not_after = now + Duration::from_secs(hours * 3600 + 60);
            let path = dir.path().join(name);
            std::fs::write(&path, params.self_signed(&KeyPair::generate().unwrap()).unwrap().pem()).unwrap();
            path
        };
        let tls = MemberTls {
            ca: write("ca.crt", 24 * 365),
            peer_ca: None,
            server_cert: write("server.crt", 24 * 6),
            server_key: dir.path().join("server.key"),
            peer_cert: write("peer.crt", 5),
            peer_key: dir.path().join("peer.key"),
            made_later: false,
        };
        let trust =
            Trust { insecure: false, ca: Some(tls.ca.clone()), cert: Some(tls.server_cert.clone()), key: None, user: None };
        let said = |name: &str| {
            let all = findings(&trust, Some(&tls), &tls.files(), name);
            let folder = format!("{}/", dir.path().display());
            let cut = |text: &str| text.replace(&folder, "").split(", at ").next().unwrap_or_default().to_owned();
            all.iter()
                .map(|f| format!("{:?} {}: {}", f.severity, f.code, cut(&f.message.plain())))
                .collect::<Vec<_>>()
                .join("\n")
        };
        insta::assert_snapshot!(said("cp-1"), @r"
        Warning certificate-expires-soon: peer.crt expires in 5 hours
        Warning certificate-expires-soon: server.crt expires in 6 days
        ");
        let without = findings(&trust, Some(&tls), &[&tls.ca], "cp-2");
        assert!(!without.iter().any(|finding| finding.message.plain().contains("peer.crt")), "{without:?}");
        assert!(said("cp-2").contains("Info certificate-lacks-name: server.crt names the member's addresses, but not cp-2"));
        assert_eq!(findings(&Trust { insecure: true, ca: None, cert: None, key: None, user: None }, None, &[], "cp-1"), []);
    }
}
