//! The cluster remembers the changes of its policies, and those that have got past them.

use std::os::unix::fs::PermissionsExt as _;

use etcd_client::AlarmType;
use runner_core::cluster::Cluster as _;
use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryEntry, MAX_ENTRIES};
use runner_etcd::EtcdCluster;
use runner_harness::{MockServer, Reply, SOON, Spawned, Stage, Tls, free_port, http_get, minors_of_tier, newest};
use serde_json::{Value, json};

use super::{FREEZE, make_command, run, show, start, write_policy};

async fn read_json(stage: &Stage, subcommand: &str) -> Value {
    serde_json::from_str(&run(stage, None, &[subcommand]).await.expect_code(0).stdout).unwrap()
}

#[tokio::test]
async fn a_change_by_another_tool_is_told_and_an_override_is_kept() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let freeze = write_policy(scratch, "freeze", FREEZE);
    for _ in 0..2 {
        run(&stage, None, &["policy", "apply", show(&freeze), "--yes"]).await.expect_code(0);
    }
    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    assert_eq!(read_json(&stage, "status").await["history"]["difference"]["operation"], "unrecorded");
    assert_eq!(read_json(&stage, "history").await["entries"].as_array().unwrap().len(), 1);

    let pager = MockServer::start(scratch.path(), Reply::new(200, "")).await;
    let (port, address) = (pager.port, format!("127.0.0.1:{}", free_port()));
    let url = scratch.write("url", format!("https://127.0.0.1:{port}/hook"));
    std::fs::set_permissions(url, std::fs::Permissions::from_mode(0o600)).unwrap();
    let http = json!({ "hosts": ["127.0.0.1"], "ports": [port], "methods": ["POST"], "caFile": "ca.crt", "privateNetworks": ["127.0.0.1/32"] });
    let webhook =
        json!([{ "source": "builtin:webhook", "grants": { "http": [http], "secrets": { "url": { "file": "url" } } } }]);
    let own = write_policy(scratch, "own", &format!(" {webhook}"));
    let _watcher = start(&stage, Some(&own), &["watch", "--all", "--health-address", &address]);
    assert!(String::from_utf8_lossy(&pager.wait_for(1, 200).await[0].body).contains(&id));
    let (_, page) = http_get(&address, "/metrics").await.unwrap();
    assert!(page.contains(r#"runner_unrecorded_change{etcd_cluster="etcd"} 1"#), "{page}");

    run(&stage, None, &["remove", &id, "--yes"]).await.expect_code(11);
    run(&stage, None, &["remove", &id, "--yes", "--override-policy=INC-1"]).await.expect_code(0);
    for line in [&["delete", "freeze", "--yes"][..], &["require", show(&own)], &["require", "--lift"]] {
        run(&stage, Some(&own), &[&["policy"], line].concat()).await.expect_code(0);
    }
    let entries = &read_json(&stage, "history").await["entries"];
    let outcomes = Value::from_iter(entries.as_array().unwrap().iter().map(|entry| entry["outcome"].clone()));
    assert_eq!(outcomes, json!(["stored", null, "removed", "deleted", "required", "lifted"]));
    assert_eq!((&entries[2]["overrideReason"], &entries[2]["policies"]), (&json!("INC-1"), &entries[3]["endedPolicies"]));
    assert_eq!(read_json(&stage, "status").await["history"]["lastChange"], entries[2]);

    let bodies = pager.requests(200).into_iter().map(|request| serde_json::from_slice::<Value>(&request.body).unwrap());
    let told = Vec::from_iter(bodies.filter(|body| body["operation"] == "policy"));
    assert_eq!(Value::from_iter(told.iter().map(|body| body["outcome"].clone())), json!(["deleted", "required", "lifted"]));
    assert_eq!((&told[0]["author"], &told[0]["policies"]), (&entries[3]["author"], &entries[3]["endedPolicies"]));

    let table = Spawned::start(make_command(&stage, &["history"])).finish(SOON).await.expect_code(0).stdout;
    let removal = table.lines().nth(3).unwrap();
    assert!([&id, "INC-1", entries[2]["author"]["host"].as_str().unwrap()].iter().all(|it| removal.contains(it)), "{table}");
}

#[tokio::test]
async fn it_stays_within_its_limit_and_stops_no_removal_from_a_full_database() {
    for etcd in minors_of_tier() {
        let stage = Stage::set(1, &etcd, Tls::Off).await;
        let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
        let (client, endpoint) = (EtcdCluster::new(None).unwrap(), &stage.cluster.endpoints()[0]);
        let entry = HistoryEntry::of_command(EntryKind::Join, "joined", &client.member_list(endpoint).await.unwrap());
        for _ in 0..=MAX_ENTRIES / 100 {
            let before = ClusterHistory::read_recent(&client, endpoint).await.unwrap();
            let mut after = before.clone();
            (0..100).for_each(|_| after.append(entry.clone()));
            let write = before.plan_write(&after).unwrap();
            assert!(client.write_history(endpoint, &write).await.unwrap().is_some());
            assert_eq!(client.write_history(endpoint, &write).await, Ok(None));
        }
        let kept = client.read_history(endpoint, ClusterHistory::MAX_KEYS).await.unwrap();
        assert!(kept.entries.into_keys().eq(100..100 + MAX_ENTRIES));

        stage.cluster.raise_alarm(0, AlarmType::Nospace).await;
        let removed = run(&stage, None, &["remove", &id, "--yes"]).await.expect_code(0);
        assert!(removed.events_of("finding").iter().any(|finding| finding["code"] == "history-not-written"), "{removed:?}");
        assert_eq!(read_json(&stage, "history").await["difference"]["operation"], "unrecorded");
    }
}
