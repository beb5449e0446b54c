//! Stores, bundles, recordings and configuration files of each release are still read.

use std::path::Path;
use std::process::Command;

use runner_config::clusters::ClusterList;
use runner_config::policy::PolicyFile;
use runner_config::profile::ProfileFile;
use runner_harness::released::{copy_into, list, list_releases_with, read, releases};
use runner_harness::{Finished, SOON, Scratch, Spawned, runner_bin};
use serde_json::Value;

use super::recoveries::read_json;
use super::site::choose_cache;

/// Runs a command in this folder, with the plugin store `store` in it.
pub(super) async fn run_in(folder: &Path, args: &[&str]) -> Finished {
    let mut command = Command::new(runner_bin());
    command.args(args).current_dir(folder).env_clear().env("HOME", folder);
    command.env("RUNNER_PLUGIN_DIR", folder.join("store")).env("RUNNER_CACHE_DIR", choose_cache(folder.join("cache")));
    Spawned::start(command).finish(SOON).await.expect_code(0)
}

async fn assert_has_released_plugins(folder: &Path, release: &Path) {
    run_in(folder, &["plugin", "verify"]).await;
    let listed = run_in(folder, &["plugin", "list", "--output=json"]).await;
    let today: Value = serde_json::from_str(&listed.stdout).unwrap();
    let released: Value = serde_json::from_str(&read(&release.join("plugins/list.json"))).unwrap();
    for (key, value) in released[0].as_object().unwrap() {
        assert_eq!(&today[0][key], value, "{}: {key}", release.display());
    }
}

#[tokio::test]
async fn a_store_is_verified_and_a_recording_is_replayed() {
    for release in releases() {
        let scratch = Scratch::new();
        let store: Vec<_> =
            list(&release.join("plugins/store")).iter().map(|file| copy_into(file, &scratch.join("store"))).collect();
        assert_has_released_plugins(scratch.path(), &release).await;

        let component = store.iter().find(|file| file.extension().is_some_and(|end| end == "wasm")).unwrap();
        let recording = copy_into(&release.join("runs/policy/decisions.jsonl"), scratch.path());
        let plugin = format!("--plugin=gate={}", component.display());
        let replayed =
            run_in(scratch.path(), &["plugin", "replay", recording.to_str().unwrap(), &plugin, "--output=json"]).await;
        let report: Value = serde_json::from_str(&replayed.stdout).unwrap();
        assert!(report["plugins"][0]["calls"].as_u64() > Some(0), "{report}");
    }
}

#[tokio::test]
async fn a_bundle_is_unpacked_with_its_signature_and_policy() {
    for release in releases() {
        let scratch = Scratch::new();
        copy_into(&release.join("plugins/bundle.tar.gz"), scratch.path());
        copy_into(&release.join("plugins/key.pub"), scratch.path());
        run_in(scratch.path(), &["plugin", "unbundle", "bundle.tar.gz", "--key=key.pub", "--policy=policy.yaml"]).await;
        assert_has_released_plugins(scratch.path(), &release).await;
        run_in(scratch.path(), &["policy", "check", "policy.yaml"]).await;
    }
}

#[tokio::test]
async fn a_bundle_brings_the_rule_files_and_components_of_its_policy() {
    for release in list_releases_with("bundles") {
        for bundle in list(&release.join("bundles")) {
            let scratch = Scratch::new();
            let policy = bundle.file_name().unwrap().to_str().unwrap().strip_suffix(".tar.gz").unwrap();
            run_in(scratch.path(), &["plugin", "unbundle", bundle.to_str().unwrap(), "--policy", policy]).await;
            let checked = run_in(scratch.path(), &["policy", "check", policy, "--output=json"]).await;
            let checked: Value = serde_json::from_str(&checked.stdout).unwrap();
            assert_eq!(checked["digest"], read_json(&release.join("digests.json"))[policy]);
        }
    }
}

#[test]
fn policies_profiles_and_cluster_lists_are_read() {
    for file in releases().iter().flat_map(|release| list(&release.join("config"))) {
        let problem = match file.file_name().unwrap().to_str().unwrap() {
            "policy.yaml" => PolicyFile::read(&file).err(),
            "clusters.yaml" => ClusterList::read(&file).err(),
            _ => ProfileFile::of_bytes(&file, read(&file).as_bytes()).err(),
        };
        assert!(problem.is_none(), "{problem:?}");
    }
}
