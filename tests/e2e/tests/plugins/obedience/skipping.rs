//! Nothing is skipped silently, and every change can be tried first.

use runner_harness::{Finished, SOON, Scratch, Spawned, Stage, Tls, eventually, newest, spawn_runner};

use super::{FREEZE, SUMMARY, assert_says, make_command, run, show, write_policy};

const KEEP_VOTERS: &str = r#"
  - name: keep
    source: builtin:cel-rules
    operations: [join, replace, promote]
    settings: {checks: [{code: stay, expression: 'change.operation != "remove"'}]}"#;

async fn run_offline(line: &[&str]) -> Finished {
    spawn_runner(line).finish(SOON).await
}

#[tokio::test]
async fn a_rule_that_no_removal_asks_is_named_by_the_check_the_test_and_before_the_question() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let policy = write_policy(scratch, "keep", &format!("{KEEP_VOTERS}{SUMMARY}"));

    let checked = run_offline(&["policy", "check", show(&policy)]).await.expect_code(0);
    assert_says(&checked, "operations: join, replace, promote\n");
    assert_says(&checked, "keep has a rule about members that leave, but no removal asks it");

    let scenario = "name: a removal\nchange: {operation: remove, leaving: cp-1}\ncluster: {members: [{name: cp-1}]}\nexpect: {findings: [{code: stay}]}";
    let scenario = scratch.write("removal.yaml", scenario);
    let tested = run_offline(&["plugin", "test", "builtin:cel-rules", show(&scenario), "--policy", show(&policy)]).await;
    assert_says(&tested.expect_code(3), "a real run would not ask it");

    let unconfirmed = Spawned::start(make_command(&stage, &["remove", "m3", "--policy", show(&policy)])).finish(SOON).await;
    assert_says(&unconfirmed, "keep is not asked about this change");
    assert!(!unconfirmed.expect_code(2).stderr.contains("run-summary is not asked"));
    run(&stage, Some(&policy), &["remove", "m3", "--yes"]).await.expect_code(0);
    let record = std::fs::read_dir(stage.node.state_dir.join("promotions")).unwrap().flatten().map(|entry| entry.path());
    let record =
        record.filter(|path| path.extension().is_some_and(|it| it == "json")).map(|path| std::fs::read(path).unwrap());
    let record: serde_json::Value = serde_json::from_slice(&record.last().unwrap()).unwrap();
    assert_eq!(record["skippedPlugins"], serde_json::json!(["keep"]));
}

#[tokio::test]
async fn a_dry_run_asks_the_policy_and_changes_nothing() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let freeze = write_policy(scratch, "freeze", FREEZE);
    let rule = "\n  - {source: 'builtin:cel-rules', settings: {promotion: [{expression: 'false', reject: true}]}}";
    let no_votes = write_policy(scratch, "no-votes", rule);
    let try_both = async |line: &[&str]| {
        let before = stage.list().await;
        run(&stage, Some(&freeze), line).await.expect_code(11);
        assert_says(&run(&stage, None, line).await.expect_code(0), "nothing was changed");
        assert_eq!(stage.list().await, before);
    };

    try_both(&["replace", "m1", "--dry-run"]).await;
    let (mut learner, id) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    eventually("the learner to serve", SOON, async || {
        let tried = run(&stage, Some(&no_votes), &["promote", &id, "--dry-run"]).await;
        if tried.code() == Some(11) { Ok(()) } else { Err(tried.stdout) }
    })
    .await;
    try_both(&["promote", &id, "--dry-run"]).await;
    try_both(&["remove", &id, "--dry-run"]).await;
    assert!(!stage.node.state_dir.join("promotions").exists() && stage.node.records().is_empty());
}

#[tokio::test]
async fn a_profile_that_would_stop_every_command_fails_its_check() {
    let scratch = Scratch::new();
    let text = "apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n[[banned]]\nflag = \"--insecur\"\nreason = \"no\"\n";
    let checked = run_offline(&["profile", "check", show(&scratch.write("acme.toml", text))]).await;
    assert_says(&checked.expect_code(2), "there is no flag --insecur");
}

#[tokio::test]
async fn no_flag_for_a_result_replaces_the_policy() {
    let scratch = Scratch::new();
    let policy = write_policy(&scratch, "prod", SUMMARY);
    let (file, before) = (show(&policy), std::fs::read(&policy).unwrap());
    for line in [
        &["policy", "test", "--junit", file, "scenarios"][..],
        &["policy", "test", file, "--junit", file],
        &["plugin", "test", "builtin:cel-rules", "--junit", file],
        &["plugin", "bundle", file],
        &["check", "--metrics-file", file, "--policy", "/absent.yaml", "--kubernetes=off"],
    ] {
        assert_says(&run_offline(line).await.expect_code(2), "it was left as it is");
        assert_eq!(std::fs::read(&policy).unwrap(), before, "{line:?}");
    }
}
