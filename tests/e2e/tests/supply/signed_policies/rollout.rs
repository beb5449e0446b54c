//! Version 1, version 2, and version 1 again.

use std::process::Command;

use runner_core::code::Code;
use runner_harness::{SOON, Spawned};
use serde_json::Value;

use super::{KEY, Site, count_files, read_json};

const HOLD: &str = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: hold}
spec: {plugins: [{source: 'builtin:cel-rules', settings: {promotion: [{expression: 'false'}]}}]}";

async fn roll_out(site: &Site, [first, second]: [Value; 2]) {
    let [pipeline, watching, one, two, three] =
        ["pipeline", "watcher", "one", "two", "three"].map(|name| site.add_machine(name));
    pipeline.apply(&first, &[]).await.expect_code(0);
    let mut watcher = watching.start(&["watch", "standby", "--voters=5"]);
    watching.wait_until_ready(&first).await;

    assert_eq!((one.read_status().await["isReady"].as_bool(), count_files(&one.folder.join("store"))), (Some(false), 0));
    one.run(&["join"]).await.expect_code(0);
    site.wait_for_news(1, "run-finished", "one").await;

    pipeline.write("hold.yaml", HOLD);
    pipeline.run(&["policy", "apply", pipeline.folder.join("hold.yaml").to_str().unwrap(), "--yes"]).await.expect_code(0);
    let mut join = two.start(&["join"]);
    join.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;
    join.kill();

    let difference = read_json(&pipeline.apply(&second, &[]).await.expect_code(0))["difference"].to_string();
    for pushed in [&first, &second] {
        assert!(difference.contains(pushed["components"][0]["digest"].as_str().unwrap()), "{difference}");
    }
    watching.wait_until_ready(&second).await;
    pipeline.run(&["policy", "delete", "hold", "--yes"]).await.expect_code(0);
    two.run(&["resume"]).await.expect_code(0);
    site.wait_for_news(2, "run-finished", "two").await;
    one.run(&["plugin", "replay", "one", "--state-dir", one.node.state_dir.to_str().unwrap()]).await.expect_code(0);

    pipeline.apply(&first, &[]).await.expect_refusal(Code::PolicyOutdated);
    pipeline.apply(&first, &["--go-back"]).await.expect_code(0);
    three.run(&["join"]).await.expect_code(0);
    site.wait_for_news(1, "run-finished", "three").await;
    site.add_machine("standby").run(&["join", "--standby"]).await.expect_code(0);
    watcher.event_that("the promotion", SOON, |event| event["outcome"] == "joined").await;
    assert!(watcher.events().iter().any(|event| event["plugin"] == "gate" && event["verdict"] == "approve"));

    // etcd counts a key's versions from its creation, so the key has never been absent.
    assert_eq!(site.stage.cluster.client().await.get(KEY, None).await.unwrap().kvs()[0].version(), 3);
}

#[tokio::test]
async fn one_apply_brings_each_version_to_the_nodes_and_the_watcher() {
    let site = Site::start(1).await;
    let versions = [site.push_version(1, Some("key.pem")).await, site.push_version(2, Some("key.pem")).await];
    Box::pin(roll_out(&site, versions)).await;
}

#[tokio::test]
#[ignore = "cargo xtask cosign"]
async fn with_the_real_cosign_it_does_the_same() {
    let site = Site::start(1).await;
    let run_cosign = async |line: &str| {
        let mut command = Command::new("cosign");
        command.args(line.split(' ')).current_dir(site.locate("")).env_clear().env("COSIGN_PASSWORD", "");
        command.env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", site.locate(""));
        Spawned::start(command).finish(SOON).await.expect_code(0);
    };
    // Both files are empty of services, so that cosign asks no transparency log.
    run_cosign("signing-config create --out services.json").await;
    run_cosign("trusted-root create --out root.json").await;
    run_cosign("generate-key-pair").await;
    std::fs::copy(site.locate("cosign.pub"), site.locate("key.pub")).unwrap();

    let versions = [site.push_version(1, None).await, site.push_version(2, None).await];
    for image in versions.iter().map(|pushed| pushed["image"].as_str().unwrap()) {
        run_cosign(&format!("sign --signing-config services.json --trusted-root root.json --yes --key cosign.key {image}"))
            .await;
    }
    Box::pin(roll_out(&site, versions)).await;
}

#[tokio::test]
async fn what_can_never_work_is_reported_before_the_policy_is_applied() {
    let site = Site::start(1).await;
    let machine = site.add_machine("node");
    let text = site
        .write_text(1)
        .replace(", privateNetworks: [127.0.0.1/32]", "")
        .replace("build/gate.wasm", "builtin:steady-sync");
    machine.write("policy.yaml", &text.replace("build/pager.wasm", "builtin:webhook"));
    let file = machine.folder.join("policy.yaml");
    let pushed = machine
        .run(&["policy", "push", file.to_str().unwrap(), &site.name_reference("policies/prod:0"), "--plain-http"])
        .await;
    assert!(pushed.expect_code(2).stdout.contains("privateNetworks"));

    let pushed = site.push_version(1, Some("key.pem")).await;
    for (mode, is_ready) in [(0o600, true), (0o644, false)] {
        std::fs::set_permissions(machine.folder.join("secrets/url"), std::os::unix::fs::PermissionsExt::from_mode(mode))
            .unwrap();
        let pulled = machine.run(&["policy", "pull", pushed["reference"].as_str().unwrap()]).await.expect_code(0);
        assert_eq!(super::read_json(&pulled)["isReady"], is_ready);
        assert_eq!(pulled.stderr.contains("chmod o="), !is_ready, "{pulled:?}");
    }
}
