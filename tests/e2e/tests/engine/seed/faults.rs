//! Tests of faults while a database is copied, and before the member has begun with the copy.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use etcd_client::Client;
use futures::future::join_all;
use runner_harness::{
    ClusterOptions, Family, Network, Node, RealMember, SOON, Scratch, Spawned, Stage, Tls, eventually,
    in_a_network_of_its_own, of_minor,
};
use rustix::process::Signal;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::joins::{same, seeded, slow, snapshots, stage};

/// If the source of a copy dies, the database is copied again from another member.
#[tokio::test]
async fn a_source_that_dies() {
    let mut stage = stage(3, &of_minor("3.7"), Tls::Off).await;
    let mut join = slow(&stage).await;
    let from = join.event("copy-progress", "", SOON).await["from"].as_str().expect("a name").to_owned();
    let source = stage.cluster.members.iter().position(|m| m.name == from).expect("it is there");
    stage.cluster.kill(source);
    stage.cluster.restart(source).await;
    let ended = join.finish(SOON).await.expect_code(0);
    assert!(ended.stdout.contains("copying again: "), "{}", ended.stdout);
    let other = ended.events_of("copy-progress").pop().expect("it went on");
    assert_ne!(other["from"], from.as_str());
    stage.assert_joined().await;
    same(&stage.cluster, &stage.node).await;
}

/// While its database is copied, a member cannot reuse free pages. The copy ends before the database has used up its quota.
#[tokio::test]
async fn a_source_that_fills_up() {
    const QUOTA: i64 = 70_000_000;
    // Each commit writes a whole leaf anew, so the growth depends on how the writes fall into batches. With a commit for
    // each write, a step is a few values, and the next status shows it.
    let extra = vec![format!("--quota-backend-bytes={QUOTA}"), "--backend-batch-limit=1".to_owned()];
    let stage = Stage::with(ClusterOptions { members: 1, binary: of_minor("3.7"), tls: Tls::Off, extra }).await;
    let mut client = stage.cluster.client().await;
    let mut fill_to = async |percent: i64| {
        while client.status().await.expect("it answers").db_size() * 100 < QUOTA * percent {
            client.put("fill", vec![b'x'; 200_000], None).await.expect("the cluster takes writes");
        }
    };
    fill_to(65).await;
    let mut join = stage.command();
    // At this rate the copy would take over ten minutes.
    join.args(["--seed=always", "--copy-rate=64Ki"]);
    let mut join = Spawned::start(join);
    join.event("copy-progress", "", SOON).await;
    fill_to(90).await;
    let ended = join.finish(SOON).await;
    assert!(ended.stdout.contains("has reached 90 % of its quota"), "{}", ended.stdout);
    client.put("after", "x", None).await.expect("the cluster takes writes");
    stage.assert_baseline().await;
}

/// A run that has changed nothing in the cluster is undone although the node's certificates are gone, as after `kubeadm
/// reset`.
#[tokio::test]
async fn a_copy_is_undone_without_the_certificates() {
    let stage = stage(1, &of_minor("3.7"), Tls::On).await;
    slow(&stage).await.kill();
    let copy = stage.node.data_dir.join("member.copy");
    assert!(copy.exists());
    let (there, aside) = (&stage.node.pki_dir, stage.node.pki_dir.with_extension("aside"));
    std::fs::rename(there, &aside).expect("it is the test's");
    let resumed = stage.node.resume().finish(SOON).await.expect_code(2);
    assert!(resumed.stderr.contains("is missing"), "{}", resumed.stderr);
    assert!(copy.exists());
    let ended = stage.node.rollback().finish(SOON).await.expect_code(0);
    assert!(
        ended.stderr.contains("it had not changed the cluster yet: its copy of the database is removed"),
        "{}",
        ended.stderr
    );
    assert!(!stage.node.data_dir.exists());
    std::fs::rename(&aside, there).expect("it is the test's");
    stage.joined_with(&[]).await.expect_code(0);
}

/// The second run would remove the first one's copy, and write its own in the same place.
#[tokio::test]
async fn another_run_with_the_same_data_directory_is_refused() {
    let stage = stage(1, &of_minor("3.7"), Tls::Off).await;
    let join = slow(&stage).await;
    let mut other = stage.another("other");
    (other.data_dir, other.state_dir) = (stage.node.data_dir.clone(), stage.node.state_dir.clone());
    let refused = async || {
        let join = Spawned::start(other.join(&stage.cluster.endpoints()));
        let ended = join.finish(SOON).await.expect_code(2);
        assert!(ended.stderr.contains("belongs to the unfinished join of new on this node"), "{}", ended.stderr);
        ended.stderr
    };
    assert!(refused().await.contains("wait until that join has ended"));
    join.kill();
    assert!(refused().await.contains("`runner rollback --name new --state-dir="));
    stage.node.rollback().finish(SOON).await.expect_code(0);
    Spawned::start(other.join(&stage.cluster.endpoints())).finish(SOON).await.expect_code(0);
}

