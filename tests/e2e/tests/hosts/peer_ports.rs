//! Tests of nodes that the members would not accept at their peer ports: they are refused before the cluster is changed.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use runner_harness::{
    Family, Finished, Host, Network, Node, SOON, Scratch, Spawned, Tls, in_a_network_of_its_own, newest, write_node,
};

/// A second address of the joining node.
const VIRTUAL: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 99);

/// A cluster of one voter, and a node on another host that is to join it.
struct Scene {
    voter: Node,
    node: Node,
    host: Host,
    _hosts: (Host, Network),
    scratch: Scratch,
}

impl Scene {
    async fn set() -> Self {
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let (first, host) = (network.host(&scratch, "cp-1"), network.host(&scratch, "cp-2"));
        let voter = Node::on(&first, &scratch, &newest(), Tls::On);
        Spawned::start(first.command(&voter.init())).finish(SOON).await.expect_code(0);
        let node = Node::on(&host, &scratch, &newest(), Tls::On).with_ca_of(&voter.pki_dir);
        Self { voter, node, host, _hosts: (first, network), scratch }
    }

    async fn joined(&self) -> Finished {
        let join = self.node.join_for_people(&[self.voter.client_url()]);
        Spawned::start(self.host.command(&join)).finish(SOON).await
    }

    async fn members(&self) -> usize {
        self.voter.client().await.member_list().await.expect("the voter answers").members().len()
    }
}

/// Members accept a certificate only from an address that it names, and the routes choose from which address a node
/// connects.
#[tokio::test]
async fn a_node_that_connects_from_another_address() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set().await;
    scene.host.connect_from(VIRTUAL);
    let certificates = scene.node.pki_dir.join("etcd");
    write_node(&scene.voter.pki_dir.join("etcd"), &certificates, "cp-2", &[scene.node.address]);
    let refused = scene.joined().await.expect_code(10);
    let why = format!("it refuses connections from {VIRTUAL}, because {} does not name it", peer(&certificates));
    assert!(refused.stderr.contains(&why), "{}", refused.stderr);
    assert_eq!(scene.members().await, 1, "nothing was changed");
    // The certificate that runner issues itself names the address.
    for file in ["peer.crt", "peer.key"] {
        fs::remove_file(certificates.join(file)).expect("it is there");
    }
    scene.joined().await.expect_code(0);
    assert_eq!(scene.members().await, 2);
}

fn peer(certificates: &Path) -> String {
    certificates.join("peer.crt").display().to_string()
}

/// A firewall that lets clients through and peers not.
#[tokio::test]
async fn a_node_that_does_not_reach_the_peer_port() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set().await;
    scene.host.cut_port(2380);
    let refused = scene.joined().await.expect_code(10);
    assert!(refused.stderr.contains("no voter accepts this node at its peer port"), "{}", refused.stderr);
    assert!(refused.stderr.contains("open the members' peer ports"), "{}", refused.stderr);
    assert_eq!(scene.members().await, 1, "nothing was changed");
    scene.host.mend_port(2380);
    scene.joined().await.expect_code(0);
}

/// etcd keeps the peer URL of its first start, which may have been with its defaults.
#[tokio::test]
async fn a_voter_listed_as_localhost_is_not_taken_for_a_firewall() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set().await;
    let mut client = scene.voter.client().await;
    let id = client.member_list().await.expect("the voter answers").members()[0].id();
    client.member_update(id, ["http://localhost:2380".to_owned()]).await.expect("it has a quorum");
    let said = scene.joined().await.expect_code(10).stderr;
    let update = format!("`etcdctl member update {id:x} --peer-urls={}", scene.voter.peer_url());
    assert!(said.contains(&update) && !said.contains("open the members' peer ports"), "{said}");
}

/// The default route is on a public network, and the members use a private one.
#[tokio::test]
async fn a_node_with_two_networks_joins_at_the_members_one() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set().await;
    for change in ["link add public up type bridge", "address add 192.0.2.4/24 dev public", "route add default dev public"] {
        Spawned::start(scene.host.command(Command::new("ip").args(change.split(' ')))).finish(SOON).await.expect_code(0);
    }
    let join = async |address: &str| {
        let mut command = scene.node.command("join");
        command.args([
            "--launcher=process",
            "--name=cp-2",
            "--endpoints",
            &scene.voter.client_url(),
            "--advertise-address",
            address,
        ]);
        command.arg("--etcd").arg(&scene.node.binary.path);
        command.arg("--data-dir").arg(&scene.node.data_dir).arg("--pki-dir").arg(&scene.node.pki_dir);
        Spawned::start(scene.host.command(&command)).finish(SOON).await
    };
    let private = scene.node.address.to_string();
    let certificate = scene.node.pki_dir.join("etcd/peer.crt");

    let config = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\ncontrolPlane: {}\n";
    let mut command = scene.node.command("join");
    command
        .args(["--launcher=process", "--name=cp-2", "--endpoints", &scene.voter.client_url(), "--etcd"])
        .arg(&scene.node.binary.path);
    command.arg("--data-dir").arg(&scene.node.data_dir).arg("--pki-dir").arg(&scene.node.pki_dir);
    command.arg("--config").arg(scene.scratch.write("join.yaml", config));
    let refused = Spawned::start(scene.host.command(&command)).finish(SOON).await.expect_code(2);
    assert!(refused.stderr.contains(&private) && !certificate.exists(), "{}", refused.stderr);

    // A mistyped address leaves certificates that do not fit the right one.
    join("10.77.0.200").await.expect_code(10);
    assert!(certificate.exists());
    let ca = fs::read(scene.node.pki_dir.join("etcd/ca.crt")).unwrap();
    join(&private).await.expect_code(0);
    assert_eq!((scene.members().await, fs::read(scene.node.pki_dir.join("etcd/ca.crt")).unwrap()), (2, ca));
}
