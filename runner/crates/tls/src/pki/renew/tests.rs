use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use runner_core::message::testing::Plain as _;
use tempfile::TempDir;

use super::*;
use crate::pki::NodeNames;
use crate::pki::due::{Action, Request, renew_if_due};

const DAY: Duration = Duration::from_secs(24 * 3600);

const ALL: Request = Request { within: None, is_dry_run: false };

fn node_names() -> NodeNames {
    NodeNames { name: "cp-1".into(), ips: vec!["10.0.0.1".parse().unwrap()], ..NodeNames::default() }
}

fn create_folder() -> (TempDir, Pki) {
    let folder = tempfile::tempdir().unwrap();
    let pki = Pki::at(folder.path());
    pki.ensure_ca().unwrap();
    pki.issue_node(&node_names()).unwrap();
    (folder, pki)
}

fn read_key(path: &Path) -> KeyPair {
    KeyPair::from_pem(&fs::read_to_string(path).unwrap()).unwrap()
}

fn build_params(name: &str, days_left: i64) -> CertificateParams {
    let mut params = CertificateParams::new(vec![name.to_owned(), "10.0.0.1".to_owned()]).unwrap();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let end = clock::today().as_second() + days_left * 24 * 3600;
    params.not_after = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(end as u64);
    params
}

/// Writes the server's certificate as the released versions did, with rcgen's own serial number.
fn write_released(pki: &Pki, days_left: i64, change: impl FnOnce(&mut CertificateParams)) -> NodeCertificate {
    let mut params = build_params("cp-1", days_left);
    params.is_ca = IsCa::ExplicitNoCa;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyEncipherment];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    change(&mut params);
    let issuer = Issuer::from_ca_cert_pem(&fs::read_to_string(pki.ca_cert()).unwrap(), read_key(&pki.ca_key())).unwrap();
    let (cert, key) = pki.server();
    fs::write(cert, params.signed_by(&read_key(&key), &issuer).unwrap().pem()).unwrap();
    list_certificates(pki).remove(0)
}

fn set_ca_end(pki: &Pki, days_left: i64) {
    let mut params = build_params("etcd-ca", days_left);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    fs::write(pki.ca_cert(), params.self_signed(&read_key(&pki.ca_key())).unwrap().pem()).unwrap();
}

/// Returns the serial number, and everything that a renewal keeps.
fn read_parts(path: &Path) -> (Vec<u8>, Vec<Vec<u8>>) {
    let chain = pem::certificates(path).unwrap();
    let cert = pem::parse(&chain[0], path).unwrap();
    let extensions = cert.extensions().iter().map(|extension| extension.value);
    let kept = [cert.subject().as_raw(), cert.issuer().as_raw(), cert.public_key().raw].into_iter().chain(extensions);
    (cert.raw_serial().to_vec(), kept.map(<[u8]>::to_vec).collect())
}

fn explain_refusal(certificate: &NodeCertificate) -> String {
    let problem = certificate.prepare_renewal().unwrap_err();
    format!("{}; {}", problem.message.plain(), problem.hints.plain().join("; "))
}

#[test]
fn a_renewal_changes_only_the_dates_and_the_serial_number() {
    let (_folder, pki) = create_folder();
    let certificates = list_certificates(&pki);
    assert_eq!(certificates.len(), 4);
    for (certificate, ca_days) in certificates.iter().chain(&certificates).zip(4000..) {
        set_ca_end(&pki, ca_days);
        let before = read_parts(&certificate.path);
        certificate.prepare_renewal().unwrap().unwrap().install().unwrap();
        let after = read_parts(&certificate.path);
        assert_ne!(before.0, after.0);
        assert_eq!(before.1, after.1);
    }
    pki.check(&node_names()).unwrap();
}

#[test]
fn an_expired_certificate_of_a_release_is_renewed() {
    let (_folder, pki) = create_folder();
    let server = write_released(&pki, -30, |_| ());
    assert!(server.inspect().unwrap().ends_within(Duration::ZERO));
    assert!(pki.check(&node_names()).is_err());

    server.prepare_renewal().unwrap().unwrap().install().unwrap();
    pki.check(&node_names()).unwrap();
    let renewed = server.inspect().unwrap();
    assert!(renewed.is_own && renewed.not_after == crate::pki::end_of(&pki.ca_cert()).unwrap());
}

#[test]
fn new_certificates_last_as_long_as_their_ca_and_are_not_due() {
    let (_folder, pki) = create_folder();
    for certificate in list_certificates(&pki) {
        assert!(!certificate.inspect().unwrap().ends_within(3649 * DAY));
        let entry = renew_if_due(&certificate, &[], ALL);
        assert_eq!((entry.action, entry.problems), (Action::NotDue, Vec::new()));
    }
}

