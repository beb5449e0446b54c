//! Rules in files, and the mistakes that are found in them before a run.

use std::fs;
use std::path::{Path, PathBuf};

use runner_harness::{Finished, SOON, Scratch, Spawned, Stage, Tls, newest, spawn_runner};

const POLICY: &str = "apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: rules}
spec:
  plugins:
  - {source: 'builtin:rego', settings: {files: [rules], dataFiles: [limits.yaml]}}";

fn write_policy(scratch: &Scratch, rules: &str) -> PathBuf {
    scratch.write("rules/etcd.rego", format!("\u{feff}package etcd\r\n{rules}"));
    scratch.write("rules/etcd_test.rego", "only conftest reads this");
    scratch.write("rules/lib/voters.rego", "package lib.voters\nafter := count(input.change.votersAfter)");
    scratch.write("limits.yaml", "limits: {voters: 1}");
    scratch.write("policy.yaml", POLICY)
}

async fn run(line: &[&str], path: &Path) -> Finished {
    spawn_runner([line, &[path.to_str().unwrap()]].concat()).finish(SOON).await
}

#[tokio::test]
async fn a_mistake_fails_the_check_with_its_place() {
    let scratch = Scratch::new();
    let cases = [
        ("deny if count(input.change.votersafter) > 3", "line 2, column 28: `input.change` has no `votersafter`"),
        ("deny if { some m in input.cluster.members; m.nmae }", "`input.cluster.members[_]` has no `nmae`"),
        ("deny if data.limits.voter > 1", "`data.limits` has no `voter` here, only voters"),
        ("wait if input.newcomer.name", "`input` has no `newcomer` here"),
        ("deny if input.window", "`input` has no `window` here"),
        ("deny if input.review.object", "`input` has no `review`"),
        ("deny if input.change.operation == \"Join\"", "is never \"Join\""),
        ("deny if input.cluster.members[_].role in {\"Learner\"}", "is never \"Learner\""),
        ("deny if input.cluster.quorum != \"2\"", "is never a text"),
        ("import data.lib.zones\ndeny if zones.clash", "`data.lib` has no `zones`"),
        ("deny if false\ndenyAll if true", "nothing asks or reads the rule `denyAll`"),
        ("deny if false\ndefault allow := false", "nothing asks or reads the rule `allow`"),
        ("deny if semver.compare(\"1.0.0\") < 0", "takes 2 arguments, not 1"),
        ("import future.keywords.not\ndeny if false", "is not supported"),
        ("deny contains $\"{input.now}\"", "the syntax is that of OPA 1.2"),
    ];
    for (rules, said) in cases {
        let checked = run(&["policy", "check"], &write_policy(&scratch, rules)).await.expect_code(2);
        assert!(checked.stderr.contains("rules/etcd.rego") && checked.stderr.contains(said), "{rules}: {}", checked.stderr);
    }
}

#[tokio::test]
async fn a_word_that_some_tools_read_as_true_fails_the_check() {
    let scratch = Scratch::new();
    let policy = write_policy(&scratch, "deny if data.frozen == true");
    for (word, code) in [("yes", 2), ("On", 2), ("true", 0)] {
        scratch.write("limits.yaml", format!("frozen: {word}"));
        run(&["policy", "check"], &policy).await.expect_code(code);
    }
}

#[tokio::test]
async fn a_run_obeys_the_files_and_only_warns_of_a_mistake() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let read_digest = async |policy: &Path| {
        let checked = run(&["--output=json", "policy", "check"], policy).await.expect_code(0);
        serde_json::from_str::<serde_json::Value>(&checked.stdout).unwrap()["digest"].clone()
    };
    let policy =
        write_policy(scratch, "import data.lib.voters\ndeny contains \"too many\" if voters.after > data.limits.voters");
    let digest = read_digest(&policy).await;
    stage.joined_with(&["--policy", policy.to_str().unwrap()]).await.expect_code(11);
    scratch.write("limits.yaml", "limits: {voters: 2}");
    assert_ne!(read_digest(&policy).await, digest);

    // `wait_samples` is read by another rule, so it is no objection of its own.
    write_policy(scratch, "wait_samples := 1\nwait if count(input.window) < wait_samples\nreject_old if true");
    stage.joined_with(&["--policy", policy.to_str().unwrap()]).await.expect_code(11);
    write_policy(scratch, "wait_samples := 1\nwait if count(input.window) < wait_samples");
    stage.joined_with(&["--policy", policy.to_str().unwrap()]).await.expect_code(0);

    fs::remove_file(scratch.join("limits.yaml")).unwrap();
    assert!(run(&["policy", "check"], &policy).await.expect_code(2).stderr.contains("limits.yaml"));
}

#[tokio::test]
async fn a_run_refuses_where_the_check_reports_a_negation_of_an_unknown_fact() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let rule = "deny if { some key in [\"ticket\", \"owner\"]; not startswith(input.change.labels[key], \"ok\") }";
    let policy = write_policy(&stage.cluster.scratch, rule);
    assert!(run(&["policy", "check"], &policy).await.expect_code(0).stderr.contains("warning: "));

    let flags = ["--policy", policy.to_str().unwrap(), "--label=ticket=ok"];
    stage.joined_with(&flags).await.expect_code(11);
    stage.joined_with(&[&flags[..], &["--label=owner=ok"]].concat()).await.expect_code(0);
}

#[tokio::test]
async fn a_run_refuses_where_the_check_cannot_follow_an_absent_value() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    for rules in [
        "names := [\"cp-1\"] if input.change.leavingIsLost\ndeny if not input.newcomer.name in names",
        "ok := input.change.overrideReason in {\"a\"}\ndeny if ok == false",
    ] {
        let mut check = stage.node.joining("check", &stage.cluster.endpoints());
        check.arg("--policy").arg(write_policy(&stage.cluster.scratch, rules));
        Spawned::start(check).finish(SOON).await.expect_code(11);
    }
}

#[tokio::test]
async fn a_new_project_passes_its_scenarios() {
    let scratch = Scratch::new();
    let project = scratch.join("rules");
    let new = ["plugin", "new", "rules", "--lang=rego", "--role=health-check", "--role=promotion", "--dir"];
    run(&new, &project).await.expect_code(0);
    assert!(run(&["plugin", "test"], &project).await.expect_code(0).stdout.contains("7 passed"));
    run(&["policy", "check"], &project.join("policy.yaml")).await.expect_code(0);
}