/// A source keeps all old pages while it is copied, so a copy must not stand still because its operator pressed Ctrl-Z.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn ctrl_z_does_not_stop_a_copy() {
    let stage = stage(1, &of_minor("3.7"), Tls::Off).await;
    let join = slow(&stage).await;
    join.signal(Signal::TSTP);
    let ended = join.finish(SOON).await.expect_code(0);
    assert!(ended.stderr.contains("Ctrl-Z is ignored"), "{}", ended.stderr);
    stage.assert_joined().await;
}

/// A copy remains valid if the leader changes while it is made, because it has its own term.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_leader_that_hands_over() {
    let stage = stage(3, &of_minor("3.6"), Tls::Off).await;
    let join = slow(&stage).await;
    let leader = stage.cluster.leader().await;
    let mut next = stage.cluster.client_of((leader + 1) % 3).await;
    let next = next.status().await.expect("it answers").header().expect("a header").member_id();
    let mut client = stage.cluster.client_of(leader).await;
    let moved = async || client.clone().move_leader(next).await.map(drop).map_err(|error| error.to_string());
    eventually("another leader", SOON, moved).await;
    client = stage.cluster.client().await;
    client.put("after", "it", None).await.expect("the new leader takes writes");
    let ended = join.finish(SOON).await.expect_code(0);
    assert!(!ended.stdout.contains("copying again"), "{}", ended.stdout);
    stage.assert_joined().await;
    same(&stage.cluster, &stage.node).await;
}