#[test]
fn an_extended_ca_needs_a_restart() {
    let (_folder, pki) = create_folder();
    let server = write_released(&pki, 100, |_| ());
    assert_eq!(renew_if_due(&server, &[], ALL).warnings.len(), 0);

    fs::File::open(&server.path).unwrap().set_modified(std::time::SystemTime::now() - DAY).unwrap();
    set_ca_end(&pki, 5000);
    let renewed = renew_if_due(&server, &[], ALL);
    assert_eq!((renewed.action, renewed.warnings.len()), (Action::Renewed, 1));
}

#[test]
fn a_link_and_the_mode_stay() {
    let (folder, pki) = create_folder();
    let server = write_released(&pki, 100, |_| ());
    let target = folder.path().join("elsewhere.crt");
    fs::rename(&server.path, &target).unwrap();
    fs::set_permissions(&target, fs::Permissions::from_mode(0o640)).unwrap();
    symlink(&target, &server.path).unwrap();
    let before = read_parts(&target);

    server.prepare_renewal().unwrap().unwrap().install().unwrap();
    assert!(server.path.is_symlink());
    assert_ne!(read_parts(&target).0, before.0);
    assert_eq!(fs::metadata(&target).unwrap().permissions().mode() & 0o777, 0o640);
}

#[test]
fn certificates_of_other_tools_are_refused() {
    let (_folder, pki) = create_folder();
    let changes: [fn(&mut CertificateParams); 3] = [
        |params| params.serial_number = Some(0x1234_5678_9abc_def0_u64.into()),
        |params| params.is_ca = IsCa::NoCa,
        |params| params.distinguished_name.push(DnType::OrganizationalUnitName, "storage"),
    ];
    for change in changes {
        let refusal = explain_refusal(&write_released(&pki, 5, change));
        assert!(refusal.contains("not issued by runner; if it is kubeadm's, run `kubeadm certs renew etcd-server --cert"));
    }
}

#[test]
fn no_certificate_outlasts_its_ca() {
    let (_folder, pki) = create_folder();
    set_ca_end(&pki, 20);
    let server = write_released(&pki, 5, |_| ());
    let renewed = renew_if_due(&server, &[], ALL);
    assert_eq!((renewed.action, renewed.warnings.len()), (Action::Renewed, 1));
    assert_eq!(server.inspect().unwrap().not_after, crate::pki::end_of(&pki.ca_cert()).unwrap());
    assert_eq!(renew_if_due(&server, &[], ALL).action, Action::CannotRenew);

    set_ca_end(&pki, -1);
    assert!(explain_refusal(&server).contains("ca.crt expired at"));
}

#[test]
fn files_that_do_not_fit_are_refused() {
    let (_folder, pki) = create_folder();
    let (_other_folder, other) = create_folder();
    let certificates = list_certificates(&pki);
    let [server, peer, client, _] = certificates.as_slice() else { panic!("{certificates:?}") };

    fs::write(&peer.path, [fs::read(&peer.path).unwrap(), fs::read(&peer.key).unwrap()].concat()).unwrap();
    assert!(explain_refusal(peer).contains("holds more than the certificate"));
    fs::copy(&server.key, &client.key).unwrap();
    assert!(explain_refusal(client).contains("is not the key of"));

    fs::copy(other.ca_cert(), pki.ca_cert()).unwrap();
    fs::copy(other.ca_key(), pki.ca_key()).unwrap();
    assert!(explain_refusal(server).contains("was signed by another CA"));
    fs::remove_file(pki.ca_key()).unwrap();
    assert!(explain_refusal(server).contains("ca.key is not on this node; copy it"));
}

#[test]
fn an_intermediate_ca_beside_its_root_counts_with_its_own_end() {
    let (_folder, pki) = create_folder();
    let server = write_released(&pki, 5, |_| ());
    let describe_ca = |name: &str, year: i32| {
        let mut params = rcgen::CertificateParams::default();
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        (params.is_ca, params.not_after) =
            (rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained), rcgen::date_time_ymd(year, 1, 1));
        params
    };
    let (root_key, key) = (rcgen::KeyPair::generate().unwrap(), rcgen::KeyPair::generate().unwrap());
    let root = describe_ca("root", 2200).self_signed(&root_key).unwrap();
    let intermediate =
        describe_ca("intermediate", 2020).signed_by(&key, &rcgen::Issuer::new(describe_ca("root", 2200), root_key)).unwrap();
    fs::write(pki.ca_cert(), intermediate.pem() + &root.pem()).unwrap();
    fs::write(pki.ca_key(), key.serialize_pem()).unwrap();

    assert_eq!(crate::pki::end_of(&pki.ca_cert()).unwrap().to_string(), "2020-01-01T00:00:00Z");
    assert!(explain_refusal(&server).contains("ca.crt expired at 2020"));
}
