//! A cluster that stores its policies. No node has a policy file.

use etcd_client::AlarmType;
use runner_core::code::Code;
use runner_harness::{Finished, SOON, Spawned, Stage, Tls, newest};
use runner_node::workflows::policy_edit::PolicyEditor;
use runner_policy::cluster_policies::pack;
use serde_json::Value;

use super::{FREEZE, SUMMARY, assert_says, make_command, run, show, start, wait_for_words, write_policy};

const KEY: &str = "/runner.dev/policies/prod";

async fn apply(stage: &Stage, name: &str, plugins: &str, flags: &[&str]) -> Finished {
    let policy = write_policy(&stage.cluster.scratch, name, plugins);
    run(stage, None, &[&["policy", "apply", show(&policy)], flags].concat()).await
}

async fn delete(stage: &Stage, name: &str) -> Finished {
    run(stage, None, &["policy", "delete", name, "--yes"]).await
}

fn read_json(finished: &Finished) -> Value {
    serde_json::from_str(&finished.stdout).unwrap()
}

#[tokio::test]
async fn one_apply_freezes_every_change_and_one_delete_ends_that() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let hold = "\n  - {source: 'builtin:cel-rules', settings: {promotion: [{expression: 'false'}]}}";
    apply(&stage, "hold", hold, &["--yes"]).await.expect_code(0);
    let mut watcher = start(&stage, None, &["watch", "--all", "--voters=5"]);
    let mut join = start(&stage, None, &["join"]);
    join.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;
    join.kill();

    let applied = read_json(&apply(&stage, "freeze", FREEZE, &["--yes"]).await.expect_code(0));
    let repairs = applied["rehearsal"]["repairs"].as_array().unwrap();
    assert!(repairs.len() >= 3 && repairs.iter().all(|repair| repair["objection"].is_string()), "{applied:#}");
    delete(&stage, "hold").await.expect_code(0);
    run(&stage, None, &["resume"]).await.expect_code(11);
    Spawned::start(stage.node.command("rollback")).finish(SOON).await.expect_code(0);
    for line in [&["join"][..], &["replace", "m3", "--yes"], &["remove", "m3", "--yes"]] {
        run(&stage, None, line).await.expect_code(11);
    }
    let (mut learner, id) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    // The watcher may have refused the killed join's learner before, which does not show that this one has started.
    watcher.event_that("the run", SOON, |event| event["kind"] == "run-started" && event["member"] == "by-hand").await;
    watcher.event_that("the refusal", SOON, |event| event["outcome"] == "plugin-refused").await;
    run(&stage, None, &["promote", &id]).await.expect_code(11);
    assert_eq!(stage.list().await.iter().filter(|(_, is_learner)| !is_learner).count(), 3);

    apply(&stage, "keep", " []\n  watch: {except: [by-hand]}", &["--yes"]).await.expect_code(0);
    delete(&stage, "freeze").await.expect_code(0);
    wait_for_words(&watcher, "except by-hand").await;
    assert!(stage.list().await.contains(&(learner.peer_url.clone(), true)));
    delete(&stage, "keep").await.expect_code(0);
    watcher.event_that("the promotion", SOON, |event| event["outcome"] == "joined").await;
    assert!(stage.cluster.client().await.get("/runner.dev/required-policy", None).await.unwrap().kvs().is_empty());
}

#[tokio::test]
async fn no_stale_file_replaces_a_newer_one() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    apply(&stage, "prod", SUMMARY, &[]).await.expect_code(2);
    apply(&stage, "prod", SUMMARY, &["--yes", "--dry-run"]).await.expect_code(0);
    delete(&stage, "prod").await.expect_code(2);
    apply(&stage, "prod", SUMMARY, &["--yes"]).await.expect_code(0);
    assert_says(&apply(&stage, "prod", FREEZE, &["--yes"]).await.expect_code(0), "+  - name: freeze");
    let read_revision = async || stage.cluster.client().await.get(KEY, None).await.unwrap().header().unwrap().revision();
    let revision = read_revision().await;
    assert_eq!(read_json(&apply(&stage, "prod", FREEZE, &[]).await.expect_code(0))["changed"], false);
    let printed = Spawned::start(make_command(&stage, &["policy", "get", "prod"])).finish(SOON).await.expect_code(0);
    assert_eq!(
        printed.stdout.trim_end(),
        std::fs::read_to_string(stage.cluster.scratch.join("prod.yaml")).unwrap().trim_end()
    );

    apply(&stage, "prod", SUMMARY, &["--yes"]).await.expect_refusal(Code::PolicyOutdated);
    apply(&stage, "prod", &format!("{SUMMARY}\n  backup: {{folder: /tmp}}"), &["--yes"]).await.expect_code(2);
    assert_eq!(read_revision().await, revision);
    apply(&stage, "prod", SUMMARY, &["--yes", "--go-back"]).await.expect_code(0);
    run(&stage, None, &["check"]).await.expect_code(0);
    for is_changed in [true, false] {
        assert_eq!(read_json(&delete(&stage, "prod").await.expect_code(0))["changed"], is_changed);
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_stale_job_does_not_bring_a_deleted_freeze_back_after_many_edits_of_another_policy() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    apply(&stage, "freeze", FREEZE, &["--yes"]).await.expect_code(0);
    delete(&stage, "freeze").await.expect_code(0);
    for lag in 1..=22 {
        apply(&stage, "other", &format!("{SUMMARY}\n  gate: {{maxLag: {lag}}}"), &["--yes"]).await.expect_code(0);
    }
    apply(&stage, "freeze", FREEZE, &["--yes"]).await.expect_refusal(Code::PolicyOutdated);
}

