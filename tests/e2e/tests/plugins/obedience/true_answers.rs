//! What `policy apply`, `policy get` and the history say about stored policies stays true when time passes or another tool acts.

use std::fs;

use runner_harness::{SOON, Stage, Tls, eventually, newest};
use serde_json::{Value, json};

use super::{FREEZE, run, show, start, write_policy};

async fn read_json(stage: &Stage, line: &[&str]) -> Value {
    serde_json::from_str(&run(stage, None, line).await.expect_code(0).stdout).unwrap()
}

#[tokio::test]
async fn a_freeze_that_begins_later_is_rehearsed_for_its_days() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let plugins = r#"
  - {name: later, source: 'builtin:cel-rules', settings: {checks: [{expression: 'time < timestamp("2999-01-01T00:00:00Z")'}]}}
  - {name: always, source: 'builtin:cel-rules', settings: {checks: [{expression: 'true', message: not now}]}}"#;
    let policy = write_policy(&stage.cluster.scratch, "freeze", plugins);
    for (flags, is_refused) in [(&[][..], false), (&["--at=2999-01-02"], true)] {
        let applied = read_json(&stage, &[&["policy", "apply", show(&policy), "--dry-run"], flags].concat()).await;
        let rehearsal = &applied["rehearsal"];
        assert_eq!(rehearsal["repairs"][0]["objection"].is_string(), is_refused, "{rehearsal:#}");
        assert_eq!(rehearsal["at"] == "2999-01-02T00:00:00Z", is_refused);
        assert_eq!(rehearsal["clockReaders"], json!(["later"]));
    }
}

#[tokio::test]
async fn a_policy_that_another_tool_has_deleted_leaves_a_trace() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let freeze = write_policy(&stage.cluster.scratch, "freeze", FREEZE);
    let apply = ["policy", "apply", show(&freeze), "--yes"];
    let delete_by_hand = async || stage.cluster.client().await.delete("/runner.dev/policies/freeze", None).await.unwrap();
    let list_outcomes = async || {
        let history = read_json(&stage, &["history"]).await;
        Value::from_iter(history["entries"].as_array().unwrap().iter().map(|entry| entry["outcome"].clone()))
    };

    let stored = read_json(&stage, &apply).await["policy"].clone();
    assert_eq!(read_json(&stage, &["history"]).await["policyDifference"], Value::Null);
    delete_by_hand().await;
    assert_eq!(read_json(&stage, &["history"]).await["policyDifference"]["endedPolicies"], json!([stored]));
    read_json(&stage, &apply).await;
    assert_eq!(list_outcomes().await, json!(["stored", null, "stored"]));

    let _watcher = start(&stage, None, &["watch", "--all"]);
    delete_by_hand().await;
    eventually("the watcher's entry", SOON, async || {
        let outcomes = list_outcomes().await;
        if outcomes == json!(["stored", null, "stored", null]) { Ok(()) } else { Err(outcomes) }
    })
    .await;
}

#[tokio::test]
async fn waiting_ends_the_refusal_of_a_dry_run_after_another_tools_change() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let rule = "
  - {source: 'builtin:cel-rules', settings: {checks: [{expression: '!history.exists(e, e.hasChangedVoters && now - e.at < 3600000)'}]}}";
    read_json(&stage, &["policy", "apply", show(&write_policy(&stage.cluster.scratch, "calm", rule)), "--yes"]).await;
    let client = stage.cluster.client_of(0).await;
    let id = client.clone().member_list().await.unwrap().members().iter().find(|it| it.name() == "m3").unwrap().id();
    stage.cluster.make_leader(0).await;
    eventually("the removal", SOON, async || client.clone().member_remove(id).await).await;

    run(&stage, None, &["join", "--dry-run"]).await.expect_code(11);
    run(&stage, None, &["join", "--dry-run"]).await.expect_code(11);

    // An earlier date in the note stands for the wait.
    let file = stage.node.state_dir.join("unrecorded-change.json");
    let mut note: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    note["firstSeen"] = json!("2020-01-01T00:00:00Z");
    fs::write(&file, note.to_string()).unwrap();
    run(&stage, None, &["join", "--dry-run"]).await.expect_code(0);
    assert_eq!(read_json(&stage, &["history"]).await["entries"].as_array().unwrap().len(), 1);
    run(&stage, None, &["join"]).await.expect_code(0);
}

#[tokio::test]
async fn get_lists_everything_that_applies_and_apply_advises_no_grant() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let own = write_policy(&stage.cluster.scratch, "own", FREEZE);
    run(&stage, Some(&own), &["policy", "require", show(&own)]).await.expect_code(0);
    let listed = run(&stage, Some(&own), &["policy", "get"]).await.expect_code(0).stdout;
    let listed: Value = serde_json::from_str(&listed).unwrap();
    assert_eq!((&listed["requirement"]["isMet"], listed["ofNode"].as_array().unwrap().len()), (&json!(true), 1));

    let pager = write_policy(&stage.cluster.scratch, "pager", " [{source: 'builtin:webhook'}]");
    let refused = run(&stage, None, &["policy", "apply", show(&pager), "--yes"]).await.expect_code(2);
    assert!(refused.suggests("policy push"), "{refused:?}");
}
