//! A cluster that requires its policy.

use etcd_client::AlarmType;
use runner_core::code::Code;
use runner_harness::{Stage, Tls, newest};
use serde_json::Value;

use super::{FREEZE, SUMMARY, assert_says, run, show, write_policy};

const RULE: &str =
    "\n  - {name: rule, source: 'builtin:cel-rules', settings: {checks: [{expression: 'true'}]}}\n  gate: {maxLag: 20}";

#[tokio::test]
async fn only_a_node_with_an_accepted_policy_changes_the_members() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let (old, new) = (write_policy(scratch, "old", RULE), write_policy(scratch, "new", SUMMARY));
    let freeze = write_policy(scratch, "freeze", FREEZE);
    assert_says(&run(&stage, None, &["check"]).await.expect_code(0), "no policy file applies");
    run(&stage, None, &["policy", "require", show(&old)]).await.expect_code(0);

    run(&stage, None, &["join"]).await.expect_refusal(Code::PolicyRequired);
    assert_says(&run(&stage, Some(&new), &["join"]).await.expect_refusal(Code::PolicyRequired), "old (sha256:");
    for flag in ["--plugin-settings=rule={}", "--plugin-failure=rule=ignore", "--max-lag=21"] {
        run(&stage, Some(&old), &["check", flag]).await.expect_refusal(Code::PolicyRequired);
    }
    assert_eq!(stage.list().await.len(), 1);
    for (policy, is_met) in [(None, false), (Some(&*old), true)] {
        let status: Value =
            serde_json::from_str(&run(&stage, policy, &["status", "--check"]).await.expect_code(0).stdout).unwrap();
        assert_eq!(status["policyRequirement"]["isMet"], is_met, "{status:#}");
    }

    let saved_elsewhere = format!("\u{feff}# a copy\r\n{}", std::fs::read_to_string(&old).unwrap().replace('\n', "\r\n"));
    run(&stage, Some(&scratch.write("windows/copy.yaml", saved_elsewhere)), &["check"]).await.expect_code(0);
    run(&stage, None, &["check", "--policy", show(&old), "--policy", show(&freeze)]).await.expect_code(11);
    run(&stage, None, &["policy", "require", "--add", show(&new)]).await.expect_code(0);
    run(&stage, Some(&old), &["check"]).await.expect_code(0);
    let replaced = run(&stage, None, &["policy", "require", show(&new)]).await.expect_code(0);
    assert_says(&replaced, "no longer accepts the policy old (sha256:");
    run(&stage, Some(&old), &["check"]).await.expect_code(10);

    // Only the rollout in two steps returns to the earlier policy.
    run(&stage, None, &["policy", "require", show(&old), "--yes"]).await.expect_refusal(Code::PolicyOutdated);
    run(&stage, None, &["policy", "require", "--add", show(&old)]).await.expect_code(0);
    run(&stage, None, &["policy", "require", show(&old)]).await.expect_code(0);
    run(&stage, Some(&new), &["check"]).await.expect_refusal(Code::PolicyRequired);

    run(&stage, None, &["join", "--policy", show(&new), "--policy", show(&old)]).await.expect_code(0);
    let record = stage.node.records().into_iter().find(|record| record["outcome"] == "joined").unwrap();
    assert_eq!((&record["gate"]["maxLag"], &record["passedPlugins"][0]), (&20.into(), &"rule".into()), "{record:#}");
    assert!(record["policies"][1]["digest"].is_string() && record["author"]["host"].is_string(), "{record:#}");
}

#[tokio::test]
async fn a_file_that_nobody_else_has_does_not_end_a_freeze_unasked() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let [freeze, stale] =
        [("freeze", FREEZE), ("stale", SUMMARY)].map(|(name, it)| write_policy(&stage.cluster.scratch, name, it));
    run(&stage, None, &["policy", "require", show(&freeze)]).await.expect_code(0);

    run(&stage, None, &["policy", "require", show(&stale)]).await.expect_code(2);
    run(&stage, Some(&stale), &["join"]).await.expect_refusal(Code::PolicyRequired);
}

