//! Follows the manual's steps after two of three voters are lost, on a node that runner has joined.

use std::fs;
use std::path::Path;
use std::process::Command;

use runner_harness::running::end;
use runner_harness::{Finished, Node, SOON, Scratch, Spawned, Tls, etcd_versions, eventually, newest};
use rustix::process::Signal;
use serde_json::Value;

const KEY: &str = "written-before-the-loss";

async fn run(command: Command) -> Finished {
    Spawned::start(command).finish(SOON).await
}

/// Founds a cluster of three voters with one key in it. The last node is the one that survives.
async fn start_cluster(scratch: &Scratch) -> [Node; 3] {
    let first = Node::plan(scratch, "a", &newest(), Tls::On);
    run(first.init()).await.expect_code(0);
    let [second, third] = ["b", "c"].map(|name| Node::plan(scratch, name, &newest(), Tls::On).with_ca_of(&first.pki_dir));
    for node in [&second, &third] {
        run(node.join(&[first.client_url()])).await.expect_code(0);
    }
    third.client().await.put(KEY, "kept", None).await.expect("a quorum");
    [first, second, third]
}

async fn assert_has_key(node: &Node) {
    let read = async || node.client().await.get(KEY, None).await.map_err(|error| error.to_string());
    assert_eq!(eventually("a linearizable read", SOON, read).await.kvs()[0].value(), b"kept");
}

/// Stops the node's etcd, and returns its arguments.
async fn stop(node: &Node) -> Vec<String> {
    end(&node.data_dir, Signal::KILL).await.expect("it runs")
}

fn move_aside(folder: &Path) {
    fs::rename(folder, folder.with_extension("old")).expect("it exists");
}

/// Waits until `runner status`, without connection flags, shows this many members.
async fn wait_for_members(node: &Node, count: usize) {
    eventually("the members", SOON, async || {
        let mut command = node.command("status");
        command.arg("--output=json");
        let shown = run(command).await;
        let status: Value = serde_json::from_str(&shown.stdout).map_err(|error| error.to_string())?;
        let is_complete = status["members"].as_array().is_some_and(|members| members.len() == count);
        if is_complete { Ok(()) } else { Err(shown.stdout) }
    })
    .await;
}

/// Joins the lost nodes to the survivor's new cluster, and asserts that each has the key.
async fn join_again(lost: [&Node; 2], survivor: &Node) {
    for node in lost {
        move_aside(&node.data_dir);
        run(node.join(&[survivor.client_url()])).await.expect_code(0);
        assert_has_key(node).await;
    }
    wait_for_members(survivor, 3).await;
}

/// Returns the manual's command that restores a snapshot, filled in for this node.
fn restore_command(snapshot: &Path, node: &Node) -> Command {
    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/recovery.md")).unwrap();
    let arguments = page.split("```").find_map(|block| block.strip_prefix("sh\n   etcdutl ")).expect("the command");
    let fill = |word: &str| match word {
        "SNAPSHOT" => snapshot.display().to_string(),
        "DATA_DIR" => node.data_dir.display().to_string(),
        _ => word.replace("NAME", &node.name).replace("PEER_URL", &node.peer_url()),
    };
    let mut tools = etcd_versions().into_iter().map(|etcd| etcd.path.with_file_name("etcdutl"));
    let mut command = Command::new(tools.find(|tool| tool.exists()).expect("Debian's etcd comes with it"));
    command.args(arguments.split_whitespace().filter(|word| *word != "\\").map(fill));
    command
}

#[tokio::test]
async fn a_cluster_is_rebuilt_from_the_survivors_data() {
    let scratch = Scratch::new();
    let [a, b, survivor] = start_cluster(&scratch).await;
    stop(&a).await;
    stop(&b).await;
    // Not killed: etcd buffers its commit index, and the forced start drops the entries beyond it.
    let arguments = end(&survivor.data_dir, Signal::TERM).await.expect("it runs");

    let mut command = Command::new(&survivor.binary.path);
    command.args(arguments).arg("--force-new-cluster");
    let forced = Spawned::start(command);
    wait_for_members(&survivor, 1).await;
    end(&survivor.data_dir, Signal::TERM).await.expect("it runs");
    drop(forced);
    run(survivor.command("start")).await.expect_code(0);
    assert_has_key(&survivor).await;

    join_again([&a, &b], &survivor).await;
}

#[tokio::test]
async fn a_cluster_is_rebuilt_from_a_snapshot() {
    let scratch = Scratch::new();
    let [a, b, survivor] = start_cluster(&scratch).await;
    for node in [&a, &b] {
        // A linearizable read shows that whichever member is saved has the key.
        assert_has_key(node).await;
    }
    let snapshot = scratch.join("snapshot.db");
    let mut save = survivor.command("snapshot");
    save.arg(&snapshot);
    run(save).await.expect_code(0);
    for node in [&a, &b, &survivor] {
        stop(node).await;
    }

    move_aside(&survivor.data_dir);
    run(restore_command(&snapshot, &survivor)).await.expect_code(0);
    fs::rename(survivor.state_dir.join(&survivor.name), scratch.join("old-state")).expect("it exists");
    run(survivor.init()).await.expect_code(0);
    wait_for_members(&survivor, 1).await;

    join_again([&a, &b], &survivor).await;
}