/// Compacts the leader's log while the database is copied, so that it no longer reaches back to the copy. The leader
/// then sends its database, as to any member that was away for too long, and runner reports that.
async fn log_compacted(minor: &str) {
    let extra = ["--snapshot-count=200", "--snapshot-catchup-entries=100"].map(str::to_owned).to_vec();
    let stage = Stage::with(ClusterOptions { members: 1, binary: of_minor(minor), tls: Tls::Off, extra }).await;
    let join = slow(&stage).await;
    let client = stage.cluster.client().await;
    let write = async |from: usize| {
        let mut client = client.clone();
        for number in (from..1_000).step_by(20) {
            client.put(format!("later/{number}"), "x", None).await.expect("the cluster takes writes");
        }
    };
    join_all((0..20).map(write)).await;
    assert!(stage.node.data_dir.join("member.copy").exists(), "it still copies");
    let ended = join.finish(SOON).await.expect_code(0);
    assert!(ended.stdout.contains("\"copy-overtaken\""), "{}", ended.stdout);
    assert_eq!(snapshots(&stage.node), 2, "its own and the leader's");
    stage.assert_joined().await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_log_of_3_6_that_does_not_reach_back() {
    log_compacted("3.6").await;
}

#[tokio::test]
async fn a_log_of_3_7_that_does_not_reach_back() {
    log_compacted("3.7").await;
}

/// Runs a proxy in front of a member that flips one bit of what the member sends: once only, after this many bytes of
/// one connection.
async fn flip_a_bit(proxy: TcpListener, member: String, after: usize, flipped: Arc<AtomicBool>) {
    while let Ok((client, _)) = proxy.accept().await {
        let Ok(server) = TcpStream::connect(&member).await else { continue };
        let flipped = Arc::clone(&flipped);
        tokio::spawn(async move {
            let ((mut from_client, mut to_client), (mut from_server, mut to_server)) =
                (client.into_split(), server.into_split());
            let there = tokio::io::copy(&mut from_client, &mut to_server);
            let back = async {
                let (mut bytes, mut sent) = (vec![0; 16 << 10], 0);
                loop {
                    let count = from_server.read(&mut bytes).await?;
                    if count == 0 {
                        return std::io::Result::Ok(());
                    }
                    sent += count;
                    if sent > after && !flipped.swap(true, Ordering::Relaxed) {
                        bytes[count / 2] ^= 1;
                    }
                    to_client.write_all(&bytes[..count]).await?;
                }
            };
            tokio::select! { _ = there => {}, _ = back => {} }
        });
    }
}

/// The hash of the stream reveals a flipped bit, and the database is copied again.
#[tokio::test]
async fn a_bit_that_flips_on_the_way() {
    let proxy = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let advertised = format!("http://{}", proxy.local_addr().expect("it has one"));
    // If a flag is given twice, etcd uses the last one.
    let extra = vec![format!("--advertise-client-urls={advertised}")];
    let stage = Stage::with(ClusterOptions { members: 1, binary: of_minor("3.6"), tls: Tls::Off, extra }).await;
    stage.cluster.fill(4).await;
    let member = stage.cluster.members[0].client_url.trim_start_matches("http://").to_owned();
    let flipped = Arc::new(AtomicBool::new(false));
    let proxy = tokio::spawn(flip_a_bit(proxy, member, 2_000_000, Arc::clone(&flipped)));
    let mut join = stage.node.join(&[advertised]);
    join.args(["--seed", "always"]);
    let ended = Spawned::start(join).finish(SOON).await.expect_code(0);
    assert!(flipped.load(Ordering::Relaxed), "nothing came through it: {}", ended.stdout);
    assert!(ended.stdout.contains("copying again: "), "{}", ended.stdout);
    same(&stage.cluster, &stage.node).await;
    proxy.abort();
}

/// A runner can be killed while the copy becomes the member's data and while the member starts, which takes a few
/// milliseconds. The run can then be rolled back or resumed.
#[tokio::test]
async fn a_runner_that_was_killed_as_the_member_begins() {
    let stage = stage(1, &of_minor("3.6"), Tls::Off).await;
    let mut found = BTreeSet::new();
    for later in [Some(0), Some(4), Some(16), None] {
        let mut join = Spawned::start(seeded(&stage, &["--stability", "1m"]));
        join.event("step-started", "start-member", SOON).await;
        match later {
            Some(later) => tokio::time::sleep(Duration::from_millis(later)).await,
            None => {
                let member = stage.node.data_dir.join("member");
                eventually("a member", SOON, async || if member.exists() { Ok(()) } else { Err("not yet") }).await;
            }
        }
        join.kill();
        found.extend(["member.copy", "member"].into_iter().filter(|name| stage.node.data_dir.join(name).exists()));
        stage.node.rollback().finish(SOON).await.expect_code(0);
        stage.assert_baseline().await;
    }
    assert!(found.contains("member"), "one of them had begun: {found:?}");
    let mut join = Spawned::start(seeded(&stage, &["--stability", "2s"]));
    join.event("step-started", "start-member", SOON).await;
    tokio::time::sleep(Duration::from_millis(5)).await;
    join.kill();
    stage.node.resume().finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
}

/// A disk that is too small is noticed before anything is copied. If the disk fills up during the copy, only the copy
/// is lost.
#[tokio::test]
async fn a_disk_without_room() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scratch = Scratch::new();
    let mut network = Network::enter(&scratch, Family::V4);
    let (first, mut host) = (network.host(&scratch, "cp-1"), network.host(&scratch, "cp-2"));
    let mut voter = RealMember::on(&first, &of_minor("3.6"), scratch.path(), Tls::Off);
    voter.bootstrap(&[("cp-1".to_owned(), voter.peer_url.clone())], "new");
    voter.start_on(&first);
    let mut node = Node::on(&host, &scratch, &of_minor("3.6"), Tls::Off);
    let disk = scratch.join("cp-2/disk");
    // The disk has room for twice the database and for two segments of etcd's log.
    host.small_disk(&disk, 160);
    node.data_dir = disk.join("data");
    let ballast = host.path(&disk.join("ballast"));
    let filled = |megabytes: usize| std::fs::write(&ballast, vec![0; megabytes << 20]);
    let client = async || Client::connect([&voter.client_url], None).await;
    eventually("the voter to serve", SOON, async || {
        let mut client = client().await.map_err(|e| e.to_string())?;
        client.put("large", vec![b'x'; 1_000_000], None).await.map(drop).map_err(|e| e.to_string())
    })
    .await;
    for number in 0..6 {
        let mut client = client().await.expect("it served");
        client.put(format!("large/{number}"), vec![b'x'; 1_000_000], None).await.expect("it takes writes");
    }
    let join = |arguments: &[&str]| {
        let mut join = node.join(&[voter.client_url.clone()]);
        join.args(arguments);
        Spawned::start(host.command(&join))
    };
    let (always, auto) = (["--seed=always", "--copy-rate=1Mi"], ["--seed=auto", "--copy-rate=1Mi"]);

    filled(100).expect("there is room");
    let refused = join(&always).finish(SOON).await.expect_code(10);
    assert!(refused.stdout.contains("are free for") && !refused.stdout.contains("--seed never"), "{}", refused.stdout);
    // Without a copy the database needs room, too.
    let refused = join(&["--seed=never"]).finish(SOON).await.expect_code(10);
    assert!(refused.stdout.contains("disk-below-database"), "{}", refused.stdout);

    filled(0).expect("it is there");
    let mut copying = join(&auto);
    copying.event("copy-progress", "", SOON).await;
    assert!(filled(200).is_err(), "the disk is full");
    let refused = copying.finish(SOON).await.expect_code(10);
    for code in ["copy-given-up", "disk-below-database"] {
        assert!(refused.stdout.contains(code), "{}", refused.stdout);
    }

    filled(0).expect("it is there");
    let mut copying = join(&always);
    copying.event("copy-progress", "", SOON).await;
    assert!(filled(200).is_err(), "the disk is full");
    let ended = copying.finish(SOON).await.expect_code(15);
    assert!(ended.stdout.contains("nothing was changed"), "{}", ended.stdout);
    assert!(!host.path(&node.data_dir).exists(), "nothing of the copy is left");
    let list = client().await.expect("it serves").member_list().await.expect("a list");
    assert_eq!(list.members().len(), 1);

    // A copy that is complete needs no room for the database again, only for the next segment of the log.
    filled(0).expect("it is there");
    let mut copying = join(&always);
    let progress = copying.event("copy-progress", "", SOON).await;
    let database = progress["bytesTotal"].as_u64().expect("a number").div_ceil(1 << 20);
    filled(usize::try_from(29 - database).expect("a small number")).expect("there is room");
    copying.finish(SOON).await.expect_code(0);
}
