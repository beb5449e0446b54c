//! The cluster's history outlives its nodes and its quorum.

use std::fs;

use etcd_client::{GetOptions, MemberAddOptions};
use runner_core::cluster::history::ClusterHistory;
use runner_core::diagnosis::Origin;
use runner_core::policy::summary::Author;
use runner_harness::running::end;
use runner_harness::{MockServer, Node, Reply, SOON, Scratch, Tls, eventually, free_port, newest};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::run;
use super::survivors::{found, kill, save_snapshot};
use crate::released::schemas::RECORD;

async fn read_history(node: &Node, flags: &[&str]) -> Value {
    let printed = run(node.command("history"), &[flags, &["--output=json"]].concat()).await.expect_code(0);
    serde_json::from_str(&printed.stdout).unwrap()
}

fn list_fields(history: &Value, pointer: &str) -> Value {
    history["entries"].as_array().unwrap().iter().map(|entry| json!(entry.pointer(pointer))).collect()
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_new_node_knows_who_has_replaced_all_old_ones() {
    let scratch = Scratch::new();
    let old = found(&scratch, ["a", "b", "c"]).await;
    let new = ["d", "e", "f"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    let (first, later) = ([old[2].client_url()], [new[0].client_url()]);
    run(new[0].joining("replace", &first), &["a", "--yes", "--label=ticket=1"]).await.expect_code(0);

    let client = new[0].client().await;
    let id = client.clone().member_list().await.unwrap().members().iter().find(|it| it.name() == "b").unwrap().id();
    eventually("the removal", SOON, async || client.clone().member_remove(id).await).await;
    eventually("a leader", SOON, async || client.clone().get("key", None).await).await;
    run(new[1].join(&later), &["--label=ticket=2"]).await.expect_code(0);
    run(new[2].joining("replace", &later), &["c", "--yes", "--label=ticket=3"]).await.expect_code(0);
    for node in &old {
        let _ = end(&node.data_dir, Signal::KILL).await;
        fs::remove_dir_all(&node.data_dir).and_then(|()| fs::remove_dir_all(&node.state_dir)).unwrap();
    }

    let (history, user) = (read_history(&new[1], &[]).await, Author::current().user);
    assert_eq!(list_fields(&history, "/operation"), json!(["join", "join", "replace", "unrecorded", "join", "replace"]));
    assert_eq!(list_fields(&history, "/labels/ticket"), json!([null, null, "1", null, "2", "3"]));
    assert_eq!(list_fields(&history, "/author/user"), json!([user, user, user, null, user, user]));
}

#[tokio::test]
async fn it_is_read_without_a_quorum_and_from_a_snapshot_and_has_the_recovery() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let (before, snapshot) = (read_history(&b, &[]).await, save_snapshot(&scratch, &a, "snapshot.db").await);
    assert_eq!(read_history(&a, &["--snapshot", &snapshot]).await, before);
    let add = async || {
        let (url, learner) = (format!("http://127.0.0.1:{}", free_port()), MemberAddOptions::new().with_is_learner());
        a.client().await.member_add([url], Some(learner)).await
    };
    eventually("another tool's learner", SOON, add).await;
    kill(&b).await;
    let alone = read_history(&a, &[]).await;
    assert!(alone["entries"] == before["entries"] && alone["warnings"][0].is_string(), "{alone:#}");

    let pager = MockServer::start(scratch.path(), Reply::new(200, "")).await;
    let http = json!({ "hosts": ["127.0.0.1"], "ports": [pager.port], "methods": ["POST"], "caFile": "ca.crt", "privateNetworks": ["127.0.0.1/32"] });
    let webhook =
        json!({ "source": "builtin:webhook", "grants": { "http": [http], "secrets": { "url": { "env": "HOOK" } } } });
    let policy = json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": "own" }, "spec": { "plugins": [webhook] } });
    let mut recover = a.command("recover");
    recover
        .env("RUNNER_POLICY", scratch.write("own.yaml", policy.to_string()))
        .env("HOOK", format!("https://127.0.0.1:{}/", pager.port));
    run(recover, &["--yes", "--bump-revision=0"]).await.expect_code(0);
    let told: Value = serde_json::from_slice(&pager.requests(200).pop().unwrap().body).unwrap();
    assert_eq!(
        json!([told["operation"], told["outcome"], told["author"]["user"], told["policies"][0]["name"]]),
        json!(["recover", "recovered", Author::current().user, "own"])
    );
    let records = a.records();
    records.iter().for_each(|record| RECORD.assert_accepts(record));
    assert!(records.len() == 2 && records.iter().all(|record| record["changed"] == true), "{records:#?}");

    let after = read_history(&a, &[]).await;
    assert_eq!(
        (list_fields(&after, "/outcome"), &after["difference"]),
        (json!(["joined", null, "recovered"]), &Value::Null)
    );
    let read_revision = async |prefix| {
        a.client().await.get(prefix, Some(GetOptions::new().with_prefix())).await.unwrap().kvs()[0].mod_revision()
    };
    assert_eq!(read_revision(ClusterHistory::PREFIX).await, read_revision(Origin::KEY_PREFIX).await);
}