#[tokio::test]
async fn of_two_edits_that_began_together_one_fails() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let client = std::sync::Arc::new(runner_etcd::EtcdCluster::new(None).unwrap());
    let open =
        async || PolicyEditor::open(client.clone(), &stage.cluster.endpoints(), |text| panic!("{text}")).await.unwrap();
    let read = |name, plugins| pack(&write_policy(&stage.cluster.scratch, name, plugins)).unwrap().0;
    let [mut first, mut same, mut rival, mut other] = [open().await, open().await, open().await, open().await];

    first.apply(&read("prod", FREEZE), false).await.unwrap();
    same.apply(&read("prod", FREEZE), false).await.unwrap();
    assert_eq!(rival.apply(&read("prod", SUMMARY), false).await.unwrap_err().name_code(), "overtaken");
    let mut deleting = open().await;
    other.apply(&read("other", SUMMARY), false).await.unwrap();
    deleting.delete("prod").await.unwrap();
    let keys = open().await.keys;
    assert_eq!(keys.list_names(), ["other"]);
}

#[tokio::test]
async fn a_key_that_was_written_by_hand_refuses_and_locks_nobody_out() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    apply(&stage, "prod", SUMMARY, &["--yes"]).await.expect_code(0);
    let mut client = stage.cluster.client().await;
    let stored = String::from_utf8(client.get(KEY, None).await.unwrap().kvs()[0].value().to_vec()).unwrap();
    for (old, new, code) in [
        ("\"version\":1", "\"version\":3", Code::UpgradeNeeded),
        ("'builtin:run-summary'", "/tmp/own.wasm", Code::PolicyUnusable),
        (
            "'builtin:run-summary'",
            "'builtin:webhook', grants: {secrets: {url: {file: /etc/hostname}}}",
            Code::PolicyUnusable,
        ),
    ] {
        client.put(KEY, stored.replace(old, new), None).await.unwrap();
        let refused = run(&stage, None, &["remove", &id, "--yes"]).await.expect_refusal(code);
        assert!(
            refused.events_of("plugin-loaded").is_empty() && refused.stdout.contains("--override-policy"),
            "{refused:?}"
        );
        run(&stage, None, &["status", "--check"]).await.expect_code(4);
    }

    apply(&stage, "freeze", FREEZE, &["--yes"]).await.expect_code(0);
    stage.cluster.raise_alarm(0, AlarmType::Nospace).await;
    delete(&stage, "prod").await.expect_code(0);
    run(&stage, None, &["remove", &id, "--yes"]).await.expect_code(11);
    let removed = run(&stage, None, &["remove", &id, "--yes", "--override-policy", "INC-1"]).await.expect_code(0);
    assert!(removed.events_of("plugin-verdict").iter().any(|verdict| verdict["would"] == "reject"), "{removed:?}");
}

/// A later runner may store a rule that this one cannot load.
#[tokio::test]
async fn a_stored_rule_that_cannot_be_loaded_undoes_no_resumed_join() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    apply(&stage, "prod", " []\n  gate: {stability: 1h}", &["--yes"]).await.expect_code(0);
    let mut join = start(&stage, None, &["join"]);
    join.event("step-started", "sync", SOON).await;
    join.kill();

    let client = std::sync::Arc::new(runner_etcd::EtcdCluster::new(None).unwrap());
    let (broken, _) = pack(&write_policy(&stage.cluster.scratch, "prod", &FREEZE.replace("'false'", "'later('"))).unwrap();
    PolicyEditor::open(client, &stage.cluster.endpoints(), |text| panic!("{text}"))
        .await
        .unwrap()
        .apply(&broken, false)
        .await
        .unwrap();
    run(&stage, None, &["resume"]).await.expect_code(2);
    assert_eq!(stage.list().await.len(), 2);

    delete(&stage, "prod").await.expect_code(0);
    run(&stage, None, &["resume"]).await.expect_code(0);
}

#[tokio::test]
async fn no_flag_loosens_the_stored_gate_but_the_override_drops_it() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    apply(&stage, "prod", " []\n  gate: {maxLag: 7}", &["--yes"]).await.expect_code(0);

    run(&stage, None, &["join", "--max-lag=500"]).await.expect_code(0);
    let record = stage.node.records().pop().unwrap();
    assert_eq!((&record["gate"]["maxLag"], &record["policies"][0]["file"]), (&7.into(), &KEY.into()), "{record:#}");

    let applied = apply(&stage, "prod", &format!("{FREEZE}\n  gate: {{stability: 1h}}"), &["--yes"]).await.expect_code(0);
    assert_eq!(read_json(&applied)["rehearsal"]["stabilityMs"], 3_600_000);
    let mut leave = stage.node.command("leave");
    leave.arg("--yes");
    Spawned::start(leave).finish(SOON).await.expect_code(11);
    let mut join = stage.another("urgent").joining("join", &stage.cluster.endpoints());
    join.arg("--override-policy=INC-1");
    Spawned::start(join).finish(SOON).await.expect_code(0);
}

#[tokio::test]
async fn a_deleted_gate_frees_the_watchers_promotion() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    apply(&stage, "slow", " []\n  gate: {stability: 1h}", &["--yes"]).await.expect_code(0);
    let mut watcher = start(&stage, None, &["watch", "--all"]);
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    watcher.event("step-started", "sync", SOON).await;

    delete(&stage, "slow").await.expect_code(0);
    watcher.event_that("the promotion", SOON, |event| event["outcome"] == "joined").await;
}
