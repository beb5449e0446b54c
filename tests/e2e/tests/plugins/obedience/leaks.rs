//! No secret leaves the node.

use std::fs;

use runner_core::code::Code;
use runner_harness::{MockServer, Reply, SOON, Spawned, Stage, Tls, guest, newest, spawn_runner};

use super::{FREEZE, assert_says, run, show, write_policy};

#[tokio::test]
async fn a_notification_has_no_value_of_a_setting_or_of_etcds_flags() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    fs::create_dir(scratch.join("mock")).unwrap();
    let server = MockServer::start(&scratch.join("mock"), Reply::new(200, "")).await;
    let port = server.port;
    let entries = format!(
        "
  - source: builtin:webhook
    grants:
      http: [{{hosts: [127.0.0.1], ports: [{port}], methods: [POST], privateNetworks: [127.0.0.1/32], caFile: mock/ca.crt}}]
      secrets: {{url: {{env: HOOK}}}}
  - {{source: 'builtin:rego', name: rules}}"
    );
    let policy = write_policy(scratch, "told", &entries);
    let settings = r#"rules={"modules": ["package etcd\ndeny if not data.key"], "data": {"key": "sesame-1"}}"#;
    let line = ["join", "--standby", "--policy", show(&policy), "--plugin-settings", settings];
    let mut join = super::make_command(&stage, &line);
    join.arg("--etcd-arg=--discovery-srv-name=sesame-2").env("HOOK", format!("https://127.0.0.1:{port}/"));

    let joined = Spawned::start(join).finish(SOON).await.expect_code(0);

    assert_says(&joined, "sesame-1");
    let posted = String::from_utf8(server.requests(200).remove(0).body).unwrap();
    assert!(posted.contains("rules=JSON") && !posted.contains("sesame"), "{posted}");
    assert!(!run(&stage, None, &["history"]).await.expect_code(0).stdout.contains("sesame"));
}

#[tokio::test]
async fn a_token_is_in_no_recording_and_leaves_none_of_an_earlier_release() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    fs::create_dir(scratch.join("mock")).unwrap();
    let server = MockServer::start(&scratch.join("mock"), Reply::new(200, r#"{"access_token": "live-t0ken"}"#)).await;
    let port = server.port;
    let entry = format!(
        "
  - source: builtin:cel-rules
    grants:
      http: [{{hosts: [127.0.0.1], ports: [{port}], privateNetworks: [127.0.0.1/32], caFile: mock/ca.crt}}]
    settings:
      requests:
      - {{name: login, url: 'https://127.0.0.1:{port}/login'}}
      - {{name: ticket, url: 'https://127.0.0.1:{port}/ticket', query: {{token: responses.login.json.access_token}}}}
      checks: [{{expression: responses.ticket.status == 404, message: no ticket}}]"
    );
    run(&stage, Some(&write_policy(scratch, "login", &entry)), &["join"]).await.expect_code(11);
    assert_eq!(server.requests(200).len(), 2);
    let mut files = fs::read_dir(stage.node.state_dir.join("new")).unwrap().map(|entry| entry.unwrap().path());
    let recording = files.find(|path| show(path).contains("/decisions-")).unwrap();
    let redacted = fs::read_to_string(&recording).unwrap();
    assert!(redacted.contains("redacted1") && !redacted.contains("t0ken"), "{redacted}");

    // An earlier release has written the token itself.
    for (folder, text) in [("today", redacted.clone()), ("earlier", redacted.replace("redacted1", "live-t0ken"))] {
        fs::write(&recording, text).unwrap();
        let folder = scratch.join(folder);
        for line in [
            &["plugin", "replay", show(&recording)][..],
            &["plugin", "replay", show(&recording), "--scenarios", show(&folder)],
            &["plugin", "test", "builtin:cel-rules", show(&folder)],
        ] {
            spawn_runner(line).finish(SOON).await.expect_code(0);
        }
        assert!(!fs::read_to_string(folder.join("cel-rules.yaml")).unwrap().contains("t0ken"));
    }
}

#[tokio::test]
async fn a_replay_says_that_an_answer_depends_on_a_secret() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    // This guest reports the length of a secret.
    let entry = format!(
        "
  - source: {}
    settings: {{asks: [{{secret: token}}]}}
    grants: {{secrets: {{token: {{env: CARGO_MANIFEST_DIR}}}}, etcd: {{status: true}}, probes: {{memory: true}},
      http: [{{hosts: [a.example]}}], kubernetes: [{{apiVersion: v1, kind: Node}}]}}",
        guest("curious").display()
    );
    run(&stage, Some(&write_policy(&stage.cluster.scratch, "counts", &entry)), &["join"]).await.expect_code(0);
    let replayed = spawn_runner(["plugin", "replay", "new", "--state-dir", show(&stage.node.state_dir)]).finish(SOON).await;
    assert_says(&replayed.expect_code(3), "depends on the secret token");
}

#[tokio::test]
async fn secrets_as_objects_refuse_every_change_but_a_repair() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let entry = "
  - source: builtin:cel-rules
    settings: {checks: [{expression: 'true'}]}
    grants: {kubernetes: [{apiVersion: v1, kind: Secret, namespaces: [ops]}]}";
    let policy = write_policy(&stage.cluster.scratch, "reads", entry);
    assert_says(&spawn_runner(["policy", "check", show(&policy)]).finish(SOON).await.expect_code(2), "`secrets: ");
    run(&stage, Some(&policy), &["join"]).await.expect_refusal(Code::PolicyUnusable);

    stage.cluster.stop(2).await;
    run(&stage, Some(&policy), &["replace", "m3", "--yes"]).await.expect_code(0);
}

#[tokio::test]
async fn a_run_under_a_stored_policy_replays_after_an_upgrade() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_policy(&stage.cluster.scratch, "freeze", FREEZE);
    run(&stage, None, &["policy", "apply", show(&policy), "--yes"]).await.expect_code(0);
    run(&stage, None, &["join"]).await.expect_code(11);
    let files = fs::read_dir(stage.node.state_dir.join("new")).unwrap().map(|entry| entry.unwrap().path());
    let (copies, others): (Vec<_>, Vec<_>) = files.partition(|path| show(path).contains("/builtin-"));
    assert_eq!(copies.len(), 1);

    // This is what an earlier release has left: a digest that is no longer built in, and no copy.
    let recording = others.iter().find(|path| show(path).contains("/decisions-")).unwrap();
    let digest = show(&copies[0]).rsplit('-').next().unwrap().trim_end_matches(".wasm");
    fs::write(recording, fs::read_to_string(recording).unwrap().replace(digest, &"0".repeat(64))).unwrap();
    let replayed = spawn_runner(["plugin", "replay", show(recording)]).finish(SOON).await.expect_code(0);
    assert_says(&replayed, "no copy");
}
