//! Client certificates, and the checks of a grant's files when a plugin is loaded.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::server::WebPkiClientVerifier;

use super::*;
use crate::{OfflineProvider, SystemProvider};
use runner_config::capabilities::CapabilityProvider as _;

fn write(file: &Path, text: &str, mode: u32) {
    std::fs::write(file, text).unwrap();
    std::fs::set_permissions(file, std::fs::Permissions::from_mode(mode)).unwrap();
}

/// Writes a self-signed certificate for this name to `NAME.crt`, and its key to `NAME.key`.
fn write_identity(dir: &Path, name: &str) -> (rcgen::Certificate, rcgen::KeyPair) {
    let key = rcgen::KeyPair::generate().unwrap();
    let certificate = rcgen::CertificateParams::new(vec![name.to_owned()]).unwrap().self_signed(&key).unwrap();
    write(&dir.join(format!("{name}.crt")), &certificate.pem(), 0o644);
    write(&dir.join(format!("{name}.key")), &key.serialize_pem(), 0o600);
    (certificate, key)
}

#[tokio::test]
async fn a_client_certificate_is_shown_only_under_its_own_grant() {
    let dir = tempfile::tempdir().unwrap();
    let (certificate, key) = write_identity(dir.path(), "a.example");
    let mut clients = RootCertStore::empty();
    clients.add(write_identity(dir.path(), "me").0.der().clone()).unwrap();
    let crypto = Arc::new(runner_tls::crypto_provider());
    let config = ServerConfig::builder_with_provider(crypto.clone())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(WebPkiClientVerifier::builder_with_provider(clients.into(), crypto).build().unwrap())
        .with_single_cert(vec![certificate.der().clone()], PrivateKeyDer::Pkcs8(key.serialize_der().into()))
        .unwrap();
    let server = Server::start(ok("welcome"), Some(TlsAcceptor::from(Arc::new(config)))).await;

    let mut grants = local(&["a.example"], &[server.port]);
    grants.http[0].ca_file = Some(dir.path().join("a.example.crt"));
    let with_identity = HttpGrant {
        methods: vec!["POST".to_owned()],
        cert_file: Some(dir.path().join("me.crt")),
        key_file: Some(dir.path().join("me.key")),
        ..grants.http[0].clone()
    };
    grants.http.insert(0, with_identity);
    let http = names(&[("a.example", &["127.0.0.1"])]);
    let url = format!("https://a.example:{}/", server.port);

    assert_eq!(send(&http, &grants, &request("POST", &url)).await.unwrap().body, b"welcome");
    assert_eq!(send(&http, &grants, &request("GET", &url)).await.unwrap_err().kind, "failed");
    assert!(!server.seen().iter().any(|seen| seen.starts_with("GET")));
}

#[tokio::test]
async fn a_run_refuses_every_unusable_file_and_a_check_notes_those_of_the_node() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name);
    write(&at("open.key"), &write_identity(dir.path(), "me").1.serialize_pem(), 0o644);
    write_identity(dir.path(), "other");
    write(&at("text"), "hunter2", 0o600);
    let grant = |mut keys: Value| {
        keys["hosts"] = json!(["a.example"]);
        json!({ "http": [{ "hosts": ["b.example"] }, keys] })
    };
    let identity = |cert: &str, key: &str| grant(json!({ "certFile": at(cert), "keyFile": at(key) }));
    let login =
        |file: &str| grant(json!({ "proxy": "http://proxy.example:3128", "proxyCredentials": { "file": at(file) } }));

    for (grants, key, said, is_note) in [
        (grant(json!({ "caFile": at("none") })), "http[1].caFile", "does not exist", false),
        (grant(json!({ "caFile": at("text") })), "http[1].caFile", "holds no PEM certificate", false),
        (grant(json!({ "caFile": dir.path() })), "http[1].caFile", "is not a file", false),
        (grant(json!({ "certFile": at("me.crt") })), "http[1].certFile", "without keyFile", false),
        (grant(json!({ "proxyCredentials": { "env": "X" } })), "http[1].proxyCredentials", "without proxy", false),
        (identity("me.crt", "other.key"), "http[1].keyFile", "is not the key of", false),
        (identity("me.crt", "text"), "http[1].keyFile", "holds no PEM private key", false),
        (identity("me.crt", "open.key"), "http[1].keyFile", "open to every user", true),
        (identity("me.crt", "none"), "http[1].keyFile", "does not exist", true),
        (identity("none", "me.key"), "http[1].certFile", "does not exist", true),
        (login("none"), "http[1].proxyCredentials", "does not exist", true),
        (login("text"), "http[1].proxyCredentials", "user:password", true),
        (json!({ "secrets": { "url": { "file": at("none") } } }), "the secret \"url\"", "does not exist", true),
    ] {
        let grants: Grants = serde_json::from_value(grants).unwrap();
        let refused = SystemProvider::default().prepare("p", &grants).await.unwrap_err().message;
        assert!(refused.starts_with(key) && refused.contains(said) && !refused.contains("hunter2"), "{refused}");

        let offline = OfflineProvider::default();
        let checked = offline.prepare("p", &grants).await.map(|_| offline.list_notes("p"));
        match checked {
            Ok(notes) => assert!(is_note && notes.len() == 1 && notes[0].contains(key), "{refused}: {notes:?}"),
            Err(error) => assert!(!is_note && error.message == refused, "{error}"),
        }
    }

    let mut grants = identity("me.crt", "me.key");
    grants["secrets"] = json!({
        "here": { "file": at("text") },
        "there": { "kubernetes": { "namespace": "ops", "name": "chat", "key": "url" } },
    });
    grants["probes"] = json!({ "fsync": [dir.path(), at("none")] });
    let offline = OfflineProvider::default();
    offline.prepare("p", &serde_json::from_value(grants).unwrap()).await.unwrap();
    let expected = [
        "not verified: the secret \"there\" is in Kubernetes, which is not asked".to_owned(),
        format!("not verified: probes.fsync: {} is not found here", at("none").display()),
    ];
    assert_eq!(offline.list_notes("p"), expected);
}
