//! A watcher obeys today's policy, and alerts if it cannot.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use runner_harness::{MockServer, Reply, SOON, Spawned, Stage, Tls, newest};
use rustix::process::Signal;
use serde_json::Value;

use super::{FREEZE, SUMMARY, make_command, run, show, start, wait_for_words, write_policy};

#[tokio::test]
async fn it_reads_its_policy_again_and_alerts_while_it_cannot_obey() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let pager = MockServer::start(scratch.path(), Reply::new(200, "")).await;
    let port = pager.port;
    let url = scratch.write("url", format!("\u{feff}https://127.0.0.1:{port}/hook \n\n"));
    std::fs::set_permissions(url, std::fs::Permissions::from_mode(0o600)).unwrap();
    let webhook = format!(
        "
  - source: builtin:webhook
    notifyOn: [voters]
    grants:
      http: [{{hosts: [127.0.0.1], ports: [{port}], methods: [POST], caFile: ca.crt, privateNetworks: [127.0.0.1/32]}}]
      secrets: {{url: {{file: url}}}}"
    );
    let read_news = async |number: usize| {
        let news: Value = serde_json::from_slice(&pager.wait_for(number, 200).await[number - 1].body).unwrap();
        news["message"].as_str().unwrap().to_owned()
    };
    let policy = write_policy(scratch, "prod", &webhook);
    let watcher = start(&stage, Some(&policy), &["watch", "--all"]);
    wait_for_words(&watcher, "watching for").await;

    write_policy(scratch, "prod", " [[");
    assert!(read_news(1).await.starts_with("the watcher changes nothing: the policy cannot be used"));
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    wait_for_words(&watcher, "trying by-hand again").await;

    write_policy(scratch, "prod", &format!("{webhook}{FREEZE}"));
    assert_eq!(read_news(2).await, "the watcher can use its policy again");
    let mut watcher = watcher;
    watcher.event_that("the refusal", SOON, |event| event["outcome"] == "plugin-refused").await;

    run(&stage, None, &["policy", "require", show(&write_policy(scratch, "other", SUMMARY))]).await.expect_code(0);
    assert!(read_news(3).await.contains("the cluster requires the policy other"));
    write_policy(scratch, "prod", &format!("{webhook}\n  watch: {{except: [by-hand]}}"));
    wait_for_words(&watcher, "except by-hand").await;
    assert!(stage.list().await.contains(&(learner.peer_url.clone(), true)));

    run(&stage, None, &["policy", "require", "--lift"]).await.expect_code(0);
    write_policy(scratch, "prod", &webhook);
    watcher.event_that("the promotion", SOON, |event| event["outcome"] == "joined").await;
    watcher.signal(Signal::TERM);
    watcher.finish(SOON).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn it_notices_another_component_and_a_deleted_rule() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let install = |name: &str| {
        scratch.write("own.wasm", runner_host::Builtin::find(format!("builtin:{name}").as_ref()).unwrap().component.0);
    };
    let own = "\n  - {source: own.wasm}";
    let hold = "\n  - {source: 'builtin:cel-rules', settings: {promotion: [{expression: 'false'}]}}";
    install("run-summary");
    let policy = write_policy(scratch, "prod", &format!("{own}{hold}"));
    run(&stage, None, &["policy", "require", show(&policy)]).await.expect_code(0);
    let mut watcher = start(&stage, Some(&policy), &["watch", "--all"]);
    wait_for_words(&watcher, "watching for").await;

    install("version-window");
    wait_for_words(&watcher, "the watcher changes nothing: the cluster requires").await;
    install("run-summary");
    wait_for_words(&watcher, "can be used again").await;

    run(&stage, None, &["policy", "require", "--lift"]).await.expect_code(0);
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    watcher.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;
    write_policy(scratch, "prod", own);
    watcher.event_that("the promotion", SOON, |event| event["outcome"] == "joined").await;
    assert!(watcher.events().iter().all(|event| event["outcome"] != "timed-out"));
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn its_printed_command_keeps_the_nodes_policy() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let alerts = write_policy(scratch, "alerts", SUMMARY);
    scratch.write("etc/runner/policy.yaml", std::fs::read(write_policy(scratch, "freeze", FREEZE)).unwrap());
    let etc = scratch.join("etc");
    let on_the_node = |command: &Command| {
        let mut wrapped = Command::new("unshare");
        wrapped.args(["--map-root-user", "--mount", "sh", "-c", r#"mount --bind "$0" /etc && exec "$@""#]).arg(&etc);
        wrapped.arg(command.get_program()).args(command.get_args());
        wrapped.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        Spawned::start(wrapped)
    };
    let watch = make_command(&stage, &["watch", "--all", "--policy", show(&alerts)]);
    let watcher = on_the_node(&watch);
    wait_for_words(&watcher, "watching for").await;

    stage.cluster.kill(2);
    let said = wait_for_words(&watcher, "`runner remove m3").await;
    let printed = said.split('`').find_map(|text| text.strip_prefix("runner remove ")).unwrap();
    let mut pasted = stage.node.stateless("remove");
    pasted.args(printed.split(' ')).arg("--yes");
    on_the_node(&pasted).finish(SOON).await.expect_code(11);
}

#[tokio::test]
async fn no_argument_gets_it_past_the_watch_of_a_required_policy() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_policy(&stage.cluster.scratch, "prod", " []\n  watch: {members: [cp-9]}");
    run(&stage, None, &["policy", "require", show(&policy)]).await.expect_code(0);
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();

    let unit = include_str!("../../../../../runner/packaging/runner-watch.service");
    let packaged = unit.split_once("RUNNER_WATCH_ARGS=").unwrap().1.split(['"', '\n']).next().unwrap();
    let following = start(&stage, Some(&policy), &["watch"].into_iter().chain(packaged.split(' ')).collect::<Vec<_>>());
    let mut loosening = start(&stage, Some(&policy), &["watch", "--all"]);
    let end = loosening.event_that("the end of a run", SOON, |event| event["outcome"].is_string()).await;
    assert_eq!(end["outcome"], "check-refused");
    wait_for_words(&following, "watching for cp-9").await;
    assert!(stage.list().await.contains(&(learner.peer_url.clone(), true)));
}
