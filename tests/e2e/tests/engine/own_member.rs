//! Commands without connection flags, on a node that runner has set up.

use runner_harness::{CHEAP_LOGIN_FLAG, Finished, Node, SOON, Scratch, Spawned, Stage, Tls, eventually, newest, running};
use rustix::process::Signal;
use serde_json::Value;

/// Runs a command that is told only the node's state folder.
pub(super) async fn run_on(node: &Node, subcommand: &str, arguments: &[&str]) -> Finished {
    let mut command = node.command(subcommand);
    command.args(arguments).arg("--output=json");
    Spawned::start(command).finish(SOON).await
}

pub(super) async fn kill_etcd(node: &Node) {
    running::end(&node.data_dir, Signal::KILL).await.expect("it runs");
}

async fn count_members(node: &Node) -> usize {
    let status: Value = serde_json::from_str(&run_on(node, "status", &[]).await.expect_code(0).stdout).unwrap();
    status["members"].as_array().unwrap().len()
}

#[tokio::test]
async fn the_first_node_finds_later_members_even_when_its_own_is_down() {
    let scratch = Scratch::new();
    let first = Node::plan(&scratch, "first", &newest(), Tls::On);
    Spawned::start(first.init()).finish(SOON).await.expect_code(0);
    assert_eq!(count_members(&first).await, 1);

    let mut watch = first.command("watch");
    watch.args(["--all", "--output=json"]);
    let mut watch = Spawned::start(watch);
    for name in ["second", "third"] {
        let mut join = Node::plan(&scratch, name, &newest(), Tls::On).with_ca_of(&first.pki_dir).join(&[first.client_url()]);
        join.arg("--standby");
        Spawned::start(join).finish(SOON).await.expect_code(0);
        watch.event_that("the promotion", SOON, |event| event["message"] == format!("{name} is a voter")).await;
    }
    watch.kill();

    kill_etcd(&first).await;
    let file = scratch.join("copy.db");
    eventually("a new leader", SOON, async || {
        let saved = run_on(&first, "snapshot", &[file.to_str().unwrap()]).await;
        if saved.code() == Some(0) { Ok(()) } else { Err(saved.stderr) }
    })
    .await;
    assert_eq!(count_members(&first).await, 3);
    run_on(&first, "remove", &["first", "--yes"]).await.expect_code(0);
    assert_eq!(count_members(&first).await, 2);
}

#[tokio::test]
async fn another_cluster_at_the_remembered_address_is_not_used() {
    let scratch = Scratch::new();
    let old = Node::plan(&scratch, "old", &newest(), Tls::Off);
    Spawned::start(old.init()).finish(SOON).await.expect_code(0);
    kill_etcd(&old).await;
    let new = Node { client_port: old.client_port, ..Node::plan(&scratch, "new", &newest(), Tls::Off) };
    Spawned::start(new.init()).finish(SOON).await.expect_code(0);

    let said = run_on(&old, "remove", &["new", "--yes"]).await.expect_code(13).stderr;
    assert!(said.contains("another cluster answers"), "{said}");
}

#[tokio::test]
async fn a_kubeconfig_that_does_not_answer_is_not_replaced_by_this_nodes_cluster() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    let kubeconfig = serde_json::json!({
        "current-context": "other",
        "contexts": [{ "name": "other", "context": { "cluster": "other" } }],
        "clusters": [{ "name": "other", "cluster": { "server": format!("http://127.0.0.1:{}", runner_harness::free_port()) } }],
    });
    let mut remove = stage.node.command("remove");
    remove.args(["new", "--yes"]).env("KUBECONFIG", stage.cluster.scratch.write("other.conf", kubeconfig.to_string()));
    Spawned::start(remove).finish(SOON).await.expect_code(13);
    assert_eq!(count_members(&stage.node).await, 2);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn later_members_are_found_without_client_urls_in_the_database() {
    let scratch = Scratch::new();
    let oldest = runner_harness::etcd_versions().into_iter().find(|etcd| etcd.minor() == "3.5").unwrap();
    let first = Node::plan(&scratch, "first", &oldest, Tls::Off);
    Spawned::start(first.init()).finish(SOON).await.expect_code(0);
    for number in [2, 3] {
        let planned = Node::plan(&scratch, &format!("n{number}"), &oldest, Tls::Off);
        let node = Node { address: [127, 0, 0, number].into(), client_port: first.client_port, ..planned };
        Spawned::start(node.join(&[first.client_url()])).finish(SOON).await.expect_code(0);
    }
    running::end(&first.data_dir, Signal::TERM).await.unwrap();
    eventually("a status", SOON, async || {
        let status = run_on(&first, "status", &[]).await;
        if status.code() == Some(0) { Ok(()) } else { Err(status.stderr) }
    })
    .await;
}

#[tokio::test]
async fn a_repeated_init_stores_the_user() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "first", &newest(), Tls::Off);
    let build_init = || {
        let mut init = node.init();
        init.arg(format!("--etcd-arg={CHEAP_LOGIN_FLAG}"));
        init
    };
    Spawned::start(build_init()).finish(SOON).await.expect_code(0);
    let mut client = node.client().await;
    client.user_add("root", "secret", None).await.unwrap();
    client.user_grant_role("root", "root").await.unwrap();
    client.auth_enable().await.unwrap();
    run_on(&node, "status", &[]).await.expect_code(13);

    let mut init = build_init();
    init.args(["--user=root", "--password-file"]).arg(scratch.write("password", "secret"));
    Spawned::start(init).finish(SOON).await.expect_code(0);
    assert_eq!(count_members(&node).await, 1);
}