#[tokio::test]
async fn a_new_rule_can_be_tried_although_another_policy_is_required() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let [required, new] =
        [("required", SUMMARY), ("new", FREEZE)].map(|(name, it)| write_policy(&stage.cluster.scratch, name, it));
    run(&stage, None, &["policy", "require", show(&required)]).await.expect_code(0);

    let tried = run(&stage, Some(&new), &["check"]).await.expect_code(10);
    assert!(tried.events_of("finding").iter().any(|finding| finding["code"] == "frozen"), "{tried:?}");
    tried.expect_refusal(Code::PolicyRequired);
}

#[tokio::test]
async fn a_requirement_locks_nobody_out() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_policy(&stage.cluster.scratch, "prod", SUMMARY);
    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    stage.cluster.client().await.put("/runner.dev/required-policy", "damaged", None).await.unwrap();
    assert_says(&run(&stage, Some(&policy), &["remove", &id, "--yes"]).await.expect_code(10), "is damaged");
    run(&stage, None, &["status"]).await.expect_code(0);
    run(&stage, None, &["policy", "require", show(&policy)]).await.expect_code(0);

    stage.cluster.raise_alarm(0, AlarmType::Nospace).await;
    run(&stage, None, &["remove", &id, "--yes"]).await.expect_code(10);
    let removed = run(&stage, None, &["remove", &id, "--yes", "--override-policy", "INC-1"]).await.expect_code(0);
    assert_says(&removed, "policy-required");
    run(&stage, None, &["policy", "require", "--lift"]).await.expect_code(0);
    assert_says(&run(&stage, None, &["policy", "require"]).await.expect_code(0), r#""requirement": null"#);
}

#[tokio::test]
async fn a_requirement_of_a_later_release_is_not_met_and_not_rewritten() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_policy(&stage.cluster.scratch, "prod", SUMMARY);
    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    run(&stage, None, &["policy", "require", show(&policy)]).await.expect_code(0);
    let mut client = stage.cluster.client().await;
    let key = "/runner.dev/required-policy";
    let mut later: Value = serde_json::from_slice(client.get(key, None).await.unwrap().kvs()[0].value()).unwrap();
    assert_eq!(std::mem::replace(&mut later["version"], 2.into()), 1);
    let revision = client.put(key, later.to_string(), None).await.unwrap().header().unwrap().revision();

    run(&stage, Some(&policy), &["remove", &id, "--yes"]).await.expect_refusal(Code::UpgradeNeeded);
    for change in [&[show(&policy)][..], &["--add", show(&policy)], &["--lift"]] {
        run(&stage, None, &[&["policy", "require"], change].concat()).await.expect_refusal(Code::UpgradeNeeded);
    }
    let status: Value = serde_json::from_str(&run(&stage, Some(&policy), &["status"]).await.expect_code(0).stdout).unwrap();
    assert_eq!(status["policyRequirement"]["isMet"], false, "{status:#}");

    let removed = run(&stage, Some(&policy), &["remove", &id, "--yes", "--override-policy", "INC-1"]).await.expect_code(0);
    assert!(removed.events_of("finding").iter().any(|finding| finding["code"] == "upgrade-needed"), "{removed:?}");
    assert_eq!(client.get(key, None).await.unwrap().kvs()[0].mod_revision(), revision);
}

#[tokio::test]
async fn the_digest_covers_a_component_and_no_secret() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let install = |name: &str| {
        let builtin = runner_host::Builtin::find(format!("builtin:{name}").as_ref()).unwrap();
        scratch.write("own.wasm", builtin.component.0);
    };
    let policy = write_policy(scratch, "prod", "\n  - {source: own.wasm, grants: {secrets: {token: {env: TOKEN}}}}");
    let read_digest = async |token: &str| {
        let mut check = stage.node.stateless("policy");
        check.args(["check", show(&policy), "--output=json"]).env("TOKEN", token);
        let checked = runner_harness::Spawned::start(check).finish(runner_harness::SOON).await.expect_code(0);
        serde_json::from_str::<Value>(&checked.stdout).unwrap()["digest"].clone()
    };

    install("run-summary");
    let first = read_digest("one token").await;
    assert_eq!(read_digest("another token").await, first);
    install("steady-sync");
    assert_ne!(read_digest("one token").await, first);
}
