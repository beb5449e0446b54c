//! An operator takes a partition for a power cut, and recovers the node that is cut off.

use std::process::Command;
use std::time::Instant;

use runner_core::code::Code;
use runner_harness::running::ended;
use runner_harness::{
    EtcdBinary, Family, Finished, Host, Network, Node, SOON, Scratch, Spawned, Tls, at_once, eventually, find_etcdutl,
    in_a_network_of_its_own, minors_of_tier, note,
};

const WRITE_COUNT: i64 = 20;

async fn run(host: &Host, mut command: Command, flags: &[&str]) -> Finished {
    command.args(flags);
    Spawned::start(host.command(&command)).finish(SOON).await
}

async fn heal_after_a_recovery(etcd: EtcdBinary, is_from_snapshot: bool) {
    let scratch = Scratch::new();
    let mut network = Network::enter(&scratch, Family::V4);
    let hosts = ["a", "b", "c"].map(|name| network.host(&scratch, name));
    let [a, b, c] = hosts.each_ref().map(|host| Node::on(host, &scratch, &etcd, Tls::On));
    run(&hosts[0], a.init(), &[]).await.expect_code(0);
    let [b, c] = [b, c].map(|node| node.with_ca_of(&a.pki_dir));
    for (host, node) in hosts[1..].iter().zip([&b, &c]) {
        run(host, node.join(&[a.client_url()]), &[]).await.expect_code(0);
    }
    let snapshot = scratch.join("snapshot.db").display().to_string();
    run(&hosts[2], c.command("snapshot"), &[&snapshot]).await.expect_code(0);

    hosts[2].partition();
    let etcdutl = format!("--etcdutl={}", find_etcdutl().display());
    let source = if is_from_snapshot { &["--ignore-newer", "--snapshot", &snapshot][..] } else { &[] };
    run(&hosts[2], c.command("recover"), &[&["--yes", &etcdutl], source].concat()).await.expect_code(0);
    for number in 0..WRITE_COUNT {
        eventually("a write", SOON, async || a.client().await.put(format!("newer/{number}"), "", None).await).await;
    }
    hosts[2].heal();
    let healed = Instant::now();
    ended(&a.data_dir).await;
    ended(&b.data_dir).await;
    note(&format!("etcd {}: both old members had ended {:.1?} after the network healed", etcd.version, healed.elapsed()));

    let status = run(&hosts[0], a.command("status"), &[]).await.stdout;
    assert!(status.contains("[writes-left-behind]"), "{status}");
    let leave = run(&hosts[0], a.command("leave"), &["--after-recovery", "--endpoints", &c.client_url()]).await;
    leave.expect_refusal(Code::WritesWouldBeLost);

    hosts[2].partition();
    for (host, node) in hosts.iter().zip([&a, &b]) {
        run(host, node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    }
    let options = Some(etcd_client::GetOptions::new().with_prefix());
    let kept = eventually("a read", SOON, async || a.client().await.get("newer/", options.clone()).await).await;
    assert_eq!(kept.count(), WRITE_COUNT);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn the_other_side_stops_when_the_network_heals_and_keeps_its_writes() {
    if in_a_network_of_its_own() {
        for is_from_snapshot in [false, true] {
            at_once(minors_of_tier(), async |etcd| heal_after_a_recovery(etcd, is_from_snapshot).await);
        }
    }
}
