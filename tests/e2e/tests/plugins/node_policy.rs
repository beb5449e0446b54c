//! Tests of how a run gets its policy, of overriding it, and of what a watcher tells more than once.

use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{Finished, SOON, Spawned, Stage, Tls, eventually, newest};
use rustix::process::Signal;

/// Refuses every change without the label `go=yes`, and has a notifier.
const GATE: &str = r#"
  - source: builtin:cel-rules
    operations: [join, promote, remove]
    settings: {checks: [{expression: '"go" in change.labels && change.labels.go == "yes"', message: not today}]}
  - source: builtin:run-summary
    notifyOn: [start, end]
"#;

fn write_policy(stage: &Stage, name: &str, plugins: &str) -> PathBuf {
    let head = format!("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: {name}}}\nspec:\n  plugins:");
    stage.cluster.scratch.write(format!("{name}.yaml"), head + plugins)
}

/// Returns a command for the stage's cluster, whose policy the variable names.
fn make_command(stage: &Stage, subcommand: &str, policy: &Path) -> Command {
    let mut command = stage.node.command(subcommand);
    command.args(["--endpoints", &stage.cluster.endpoints().join(","), "--output", "json", "--pki-dir"]);
    command.arg(stage.cluster.scratch.join("pki")).env("RUNNER_POLICY", policy);
    command
}

async fn finish(mut command: Command, args: &[&str]) -> Finished {
    command.args(args);
    Spawned::start(command).finish(SOON).await
}

fn list_codes(finished: &Finished) -> Vec<String> {
    finished.events_of("finding").iter().map(|finding| finding["code"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn variable_names_the_policy_which_is_reported_first_and_stays_in_printed_commands() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let policy = write_policy(&stage, "gate", GATE);
    let make_join = || {
        let mut join = stage.node.join_for_people(&stage.cluster.endpoints());
        join.env("RUNNER_POLICY", &policy).args(["--standby", "--launcher=process"]);
        join
    };

    let refused = finish(make_join(), &[]).await.expect_code(11);
    assert!(refused.stderr.lines().nth(1).unwrap().contains("using the policy gate"), "{}", refused.stderr);

    let overridden = finish(make_join(), &["--override-policy", "the rack is on fire"]).await.expect_code(0);
    let hint = overridden.stderr.lines().rfind(|line| line.contains("runner promote")).unwrap();
    assert!(hint.contains(&format!("--policy={}", policy.display())) && !hint.contains("override"), "{hint}");
    assert!(stage.node.records().iter().any(|record| record.to_string().contains("the rack is on fire")));

    let promote = || make_command(&stage, "promote", &policy);
    finish(promote(), &[&stage.node.name, "--label", "go=no"]).await.expect_code(11);
    let promoted = finish(promote(), &[&stage.node.name, "--label", "go=yes"]).await.expect_code(0);
    let told = promoted.events_of("plugin-verdict").into_iter().filter(|verdict| verdict["verdict"] == "told");
    assert_eq!(told.count(), 2, "at the start and at the end: {}", promoted.stdout);
}

#[tokio::test]
async fn override_passes_a_broken_policy_but_not_a_profile() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let broken = "\n  - {source: 'builtin:cel-rules', operations: [remove], settings: {checks: [{expression: '1 +'}]}}
  - {source: 'builtin:run-summary'}";
    let broken = write_policy(&stage, "broken", broken);
    let unreadable = write_policy(&stage, "unreadable", " [[");
    let write_profile = |rest: &str| {
        let text = format!("apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n{rest}");
        stage.cluster.scratch.write("profile.toml", text).display().to_string()
    };
    let remove = async |policy: &Path, id: &str, args: &[&str]| {
        finish(make_command(&stage, "remove", policy), &[&[id, "--yes"], args].concat()).await
    };
    stage.cluster.add_by_hand("by-hand").await;
    let list = stage.cluster.client_of(0).await.member_list().await.unwrap();
    let id = format!("{:x}", list.members().iter().find(|member| member.is_learner()).unwrap().id());

    remove(&broken, &id, &[]).await.expect_code(2);
    remove(&broken, &id, &["--override-policy", " "]).await.expect_code(2);
    let ban = write_profile("[[banned]]\nflag = \"--override-policy\"\nreason = \"call the vendor\"\n");
    let banned = remove(&broken, &id, &["--override-policy", "urgent", "--profile", &ban]).await.expect_code(2);
    assert!(banned.stderr.contains("call the vendor"), "{}", banned.stderr);

    let digest = runner_host::digest_of("builtin:cel-rules".as_ref()).unwrap();
    let mandatory = write_profile(&format!(
        "[[plugins]]\nname = \"vendor\"\nsource = \"builtin:cel-rules\"\ndigest = \"{digest}\"\noperations = [\"remove\"]\n\
         settings = {{ checks = [{{ expression = \"false\" }}] }}\n"
    ));
    remove(&unreadable, &id, &["--override-policy", "urgent", "--profile", &mandatory]).await.expect_code(11);

    let removed = remove(&broken, &id, &["--override-policy", "urgent"]).await.expect_code(0);
    let codes = list_codes(&removed);
    assert!(["emergency-override", "plugins-unusable"].iter().all(|code| codes.iter().any(|it| it == code)), "{codes:?}");
    let told = removed.events_of("plugin-verdict").into_iter().filter(|verdict| verdict["verdict"] == "told");
    assert_eq!(told.count(), 1, "the notifier that works hears of it: {}", removed.stdout);

    finish(make_command(&stage, "watch", &broken), &["--all", "--override-policy", "urgent"]).await.expect_code(2);
}

#[tokio::test]
async fn watcher_tells_an_unchanged_refusal_once() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let mut watch = make_command(&stage, "watch", &write_policy(&stage, "gate", GATE));
    watch.arg("--all");
    let watcher = Spawned::start(watch);
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();

    eventually("two refusals", SOON, async || {
        let said = watcher.stderr();
        if said.matches("again in").count() >= 2 { Ok(()) } else { Err(said) }
    })
    .await;
    watcher.signal(Signal::TERM);
    let finished = watcher.finish(SOON).await.expect_code(0);

    let verdicts = finished.events_of("plugin-verdict");
    let count = |verdict: &str| verdicts.iter().filter(|event| event["verdict"] == verdict).count();
    assert!(count("reject") >= 2 && count("told") == 1, "{verdicts:#?}");
}

