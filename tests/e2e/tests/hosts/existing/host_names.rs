//! Host names in a new member's URLs.

use std::process::Command;

use runner_harness::{Family, Network, Node, Scratch, Tls, in_a_network_of_its_own, newest};

use super::{expect, write_hosts};

#[tokio::test]
async fn a_name_is_resolved_before_the_member_is_added() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scratch = Scratch::new();
    let mut network = Network::enter(&scratch, Family::V4);
    let first = network.host(&scratch, "e1");
    let mut host = network.host(&scratch, "e2");
    let names = format!("{} voter.test\n{} own.test t\n{} nat.test", first.address(), host.address(), network.address());
    write_hosts(&mut host, &scratch, &names);
    let voter = Node::on(&first, &scratch, &newest(), Tls::Off);
    let node = Node::on(&host, &scratch, &newest(), Tls::Off);
    expect(first.command(&voter.init()), 0, "serves at").await;

    let endpoints = [voter.client_url()];
    let named = |mut command: Command, peer: &str, clients: &[&str]| {
        command.arg(format!("--peer-url=http://{peer}:2380"));
        command.args(clients.iter().zip([2379, 2479]).map(|(name, port)| format!("--client-url=http://{name}:{port}")));
        host.command(&command)
    };
    let rows: [(&str, &[&str], i32, &str); 7] = [
        ("unknown.test", &["own.test"], 10, "unknown.test:2380 cannot be resolved"),
        ("own.test", &["unknown.test"], 10, "unknown.test:2379 cannot be resolved"),
        ("voter.test", &["own.test"], 10, ":2380, which belongs to the member e1"),
        ("own.test", &["voter.test"], 10, ":2379, which belongs to the member e1"),
        ("nat.test", &["own.test"], 0, "not an address of this node"),
        ("own.test", &["own.test", "unknown.test"], 0, "cannot be resolved"),
        // The letter is in the scheme, too.
        // The warning is that of --insecure.
        ("own.test", &["t"], 0, ": 1 warning"),
    ];
    for (peer, clients, code, text) in rows {
        expect(named(node.check(&endpoints), peer, clients), code, text).await;
    }
    expect(named(node.join_for_people(&endpoints), "voter.test", &["voter.test"]), 10, "the name voter.test").await;
    expect(named(node.init(), "unknown.test", &["unknown.test"]), 2, "cannot be resolved").await;
    assert_eq!(voter.client().await.member_list().await.unwrap().members().len(), 1);
    assert!(!node.data_dir.exists());
}
