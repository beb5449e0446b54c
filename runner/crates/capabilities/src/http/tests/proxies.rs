//! Requests through a proxy on loopback.

use std::os::unix::fs::PermissionsExt as _;

use tokio::net::TcpStream;

use super::*;
use crate::SystemProvider;
use runner_config::capabilities::{CapabilityProvider as _, HostRequest};
use runner_config::grants::SecretSource;

/// `me:hunter2` as Basic authentication.
const LOGIN: &str = "Basic bWU6aHVudGVyMg==";

/// Starts a proxy that leads every tunnel to this port of loopback, and records the requests for them.
async fn start_tunnels(to: u16) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let seen = Arc::<Mutex<Vec<String>>>::default();
    let record = seen.clone();
    let running = tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(client.read_u8().await.unwrap());
            }
            record.lock().unwrap().push(String::from_utf8(head).unwrap());
            let mut server = TcpStream::connect(("127.0.0.1", to)).await.unwrap();
            client.write_all(b"HTTP/1.0 200 Connection established\r\n\r\n").await.unwrap();
            let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
        }
    });
    Server { port, seen, _running: AbortOnDropHandle::new(running) }
}

/// Grants these hosts through the proxy, and no private network.
fn through(proxy: &Server, hosts: &[&str]) -> Grants {
    let mut grants = local(hosts, &[443, 80]);
    grants.http[0].private_networks.clear();
    grants.http[0].proxy = Some(proxy.url("").try_into().unwrap());
    grants
}

fn write_login(dir: &std::path::Path) -> Option<SecretSource> {
    let file = dir.join("login");
    std::fs::write(&file, "me:hunter2\n").unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).unwrap();
    Some(SecretSource::File(file))
}

async fn ask(http: Http, grants: &Grants, url: &str) -> Result<HostResponse, HostError> {
    let provider = SystemProvider { http, ..SystemProvider::default() };
    provider.answer("p", grants, &HostRequest::Http(request("GET", url)), 16 << 20).await
}

#[tokio::test]
async fn tls_goes_through_a_tunnel_to_a_name_that_only_the_proxy_knows() {
    let dir = tempfile::tempdir().unwrap();
    let (tls, ca) = certificate(dir.path());
    let server = Server::start(ok("in TLS"), Some(tls)).await;
    let proxy = start_tunnels(server.port).await;
    let mut grants = through(&proxy, &["a.example", "b.example"]);
    grants.http[0].ca_file = Some(ca);
    grants.http[0].proxy_credentials = write_login(dir.path());

    let answer = ask(names(&[]), &grants, "https://a.example/s3cr3t").await.unwrap();
    assert!(matches!(&answer, HostResponse::Http(response) if response.body == b"in TLS"), "{answer:?}");
    let tunnel = format!("CONNECT a.example:443 HTTP/1.1\r\nHost: a.example:443\r\nProxy-Authorization: {LOGIN}\r\n\r\n");
    assert_eq!(proxy.seen(), [tunnel]);
    let seen = server.seen().remove(0);
    assert!(seen.starts_with("GET /s3cr3t HTTP/1.1\r\n") && !seen.contains(LOGIN), "{seen}");

    // The proxy leads this name to a server that has no certificate for it.
    let refused = ask(names(&[]), &grants, "https://b.example/").await.unwrap_err();
    assert!(refused.message.contains("cannot establish TLS with https://b.example"), "{refused}");
    assert_eq!(server.seen().iter().filter(|seen| seen.starts_with("GET")).count(), 1);

    let redacted = SystemProvider::default().prepare("p", &grants).await.unwrap();
    assert_eq!(redacted, [("proxyCredentials".to_owned(), "me:hunter2".to_owned())]);
}

#[tokio::test]
async fn plain_requests_are_forwarded_and_their_redirects_checked() {
    let dir = tempfile::tempdir().unwrap();
    let proxy = Server::plain(to(302, "http://other.example/")).await;
    let mut grants = through(&proxy, &["a.example"]);
    grants.http[0].private_networks = vec!["127.0.0.0/8".parse().unwrap()];
    grants.http[0].proxy_credentials = write_login(dir.path());

    let refused = ask(names(&[("a.example", &["127.0.0.1"])]), &grants, "http://a.example/x?y").await.unwrap_err();
    assert!(refused.message.contains("the host other.example was not granted"), "{refused}");
    let seen = proxy.seen();
    assert_eq!(seen.len(), 1);
    assert!(seen[0].starts_with("GET http://a.example/x?y HTTP/1.1\r\n") && seen[0].contains(LOGIN), "{seen:?}");
}

#[tokio::test]
async fn the_destination_is_checked_before_the_proxy_is_asked() {
    let proxy = Server::plain(ok("")).await;
    let grants = through(&proxy, &["in.example", "unknown.example", "127.0.0.1"]);
    for (url, said) in [
        ("https://in.example/", "in.example resolves to 127.0.0.1, a loopback address"),
        ("http://in.example/", "in.example resolves to 127.0.0.1, a loopback address"),
        ("https://127.0.0.1/", "127.0.0.1 is a loopback address"),
        ("http://unknown.example/", "only https:// reaches a name that this node cannot check"),
        ("https://unknown.example:8443/", "port 8443 of unknown.example was not granted"),
        ("https://other.example/", "the host other.example was not granted"),
    ] {
        let refused = ask(names(&[("in.example", &["127.0.0.1"])]), &grants, url).await.unwrap_err();
        assert!(refused.message.contains(said), "{url}: {refused}");
    }
    assert!(proxy.seen().is_empty());
}

#[tokio::test]
async fn a_proxys_refusal_is_told_as_the_proxys() {
    let dir = tempfile::tempdir().unwrap();
    for (status, url, login, kind, said) in [
        (407, "https://a.example/", None, "failed", "wants a user and a password"),
        (407, "http://a.example/", write_login(dir.path()), "failed", "does not accept the grant's proxyCredentials"),
        (403, "https://a.example/", None, "failed", "opened no tunnel to a.example:443: it answered 403 Forbidden"),
        (503, "https://a.example/", None, "unavailable", "it answered 503"),
    ] {
        let proxy = Server::plain(Answer::Whole(format!("HTTP/1.1 {status} No\r\nContent-Length: 0\r\n\r\n"))).await;
        let mut grants = through(&proxy, &["a.example"]);
        grants.http[0].private_networks = vec!["127.0.0.0/8".parse().unwrap()];
        grants.http[0].proxy_credentials = login;
        let refused = ask(names(&[("a.example", &["127.0.0.1"])]), &grants, url).await.unwrap_err();
        assert_eq!(refused.kind, kind, "{refused}");
        assert!(refused.message.starts_with(&format!("the proxy {} ", proxy.url(""))), "{refused}");
        assert!(refused.message.contains(said) && !refused.message.contains("hunter2"), "{refused}");
    }
}
