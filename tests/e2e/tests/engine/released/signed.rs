//! A signed policy, its trust file and the store by digest, as a release has left them in a cluster and on a node.

use std::fs::File;
use std::path::Path;

use flate2::read::GzDecoder;
use runner_core::code::Code;
use runner_harness::released::{copy_into, list_releases_with, read, write_private};
use runner_harness::{Finished, Registry, SOON, Spawned, Stage, Tls, newest, repository};
use serde_json::Value;

use super::recoveries::{assert_contains, read_json};
use super::site::choose_cache;

const KEY: &str = "/runner.dev/policies/prod";

const POLICY_HEAD: &str = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: prod}";

/// The policies that name each of two versions of one plugin.
const VERSION_POLICIES: [&str; 2] = ["first-version.yaml", "second-version.yaml"];

/// Runs a command on the stage's node. Its trust file and its store are in the scratch folder.
async fn run(stage: &Stage, line: &[&str]) -> Finished {
    let (node, scratch) = (&stage.node, &stage.cluster.scratch);
    let mut command = match line[0] {
        "join" => node.joining("join", &stage.cluster.endpoints()),
        subcommand => node.stateless(subcommand),
    };
    command.args(&line[1..]).current_dir(scratch.path());
    if matches!(line, ["policy", "apply" | "get", ..]) {
        command.args(["--insecure", "--endpoints", &stage.cluster.endpoints()[0], "--state-dir"]).arg(&node.state_dir);
    }
    command.env("RUNNER_TRUST", scratch.join("trust.toml")).env("RUNNER_PLUGIN_DIR", scratch.join("store"));
    command.env("RUNNER_CACHE_DIR", choose_cache(scratch.join("cache")));
    Spawned::start(command).finish(SOON).await
}

async fn read_digests(stage: &Stage) -> Value {
    let mut digests = serde_json::Map::new();
    for policy in VERSION_POLICIES {
        let checked = run(stage, &["policy", "check", policy, "--output=json"]).await.expect_code(0);
        digests.insert(policy.to_owned(), serde_json::from_str::<Value>(&checked.stdout).unwrap()["digest"].clone());
    }
    digests.into()
}

/// Applies a signed policy, installs two versions of one plugin, and saves in `folder` what that has stored.
pub(super) async fn publish_and_apply(folder: &Path) {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let registry = Registry::start(scratch, "registry", Tls::Off, false).await;
    for key in ["key.pem", "key.pub"] {
        copy_into(&repository().join("tests/e2e/tests/supply/keys").join(key), scratch.path());
    }
    for (golden, name) in [("rust-steady-sync", "gate"), ("rust-version-window", "window")] {
        let packed = File::open(repository().join(format!("tests/golden/0.1.0/{golden}.wasm.gz"))).unwrap();
        let mut component = File::create(scratch.join(format!("{name}.wasm"))).unwrap();
        std::io::copy(&mut GzDecoder::new(packed), &mut component).unwrap();
    }

    let trust = format!(
        "apiVersion = 'runner.dev/v1alpha1'\n\n[[trust]]\nkey = 'key.pub'\nrepositories = ['{}/policies/*']\n\
         hosts = ['*.example.com']\nsecrets = ['token']\nsecretsDir = 'secrets'\nbanned = ['sha256:{}']\nplainHttp = true\n\
         kubernetes = [{{apiVersion = 'v1', kind = 'Node'}}]\netcd = {{status = true}}\nprobes = {{memory = true}}\n",
        registry.host,
        "0".repeat(64)
    );
    write_private(&scratch.join("trust.toml"), trust);
    scratch.write("policy.yaml", format!("{POLICY_HEAD}\nspec:\n  plugins:\n  - source: gate.wasm\n"));
    let reference = registry.reference("policies/prod:1");
    run(&stage, &["policy", "push", "policy.yaml", &reference, "--plain-http", "--sign-key=key.pem"]).await.expect_code(0);
    run(&stage, &["policy", "apply", &reference, "--yes"]).await.expect_code(0);
    let shown = run(&stage, &["policy", "get", "--output=json"]).await.expect_code(0).stdout;
    let artifact = shown.split('"').find(|word| word.starts_with("oci://")).unwrap();
    run(&stage, &["plugin", "bundle", "bundle.tar.gz", "--policy", artifact]).await.expect_code(0);

    for (tag, (component, policy)) in ["gate.wasm", "window.wasm"].into_iter().zip(VERSION_POLICIES).enumerate() {
        let reference = registry.reference(&format!("plugins/gate:{tag}"));
        run(&stage, &["plugin", "push", component, &reference, "--plain-http", "--sign-key=key.pem"]).await.expect_code(0);
        run(&stage, &["plugin", "add", &reference, "--plain-http", "--key=key.pub"]).await.expect_code(0);
        scratch.write(policy, format!("{POLICY_HEAD}\nspec:\n  plugins:\n  - source: {reference}\n"));
    }

    for name in ["store", "trust.toml", "key.pub", "bundle.tar.gz"].into_iter().chain(VERSION_POLICIES) {
        copy_into(&scratch.join(name), folder);
    }
    let stored = stage.cluster.client().await.get(KEY, None).await.unwrap();
    write_private(&folder.join("etcd-value.json"), stored.kvs()[0].value());
    write_private(&folder.join("policies.json"), shown);
    write_private(&folder.join("digests.json"), format!("{:#}\n", read_digests(&stage).await));
}

/// Starts a cluster that stores the recorded policy, and a node with these recorded files. No registry runs.
async fn restore(recorded: &Path, files: &[&str]) -> Stage {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.cluster.client().await.put(KEY, read(&recorded.join("etcd-value.json")), None).await.unwrap();
    for name in files {
        copy_into(&recorded.join(name), stage.cluster.scratch.path());
    }
    stage
}

async fn assert_enforced(stage: &Stage, recorded: &Path) {
    let shown = run(stage, &["policy", "get", "--output=json"]).await.expect_code(0).stdout;
    assert_contains(&serde_json::from_str(&shown).unwrap(), &read_json(&recorded.join("policies.json")), "policies.json");
    let verdicts = run(stage, &["join", "--output=json"]).await.expect_code(0).events_of("plugin-verdict");
    assert!(verdicts.iter().any(|it| it["plugin"] == "gate" && it["verdict"] == "approve"), "{verdicts:?}");
}

#[tokio::test]
async fn a_signed_policy_is_enforced_from_a_released_store() {
    for recorded in list_releases_with("signed-policy").iter().map(|release| release.join("signed-policy")) {
        let stage = restore(&recorded, &[&["store", "key.pub"], &VERSION_POLICIES[..]].concat()).await;
        assert_eq!(read_digests(&stage).await, read_json(&recorded.join("digests.json")));
        run(&stage, &["join", "--output=json"]).await.expect_refusal(Code::PolicyUnusable);

        copy_into(&recorded.join("trust.toml"), stage.cluster.scratch.path());
        assert_enforced(&stage, &recorded).await;
    }
}

#[tokio::test]
async fn a_signed_policy_is_enforced_from_a_released_bundle() {
    for recorded in list_releases_with("signed-policy").iter().map(|release| release.join("signed-policy")) {
        let stage = restore(&recorded, &["bundle.tar.gz", "trust.toml", "key.pub"]).await;
        run(&stage, &["plugin", "unbundle", "bundle.tar.gz"]).await.expect_code(0);
        assert_enforced(&stage, &recorded).await;
    }
}
