//! A member is replaced on its own node, after the node got a new disk.

use runner_harness::{Stage, Tls, newest};

use super::machine::{Kind, Machine, run};

/// With a copy that lists the old member, etcd would ask its own peer port for that member's hash.
#[tokio::test]
async fn a_pod_at_the_same_address_does_not_wait_for_itself() {
    let mut stage = Stage::set(3, &newest(), Tls::On).await;
    stage.cluster.make_leader(0).await;
    stage.cluster.kill(2);
    stage.node.peer_port = stage.cluster.members[2].peer_url.rsplit(':').next().unwrap().parse().unwrap();
    let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), Kind::Pod);

    let mut replace = machine.with_launcher(stage.node.joining("replace", &stage.cluster.endpoints()));
    replace.args(["m3", "--yes"]);
    let replaced = run(replace, 0).await;
    assert!(!machine.log().contains("failed hash kv request"), "{}", replaced.stderr);
    assert!(!replaced.stderr.contains("runner leave"), "that would remove the new member: {}", replaced.stderr);
}
