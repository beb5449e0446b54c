//! The keys that a release has written to etcd, and the digests that it gave to policies.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use etcd_client::GetOptions;
use flate2::read::GzDecoder;
use runner_core::code::Code;
use runner_core::diagnosis::RecoveryClient;
use runner_core::ports::JoinLock;
use runner_etcd::{EtcdCluster, EtcdLock};
use runner_harness::released::{copy_into, list, list_releases_with};
use runner_harness::{SOON, Scratch, Spawned, Stage, Tls, newest, repository};
use serde_json::Value;

use super::events::assert_json_fields_kept;
use super::files::run_in;
use super::recoveries::{lose_quorum, read_json};

/// Each value by its key.
pub(super) type Keys = BTreeMap<String, String>;

const PREFIXES: [&str; 3] = ["/runner.dev/join-lock/", "/runner.dev/recoveries/", "/runner.dev/required-policy"];

/// The policy that the recorded cluster requires.
const REQUIRED_POLICY: &str = "cel.yaml";

fn find_value(keys: &Keys, prefix: &str) -> Value {
    let (_, value) = keys.iter().find(|(key, _)| key.starts_with(prefix)).expect(prefix);
    serde_json::from_str(value).unwrap()
}

/// Copies the release's folder `policies` with the component that one of them names, and returns the copies.
pub(super) fn copy_policies(release: &Path, scratch: &Scratch) -> Vec<PathBuf> {
    let golden = File::open(repository().join("tests/golden/0.1.0/rust-version-window.wasm.gz")).unwrap();
    std::io::copy(&mut GzDecoder::new(golden), &mut File::create(scratch.join("gate.wasm")).unwrap()).unwrap();
    list(&release.join("policies")).iter().map(|file| copy_into(file, scratch.path())).collect()
}

/// Returns the digest of each policy in the release's folder `policies`.
pub(super) async fn read_digests(release: &Path) -> BTreeMap<String, Value> {
    let scratch = Scratch::new();
    let files = copy_policies(release, &scratch);

    let mut digests = BTreeMap::new();
    for name in files.iter().map(|file| file.file_name().unwrap().to_str().unwrap()).filter(|name| name.ends_with(".yaml")) {
        let checked = run_in(scratch.path(), &["policy", "check", name, "--output=json"]).await;
        digests.insert(name.to_owned(), serde_json::from_str::<Value>(&checked.stdout).unwrap()["digest"].clone());
    }
    digests
}

/// Recovers a cluster, requires a policy, and returns the keys while a join holds the lock.
pub(super) async fn write_keys(release: &Path) -> Keys {
    let site = lose_quorum("process").await;
    site.run("recover", &["--yes", "--bump-revision=0"]).await;
    let (node, policy) = (&site.stage.node, release.join("policies").join(REQUIRED_POLICY));
    let mut require = node.stateless("policy");
    require.arg("require").arg(&policy).arg("--state-dir").arg(&node.state_dir);
    Spawned::start(require).finish(SOON).await.expect_code(0);

    let mut join = site.stage.another("next").join(&[node.client_url()]);
    join.args(["--stability=10m", "--policy"]).arg(&policy);
    let mut join = Spawned::start(join);
    join.event("step-started", "sync", SOON).await;
    let read = node.client().await.get("/runner.dev/", Some(GetOptions::new().with_prefix())).await.unwrap();
    read.kvs().iter().map(|pair| (pair.key_str().unwrap().to_owned(), pair.value_str().unwrap().to_owned())).collect()
}

#[tokio::test]
async fn policies_have_the_digests_that_they_had() {
    for release in list_releases_with("digests.json") {
        assert_eq!(serde_json::json!(read_digests(&release).await), read_json(&release.join("digests.json")));
    }
}

#[tokio::test]
async fn the_keys_of_a_release_are_read() {
    for release in list_releases_with("keys.json") {
        let keys: Keys = serde_json::from_value(read_json(&release.join("keys.json"))).unwrap();
        let stage = Stage::set(1, &newest(), Tls::Off).await;
        for (key, value) in &keys {
            stage.cluster.client().await.put(key.as_str(), value.as_str(), None).await.unwrap();
        }
        let (client, endpoint) = (Arc::new(EtcdCluster::new(None).unwrap()), &stage.cluster.members[0].client_url);

        let origins = client.read_origins(endpoint).await.unwrap();
        let mut origin = find_value(&keys, PREFIXES[1]);
        origin.as_object_mut().unwrap().remove("version");
        assert_eq!(serde_json::json!(origins), serde_json::json!([origin]));

        let lock = EtcdLock::new(client, "today".to_owned(), "today".to_owned());
        let queue = lock.try_acquire(endpoint).await.unwrap().expect("the recorded run holds the lock");
        let holder = find_value(&keys, PREFIXES[0]);
        assert_eq!([&holder["run"], &holder["node"]], [&queue.run, &queue.node]);

        let check = || stage.node.joining("check", &stage.cluster.endpoints());
        Spawned::start(check()).finish(SOON).await.expect_refusal(Code::PolicyRequired);
        let mut with_policy = check();
        with_policy.arg("--policy").arg(release.join("policies").join(REQUIRED_POLICY));
        Spawned::start(with_policy).finish(SOON).await.expect_code(0);
    }
}

/// A release ignores the fields that it does not know.
#[tokio::test]
async fn todays_keys_have_a_version_and_every_field_that_a_release_reads() {
    for release in list_releases_with("keys.json") {
        let released: Keys = serde_json::from_value(read_json(&release.join("keys.json"))).unwrap();
        let (history, today): (Keys, Keys) =
            write_keys(&release).await.into_iter().partition(|(key, _)| key.starts_with("/runner.dev/history/"));
        assert_eq!(find_value(&history, "/runner.dev/history/")["version"], 1);
        assert_eq!(today.len(), PREFIXES.len(), "{today:#?}");
        for prefix in PREFIXES {
            let value = find_value(&today, prefix);
            assert_eq!(value["version"], 1, "{prefix}");
            assert_json_fields_kept(&find_value(&released, prefix), &value, prefix);
        }
    }
}
