//! A node says whether a repair would pass, and a broken plugin stops only what it has a say in.

use std::path::Path;

use runner_harness::{
    MockServer, Reply, SOON, Spawned, Stage, Tls, eventually, free_port, http_get, metrics, newest, read_own_build,
    spawn_runner,
};
use serde_json::{Value, json};

use super::{SUMMARY, make_command, run, show, start, write_policy};

const WITHOUT_SECRET: &str = "grants: {http: [{hosts: [example.com], methods: [POST]}], secrets: {url: {file: missing}}}";
const TICKET: &str = "
  - name: ticket
    source: builtin:cel-rules
    settings: {checks: [{expression: 'change.initiator == \"operator\" && change.votersAfter.size() == 3'}]}";

fn list_codes(status: &Value) -> Vec<&str> {
    let warnings = status["problems"].as_array().unwrap().iter().filter(|problem| problem["severity"] != "info");
    warnings.map(|problem| problem["code"].as_str().unwrap()).collect()
}

/// Repeats `status --check` until its rehearsal has ended in time, which a busy machine may prevent.
async fn read_status(stage: &Stage, policy: &Path, cache: Option<&Path>, code: i32) -> Value {
    let finished = eventually("a whole rehearsal", SOON, async || {
        let mut command = make_command(stage, &["status", "--output=json", "--check"]);
        command.env("RUNNER_POLICY", policy).envs(cache.map(|cache| ("RUNNER_CACHE_DIR", cache)));
        let finished = Spawned::start(command).finish(SOON).await;
        if finished.stdout.contains("which take more than") { Err(finished.stdout) } else { Ok(finished) }
    });
    serde_json::from_str(&finished.await.expect_code(code).stdout).unwrap()
}

#[tokio::test]
async fn a_notifier_without_its_secret_is_a_warning_and_stops_no_repair() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let notifier =
        write_policy(scratch, "notifier", &format!("\n  - {{source: 'builtin:webhook', {WITHOUT_SECRET}}}{SUMMARY}"));
    let rule = write_policy(scratch, "rule", &format!("{TICKET}\n    {WITHOUT_SECRET}{SUMMARY}"));
    for (policy, code) in [(&notifier, "plugins-unusable"), (&rule, "policy-unusable")] {
        let status = read_status(&stage, policy, None, 4).await;
        assert_eq!(list_codes(&status), [code]);
        let refused = run(&stage, Some(policy), &["check"]).await.expect_code(2);
        assert!(refused.stdout.contains("--override-policy"), "{refused:?}");
    }

    stage.cluster.kill(2);
    run(&stage, Some(&rule), &["replace", "m3", "--dry-run"]).await.expect_code(2);
    let replaced = run(&stage, Some(&notifier), &["replace", "m3", "--yes"]).await.expect_code(0);
    assert!(replaced.events_of("plugin-verdict").iter().any(|verdict| verdict["verdict"] == "told"), "{replaced:?}");
}

#[tokio::test]
async fn an_override_leaves_out_only_the_broken_plugins() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let mandatory =
        "[[plugins]]\nname = \"base\"\nsource = \"builtin:cel-rules\"\nsettings = {checks = [{expression = \"true\"}]}";
    let profile =
        scratch.write("acme.toml", format!("apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n{mandatory}\n"));
    let backups = scratch.join("backups");
    std::fs::create_dir(&backups).unwrap();
    let plugins =
        format!("{TICKET}\n    {WITHOUT_SECRET}\n  - {{source: ./gone.wasm}}{SUMMARY}\n  backup: {{folder: backups}}");
    let policy = write_policy(scratch, "prod", &plugins.replace("folder: backups", &format!("folder: {}", show(&backups))));

    let joined =
        run(&stage, Some(&policy), &["join", "--profile", show(&profile), "--override-policy=INC-1"]).await.expect_code(0);
    let verdicts: Vec<_> =
        joined.events_of("plugin-verdict").iter().map(|it| json!([it["plugin"], it["verdict"]])).collect();
    assert!(
        [json!(["base", "pass"]), json!(["run-summary", "told"])].iter().all(|it| verdicts.contains(it)),
        "{verdicts:?}"
    );
    assert!(backups.read_dir().unwrap().next().is_some());
}

