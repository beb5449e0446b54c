//! `runner certs renew` beside a running etcd.

use std::fs;
use std::net::TcpStream;
use std::path::Path;

use runner_core::pipeline::{Beginning, Journal, JournalState, Record};
use runner_harness::{
    EtcdBinary, Finished, Node, SOON, Scratch, Spawned, Tls, every_minor, newest, running_on, set_ca_end, write_node,
};
use runner_tls::{ClientTls, pem};
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio_rustls::rustls::ClientConnection;

async fn renew(node: &Node, args: &[&str]) -> Finished {
    let mut command = node.stateless("certs");
    command.args(["renew", "--output=json", "--state-dir"]).arg(&node.state_dir).args(args);
    Spawned::start(command).finish(SOON).await
}

fn collect(finished: &Finished, field: &str) -> Vec<Value> {
    let result: Value = serde_json::from_str(&finished.stdout).unwrap();
    result["certificates"].as_array().unwrap().iter().map(|certificate| certificate[field].clone()).collect()
}

/// Returns the serial number of the certificate that a new handshake with this port shows.
fn fetch_serial(node: &Node, port: u16) -> Vec<u8> {
    let config = ClientTls::from_pki_dir(&node.pki_dir).load().unwrap().config;
    let mut connection = ClientConnection::new(config, node.address.into()).unwrap();
    connection.complete_io(&mut TcpStream::connect((node.address, port)).unwrap()).unwrap();
    pem::parse(&connection.peer_certificates().unwrap()[0], Path::new("handshake")).unwrap().raw_serial().to_vec()
}

async fn renew_beside(scratch: &Scratch, binary: &EtcdBinary) -> Node {
    let node = Node::plan(scratch, "n1", binary, Tls::On);
    // The certificates get the CA's first end, so they last a year, as those of 0.3.0 do.
    set_ca_end(&node.pki_dir.join("etcd"), 365);
    Spawned::start(node.init()).finish(SOON).await.expect_code(0);
    set_ca_end(&node.pki_dir.join("etcd"), 3650);
    let fetch_serials = || [node.client_port, node.peer_port].map(|port| fetch_serial(&node, port));
    let processes = running_on(&node.data_dir);
    let before = fetch_serials();

    assert_eq!(collect(&renew(&node, &["--dry-run"]).await.expect_code(0), "action"), ["would-renew"; 4]);
    assert_eq!(collect(&renew(&node, &["--within=30d"]).await.expect_code(0), "action"), ["not-due"; 4]);
    assert_eq!(fetch_serials(), before);

    let renewed = renew(&node, &["--within=400d"]).await.expect_code(0);
    assert_eq!(collect(&renewed, "action"), ["renewed"; 4]);
    assert_eq!(
        collect(&renewed, "servedAt")[..2],
        [json!([node.client_url()]), json!([node.peer_url()])],
        "{}",
        renewed.stderr
    );
    let after = fetch_serials();
    assert!(after[0] != before[0] && after[1] != before[1], "etcd {}", binary.version);
    assert_eq!((processes.len(), running_on(&node.data_dir)), (1, processes));
    assert_eq!(collect(&renew(&node, &["--within=3600d"]).await.expect_code(0), "action"), ["not-due"; 4]);
    assert_eq!(collect(&renew(&node, &[]).await.expect_code(0), "action"), ["not-due"; 4]);
    node.client().await.put("written", "with the renewed client certificate", None).await.unwrap();
    node
}

#[tokio::test]
async fn a_running_member_serves_its_renewed_certificates() {
    let scratch = Scratch::new();
    let node = renew_beside(&scratch, &newest()).await;

    // As with a container that mounts single files, etcd does not see what is renewed.
    let journal = node.state_dir.join("n1/journal");
    let stale = Node { state_dir: scratch.join("other-state"), ..node.clone() };
    let copy = scratch.join("copy");
    fs::create_dir_all(copy.join("etcd")).unwrap();
    for file in fs::read_dir(node.pki_dir.join("etcd")).unwrap().flatten() {
        fs::copy(file.path(), copy.join("etcd").join(file.file_name())).unwrap();
    }
    set_ca_end(&copy.join("etcd"), 4000);
    let begun = Journal::peek(&journal).unwrap().unwrap().state;
    write_journal_with_other_folder(&begun, &stale, &copy);
    let unseen = renew(&stale, &[]).await.expect_code(16);
    assert!(unseen.stderr.contains(&format!("{} serves another certificate", node.client_url())), "{}", unseen.stderr);

    runner_harness::running::end(&node.data_dir, Signal::KILL).await.unwrap();
    let stopped = renew(&node, &[]).await.expect_code(0);
    assert!(stopped.stderr.contains("if the member is stopped"), "{}", stopped.stderr);

    fs::remove_file(node.pki_dir.join("etcd/ca.key")).unwrap();
    let refused = renew(&node, &[]).await.expect_code(2);
    assert_eq!(refused.stderr.matches("ca.key is not on this node").count(), 1, "{}", refused.stderr);
}

/// Describes the running member as if its certificates were in `folder`.
fn write_journal_with_other_folder(state: &JournalState, node: &Node, folder: &Path) {
    let Beginning { plan, join, setup } = state.begun.clone().unwrap();
    let setup = setup.to_string().replace(node.pki_dir.to_str().unwrap(), folder.to_str().unwrap());
    let (before, data_dir) = state.before.clone().unwrap();
    let mut journal = Journal::open(&node.state_dir.join("n1/journal")).unwrap();
    let setup = serde_json::from_str(&setup).unwrap();
    journal.write(Record::Begun(Box::new(Beginning { plan, join, setup }))).unwrap();
    journal.write(Record::AddIntended { before, data_dir }).unwrap();
    journal.write(Record::Adopted { id: state.member().unwrap() }).unwrap();
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn every_minor_version_serves_renewed_certificates() {
    for binary in every_minor() {
        renew_beside(&Scratch::new(), &binary).await;
    }
}

#[tokio::test]
async fn certificates_of_another_tool_stay_and_its_command_is_named() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "n1", &newest(), Tls::On);
    runner_harness::write_ca(&scratch.join("ca"));
    write_node(&scratch.join("ca"), &node.pki_dir.join("etcd"), "n1", &[]);
    let server = node.pki_dir.join("etcd/server.crt");
    let before = fs::read(&server).unwrap();
    let folder = format!("--pki-dir={}", node.pki_dir.display());

    let refused = renew(&node, &[&folder]).await.expect_code(2);
    for name in ["etcd-server", "etcd-peer", "etcd-healthcheck-client"] {
        assert!(refused.stderr.contains(&format!("`kubeadm certs renew {name} --cert-dir=")), "{}", refused.stderr);
    }
    assert_eq!(fs::read(&server).unwrap(), before);
    assert_eq!(collect(&renew(&node, &[&folder, "--within=30d"]).await.expect_code(0), "issuedByRunner"), [false; 3]);
}