#[tokio::test]
async fn plugin_that_may_ask_a_server_is_not_asked_with_every_sample_while_another_waits() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let plugins = "
  - {name: ticket, source: 'builtin:cel-rules', settings: {promotion: [{expression: 'true'}]}, grants: {http: [{hosts: [tickets.invalid]}]}}
  - {name: never, source: 'builtin:cel-rules', settings: {promotion: [{expression: 'false'}]}}";
    let policy = write_policy(&stage, "two", plugins).display().to_string();

    let ended = stage.joined_with(&["--policy", &policy, "--approval-timeout", "2s"]).await;

    let approvals = ended.events_of("plugin-verdict").into_iter().filter(|event| event["verdict"] == "approve").count();
    assert!((1..=3).contains(&approvals), "{}", ended.stdout);
    stage.assert_baseline().await;
}

#[tokio::test]
async fn plugins_are_neither_asked_nor_told_outside_their_operations() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let plugins = "
  - source: builtin:cel-rules
    operations: [remove]
    settings: {checks: [{expression: 'false'}], promotion: [{expression: 'false', reject: true}]}
  - {source: 'builtin:run-summary', operations: [remove]}";
    let policy = write_policy(&stage, "removals", plugins).display().to_string();

    let joined = stage.joined_with(&["--policy", &policy]).await.expect_code(0);

    assert!(joined.events_of("plugin-verdict").is_empty(), "{}", joined.stdout);
    assert!(list_codes(&joined).contains(&"not-judged".to_owned()), "{}", joined.stdout);
}

#[tokio::test]
async fn commands_in_an_override_and_in_a_plugins_message_stay_as_typed() {
    const MESSAGE: &str = "ask the owners before `runner remove m0`, or `etcdctl alarm disarm`";
    const REASON: &str = "INC-4711: `runner remove m1` was refused, and etcdctl member remove hangs";
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let policy = write_policy(&stage, "gate", &GATE.replace("not today", &format!("'{MESSAGE}'")));
    let remove = || make_command(&stage, "remove", &policy);

    let refused = finish(remove(), &["m3", "--yes"]).await.expect_code(11);
    for (kind, field) in [("step-failed", "error"), ("run-finished", "message")] {
        assert!(refused.events_of(kind)[0][field].as_str().unwrap().contains(MESSAGE), "{}", refused.stdout);
    }

    let overridden = finish(remove(), &["m3", "--yes", "--override-policy", REASON]).await.expect_code(0);
    let records = std::fs::read_dir(stage.node.state_dir.join("promotions")).unwrap().map(|entry| entry.unwrap().path());
    let records: String = records.filter_map(|path| std::fs::read_to_string(path).ok()).collect();
    for text in [&overridden.stdout, &records] {
        assert!(text.contains(REASON) && text.matches("INC-4711").count() == text.matches(REASON).count(), "{text}");
    }
}