#[tokio::test]
async fn status_and_the_watcher_rehearse_a_repair_without_a_request() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let server = MockServer::start(scratch.path(), Reply::new(200, "{}")).await;
    let asking = format!(
        "
  - name: asking
    source: builtin:cel-rules
    settings: {{requests: [{{name: a, url: 'https://127.0.0.1:{0}/'}}], checks: [{{expression: 'responses.a.status == 200'}}]}}
    grants: {{http: [{{hosts: [127.0.0.1], ports: [{0}], caFile: ca.crt, privateNetworks: [127.0.0.1/32]}}]}}",
        server.port
    );
    let policy = write_policy(scratch, "prod", &format!("{TICKET}{asking}"));
    run(&stage, None, &["join", "--standby"]).await.expect_code(0);
    let address = format!("127.0.0.1:{}", free_port());
    let _watcher = start(&stage, Some(&policy), &["watch", "--all", "--health-address", &address]);
    eventually("the watcher's rehearsal", SOON, async || {
        let page = metrics(&format!("http://{address}")).await.unwrap_or_default();
        let answers: Vec<_> = page.lines().filter(|line| line.starts_with("runner_repair_allowed")).collect();
        // A rule that was not asked leaves the operator's answer unknown.
        if matches!(answers[..], [one] if one.contains("\"watcher\"} 0")) { Ok(()) } else { Err(page) }
    })
    .await;

    let status = read_status(&stage, &policy, None, 0).await;
    let Value::Array(repairs) = &status["rehearsal"]["repairs"] else { panic!("{status:#}") };
    assert!(repairs.iter().all(|repair| repair["objection"].is_null() == (repair["initiator"] == "operator")), "{status:#}");
    assert_eq!((repairs.len(), status["rehearsal"]["skipped"].as_array().unwrap().len()), (6, 1), "{status:#}");

    // On a new node, only a plugin that is not built in waits for its first compilation.
    let cache = scratch.join("cache");
    let of_new_node = read_status(&stage, &policy, Some(&cache), 0).await;
    assert_eq!(of_new_node["rehearsal"]["repairs"], status["rehearsal"]["repairs"], "{of_new_node:#}");
    assert_eq!(of_new_node["rehearsal"]["skipped"], status["rehearsal"]["skipped"], "{of_new_node:#}");
    let own = scratch.write("own.wasm", read_own_build("version-window"));
    let policy = write_policy(scratch, "own", &format!("{TICKET}{asking}\n  - {{source: ./own.wasm}}"));
    let status = read_status(&stage, &policy, Some(&cache), 0).await;
    assert_eq!(status["rehearsal"]["skipped"].as_array().unwrap().len(), 2, "{status:#}");
    assert!(!cache.exists() && server.requests(200).is_empty());

    let mut compile = stage.node.stateless("plugin");
    compile.arg("inspect").arg(own).env("RUNNER_CACHE_DIR", &cache);
    Spawned::start(compile).finish(SOON).await.expect_code(0);
    let status = read_status(&stage, &policy, Some(&cache), 0).await;
    assert_eq!(status["rehearsal"]["skipped"].as_array().unwrap().len(), 1, "{status:#}");
}

#[tokio::test]
async fn a_watcher_is_ready_only_while_it_can_notify() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let write = |plugins: &str| write_policy(scratch, "prod", plugins);
    let pager = format!("\n  - {{source: 'builtin:webhook', notifyOn: [voters], {WITHOUT_SECRET}}}");
    let address = format!("127.0.0.1:{}", free_port());
    let _watcher = start(&stage, Some(&write(&pager)), &["watch", "--all", "--health-address", &address]);
    let wait_for = async |status: u16, state: &str| {
        eventually("the probe's answer", SOON, async || match http_get(&address, "/readyz").await {
            Ok(answer) if answer == (status, format!("etcd: {state}\n")) => Ok(()),
            other => Err(format!("{other:?}")),
        })
        .await;
    };

    wait_for(503, "cannot notify").await;
    write(SUMMARY);
    wait_for(200, "ok").await;
    write(&pager);
    wait_for(503, "cannot notify").await;
}

#[tokio::test]
async fn a_bundle_holds_all_that_the_digest_covers() {
    let scratch = runner_harness::Scratch::new();
    scratch.write("rules/a.rego", "package etcd\n\ndeny contains \"no\" if input.change.operation in data.frozen\n");
    scratch.write("data.yaml", "frozen: [join]\n");
    scratch.write("own/summary.wasm", runner_host::Builtin::find("builtin:run-summary".as_ref()).unwrap().component.0);
    let plugins = "\n  - {source: 'builtin:rego', settings: {files: [rules], dataFiles: [data.yaml]}}\n  - {source: own}";
    let (policy, target) = (write_policy(&scratch, "prod", plugins), scratch.join("target/policy.yaml"));
    let (archive, store) = (scratch.join("bundle.tar.gz"), format!("--store={}", show(&scratch.join("store"))));
    let run = async |line: &[&str]| spawn_runner([line, &[&store, "--output=json"]].concat()).finish(SOON).await;
    let read_digest = async |path| {
        serde_json::from_str::<Value>(&run(&["policy", "check", path]).await.expect_code(0).stdout).unwrap()["digest"]
            .clone()
    };

    run(&["plugin", "bundle", show(&archive), "--policy", show(&policy)]).await.expect_code(0);
    let stale = scratch.write("target/data.yaml", "frozen: []\n");
    run(&["plugin", "unbundle", show(&archive), "--policy", show(&target)]).await.expect_code(2);
    assert_eq!(scratch.join("target").read_dir().unwrap().count(), 1);
    std::fs::remove_file(stale).unwrap();
    run(&["plugin", "unbundle", show(&archive), "--policy", show(&target)]).await.expect_code(0);
    assert_eq!(read_digest(show(&target)).await, read_digest(show(&policy)).await);
}

#[tokio::test]
async fn a_resumed_run_finds_its_large_settings_beside_the_journal_or_stays_as_it_is() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    scratch.write("data.json", json!({ "padding": "x".repeat(200_000) }).to_string());
    scratch.write("hold.rego", "package etcd\n\nwait contains \"held\" if count(data.padding) > 0\n");
    let policy = write_policy(
        scratch,
        "prod",
        "\n  - {source: 'builtin:rego', settings: {files: [hold.rego], dataFiles: [data.json]}}",
    );
    let mut join = start(&stage, Some(&policy), &["join"]);
    join.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;
    join.kill();
    std::fs::remove_file(policy).unwrap();

    let folder = stage.node.state_dir.join(&stage.node.name);
    assert!(folder.join("journal").metadata().unwrap().len() < 50_000);
    let mut files = folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let kept = files.find(|path| path.to_string_lossy().contains("/settings-")).unwrap();
    std::fs::rename(&kept, scratch.join("aside")).unwrap();
    run(&stage, None, &["resume"]).await.expect_code(2);
    std::fs::rename(scratch.join("aside"), &kept).unwrap();
    let mut resumed = start(&stage, None, &["resume"]);
    resumed.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;
}
