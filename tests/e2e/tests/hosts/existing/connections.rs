//! Whatever etcdctl and etcd accept works, or is refused with its true cause. Each row runs the
//! real etcdctl and runner with the same arguments against a real etcd.

use std::fs;
use std::process::Command;

use runner_harness::{
    Family, Finished, Host, Network, Node, SOON, Scratch, Spawned, Tls, etcdctl, eventually, in_a_network_of_its_own, newest,
};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use super::{fixture, write_hosts};
use Works::{Both, EtcdctlOnly, Neither};

/// Who can connect, and the cause that runner must name if it cannot.
#[derive(Clone, Copy, Debug)]
enum Works {
    Both,
    EtcdctlOnly(&'static str),
    Neither(&'static str),
}

/// A certificate with its key, and the results if it is the server's and if it is the client's.
const CERTIFICATES: &[(&str, Works, Works)] = &[
    ("rsa1024", EtcdctlOnly("it has an RSA key of 1024 bits"), EtcdctlOnly("an RSA key of 1024 bits")),
    ("rsa2048", Both, Both),
    ("rsa4096", Both, Both),
    ("p256", Both, Both),
    ("p384", Both, Both),
    ("p521", EtcdctlOnly("it has a P-521 key"), EtcdctlOnly("its elliptic curve is not supported")),
    ("ed25519", Both, Both),
    ("pkcs1", Both, Both),
    ("sec1", Both, Both),
    ("ec-parameters", Both, Both),
    ("mislabelled", Both, Both),
    ("crlf", Both, Both),
    ("with-text", Both, Both),
    ("bom", Neither("cannot load its own certificate"), Neither("byte order mark")),
    ("encrypted", Neither("cannot load its own certificate"), Neither("encrypted with a password")),
    ("encrypted-sec1", Neither("cannot load its own certificate"), Neither("encrypted with a password")),
    ("by-rsa1024", EtcdctlOnly("its CA has an RSA key of 1024 bits"), Both),
    ("by-rsa8192", Both, Both),
    ("by-p256", Both, Both),
    ("by-p384", Both, Both),
    ("by-p521", EtcdctlOnly("its CA has a P-521 key"), Both),
    ("by-ed25519", Both, Both),
    ("by-v1-sha1", Both, Both),
    ("rsa-sha1", Neither("signed with sha1WithRSAEncryption"), Neither("signed with SHA-1")),
    ("rsa-sha384", Both, Both),
    ("rsa-sha512", Both, Both),
    ("rsa-pss", Both, Both),
    ("ecdsa-sha384", Both, Both),
    ("ecdsa-sha512", EtcdctlOnly("signed with ecdsa-with-SHA512"), Both),
    ("chain", Both, Both),
    ("chain-missing", Neither("is not signed by the CA"), Neither("does not trust the CA")),
    ("self-signed", Both, Both),
    ("self-signed-ca", Both, Both),
    ("marked-as-ca", EtcdctlOnly("marked as a CA's"), Both),
    ("v1", Neither("X.509 version 1"), Both),
    ("common-name", Neither("a common name does not count"), Both),
    ("dns-only", Neither("not valid for 127.0.0.1: it names localhost"), Both),
    ("no-usage", Both, Both),
    ("any-usage", EtcdctlOnly("must list serverAuth"), Both),
    ("server-only", Both, Neither("lacks clientAuth")),
    ("client-only", Neither("not meant for servers"), Both),
    ("expired", Neither("expired at 2021"), Neither("expired at 2021")),
];

/// The servers: a client URL, and further flags. `@` stands for the test's folder.
const SERVERS: &[(&str, &str)] = &[
    ("https://127.0.0.1:2379", "SERVE --trusted-ca-file=@bundle --listen-client-urls=https://0.0.0.0:2379"),
    ("https://127.0.0.1:2479", "SERVE --tls-min-version=TLS1.3"),
    (
        "https://127.0.0.1:2579",
        "SERVE --trusted-ca-file=@bundle --tls-max-version=TLS1.2 \
         --cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_128_GCM_SHA256",
    ),
    ("https://127.0.0.1:2679", "--auto-tls"),
    ("http://127.0.0.1:2779", "--listen-client-urls=http://127.0.0.1:2779,unix://@socket"),
];

/// The server's certificate, and the clients' variables and flags. Only runner gets `--insecure`.
const SET_UPS: &[(&str, &str, Works)] = &[
    ("p256", "FILES --endpoints=127.0.0.1:2379", Both),
    // No row serves this key: a busy etcd does not finish such a handshake in time. `runner-tls` tests its signature.
    (
        "p256",
        "--cacert=@ca --cert=@rsa8192 --key=@rsa8192 --endpoints=127.0.0.1:2379",
        EtcdctlOnly("an RSA key of 8192 bits"),
    ),
    ("p256", "FILES --endpoints=https://127.0.0.1:2379/", Both),
    ("p256", "FILES --endpoints=https://127.0.0.1:2379/v3", EtcdctlOnly("more than a host and a port")),
    ("p256", "FILES --endpoints=https://[::1]:2379", Both),
    ("p256", "FILES --endpoints=https://localhost:2379", Both),
    ("p256", "FILES --endpoints=https://a.etcd.test:2379", Both),
    ("p256", "FILES --endpoints=https://a.b.etcd.test:2379", Neither("not valid for a.b.etcd.test")),
    ("p256", "FILES --endpoints=https://127.0.0.1:1,https://127.0.0.1:2379", Both),
    ("p256", "ETCDCTL_ENDPOINTS=127.0.0.1:2379 ETCDCTL_CACERT=@ca ETCDCTL_CERT=@p256 ETCDCTL_KEY=@p256", Both),
    ("p256", "ETCDCTL_CACERT= ETCDCTL_CERT= ETCDCTL_KEY= --endpoints=127.0.0.1:2779 --insecure", Both),
    ("p256", "ETCDCTL_CACERT=@ca --endpoints=http://127.0.0.1:2779 --insecure", EtcdctlOnly("ETCDCTL_CACERT sets")),
    ("p256", "--endpoints=http://127.0.0.1:2779", EtcdctlOnly("--insecure allows http")),
    ("p256", "--endpoints=unix://@socket --insecure", EtcdctlOnly("is a Unix socket")),
    ("p256", "--cacert=@ca --endpoints=https://127.0.0.1:2479", Both),
    ("p256", "--cacert=@ca --endpoints=https://127.0.0.1:2379", Neither("requires a client certificate")),
    ("p256", "--cacert=@ca --endpoints=https://127.0.0.1:2579", Neither("requires a client certificate")),
    ("p256", "SSL_CERT_FILE=@ca --endpoints=https://127.0.0.1:2479", EtcdctlOnly("the system's CAs only if --cacert")),
    ("marked-as-ca", "--cacert=@marked-as-ca.crt --endpoints=https://127.0.0.1:2479", Both),
    ("self-signed-ca", "FILES --endpoints=https://127.0.0.1:2379", Neither("it is self-signed")),
    ("p256", "FILES --endpoints=https://127.0.0.1:2579", Both),
    ("p384", "FILES --endpoints=https://127.0.0.1:2579", Both),
    ("ed25519", "FILES --endpoints=https://127.0.0.1:2579", Both),
    ("rsa2048", "FILES GODEBUG=tlsrsakex=0 --endpoints=https://127.0.0.1:2579", Neither("no cipher suite")),
    (
        "p256",
        "ETCDCTL_INSECURE_TRANSPORT=false --insecure-skip-tls-verify --endpoints=https://127.0.0.1:2679",
        EtcdctlOnly("always verifies"),
    ),
    ("p256", "--cacert=@data-3/fixtures/client/cert.pem --endpoints=https://127.0.0.1:2679", EtcdctlOnly("--auto-tls")),
    ("p256", "FILES PROXY --endpoints=https://127.0.0.1:2379", Both),
    ("p256", "FILES PROXY --endpoints=https://a.etcd.test:2379", Both),
    ("p256", "FILES PROXY --endpoints=https://a.etcd.test:1", EtcdctlOnly("does not use HTTPS_PROXY")),
    ("p256", "FILES PROXY NO_PROXY=.etcd.test --endpoints=https://a.etcd.test:1", Neither("connection refused (at")),
    // etcd's gateway, and its grpc-proxy.
    ("p256", "FILES --endpoints=https://127.0.0.1:2879", Both),
    ("p256", "--endpoints=http://127.0.0.1:2979 --insecure", EtcdctlOnly("is an etcd grpc-proxy")),
];

/// How often a row is repeated after runner has timed out.
const MAX_TIMED_OUT_TRIES: usize = 10;

struct Site {
    host: Host,
    proxy_url: String,
    _network: Network,
    scratch: Scratch,
}

impl Site {
    async fn new() -> Self {
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let mut host = network.host(&scratch, "etcd");
        let names = format!("{} a.etcd.test a.b.etcd.test", host.address());
        write_hosts(&mut host, &scratch, &names);
        write_files(&scratch);

        let listener = TcpListener::bind((network.address(), 0)).await.unwrap();
        let proxy_url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(serve_proxy(listener, format!("{}:2379", host.address())));
        Self { host, proxy_url, _network: network, scratch }
    }

    /// Starts a program on the host. A word in capitals sets a variable; there are no others.
    fn start(&self, mut command: Command, line: &str) -> Spawned {
        let line = line
            .replace("SERVE", "--cert-file=@served --key-file=@served")
            .replace("FILES", "--cacert=@ca --cert=@p256 --key=@p256")
            .replace(" PROXY", &format!(" HTTPS_PROXY={}", self.proxy_url));
        for (name, _) in std::env::vars_os().filter(|(name, _)| name != "PATH") {
            command.env_remove(name);
        }
        for word in line.split_whitespace().map(|word| word.replace('@', &format!("{}/", self.scratch.path().display()))) {
            match word.split_once('=').filter(|_| word.starts_with(char::is_uppercase)) {
                Some((name, value)) => command.env(name, value),
                None => command.arg(&word),
            };
        }
        Spawned::start(self.host.command(&command))
    }

    async fn start_servers(&self) -> Vec<Spawned> {
        let start = |line: &str| self.start(Command::new(newest().path), line);
        let mut servers = Vec::new();
        for (number, (url, flags)) in SERVERS.iter().enumerate() {
            let urls = format!("--listen-client-urls={url} --advertise-client-urls={url}");
            servers.push(start(&format!(
                "--data-dir=@data-{number} --listen-peer-urls=http://127.0.0.1:{} {urls} {flags}",
                3000 + number
            )));
        }
        for server in &servers {
            wait_for_log(server, "serving client traffic").await;
        }

        // Their last flags only name the folder, by which the scratch finds its processes.
        let gateway = start("gateway start --endpoints=127.0.0.1:2379 --listen-addr=127.0.0.1:2879 --trusted-ca-file=@ca");
        let proxy = start("grpc-proxy start --endpoints=127.0.0.1:2779 --listen-addr=127.0.0.1:2979 --data-dir=@proxy");
        wait_for_log(&gateway, "ready to proxy").await;
        wait_for_log(&proxy, "started gRPC proxy").await;
        servers.extend([gateway, proxy]);
        servers
    }

    /// Runs `runner status`, and again if it timed out: a busy machine can stall any handshake.
    async fn run_status(&self, line: &str) -> Finished {
        let mut tries_left = MAX_TIMED_OUT_TRIES;
        loop {
            let status = Node::plan(&self.scratch, "client", &newest(), Tls::On).command("status");
            let ended = self.start(status, &format!("--kubernetes=off --output=json {line}")).finish(SOON).await;
            let has_timed_out = [&ended.stdout, &ended.stderr].iter().any(|text| text.contains("no answer within"));
            if !has_timed_out || tries_left == 0 {
                return ended;
            }
            tries_left -= 1;
        }
    }

    /// Runs a row. Returns what differs from its expectation.
    async fn compare(&self, served: &str, line: &str, works: Works) -> Option<String> {
        // etcd reads its certificate for each connection.
        fs::copy(self.scratch.join(served), self.scratch.join("served")).unwrap();
        // etcdctl repeats a refused handshake until its time is up.
        let limit = if matches!(works, Neither(_)) { "400ms" } else { "20s" };
        let theirs =
            format!("member list --command-timeout={limit} --dial-timeout={limit} {}", line.trim_end_matches("--insecure"));
        let theirs = self.start(Command::new(etcdctl()), &theirs);
        let ours = self.run_status(line).await;
        let theirs = theirs.finish(SOON).await;

        let is_ours_right = match works {
            Both => ours.status.success() && ours.stdout.contains("\"healthyVoters\": 1"),
            EtcdctlOnly(cause) | Neither(cause) => matches!(ours.code(), Some(2 | 13)) && ours.stderr.contains(cause),
        };
        let is_theirs_right = theirs.status.success() != matches!(works, Neither(_));
        (!is_ours_right || !is_theirs_right).then(|| {
            format!("{served}, {line}: not {works:?}\netcdctl: {}; runner: {}\n{}", theirs.status, ours.status, ours.stderr)
        })
    }
}

/// Copies the fixtures, and adds the variants that editors and converters make.
fn write_files(scratch: &Scratch) {
    let usual = fs::read_to_string(fixture("p256")).unwrap();
    scratch.write("served", &usual);
    let marked = fs::read_to_string(fixture("marked-as-ca")).unwrap();
    scratch.write("marked-as-ca.crt", marked.split_once("-----BEGIN PRIVATE").unwrap().0);
    for name in CERTIFICATES.iter().map(|row| row.0).chain(["ca", "bundle", "rsa8192"]) {
        let text = match name {
            "mislabelled" => usual.replace("PRIVATE KEY", "RSA PRIVATE KEY"),
            "crlf" => usual.replace('\n', " \r\n"),
            "with-text" => usual.replace("-----BEGIN", "Bag Attributes\n    friendlyName: é\n-----BEGIN") + "the end",
            "bom" => format!("\u{feff}{usual}"),
            _ => fs::read_to_string(fixture(name)).unwrap(),
        };
        scratch.write(name, text);
    }
}

async fn wait_for_log(server: &Spawned, text: &str) {
    eventually(text, SOON, async || if server.stderr().contains(text) { Ok(()) } else { Err(server.stderr()) }).await;
}

/// Answers every `CONNECT` with a tunnel to one address.
async fn serve_proxy(listener: TcpListener, target: String) {
    while let Ok((client, _)) = listener.accept().await {
        let mut server = TcpStream::connect(&target).await.unwrap();
        tokio::spawn(async move {
            let mut client = BufReader::new(client);
            while client.read_line(&mut String::new()).await? > "\r\n".len() {}
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
            copy_bidirectional(&mut client, &mut server).await
        });
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn what_etcdctl_accepts_works_or_is_refused_with_its_cause() {
    if !in_a_network_of_its_own() {
        return;
    }
    let site = Site::new().await;
    let _servers = site.start_servers().await;

    let mut wrong = Vec::new();
    let line =
        |client: &str| format!("--endpoints=https://127.0.0.1:2379 --cacert=@bundle --cert=@{client} --key=@{client}");
    for &(name, as_server, as_client) in CERTIFICATES {
        if let (Both, Both) = (as_server, as_client) {
            wrong.extend(site.compare(name, &line(name), Both).await);
        } else {
            wrong.extend(site.compare(name, &line("p256"), as_server).await);
            wrong.extend(site.compare("p256", &line(name), as_client).await);
        }
    }
    for &(served, line, works) in SET_UPS {
        wrong.extend(site.compare(served, line, works).await);
    }
    assert!(wrong.is_empty(), "{} rows differ:\n{}", wrong.len(), wrong.join("\n"));
}
