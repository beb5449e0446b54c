//! A node's store drops old versions, but none that the cluster or a run needs.

use std::fs::File;
use std::path::PathBuf;

use runner_harness::read_own_build;
use serde_json::Value;

use super::{Machine, REPOSITORY, Site};

/// Pushes a version whose gate has a digest of its own.
async fn push(site: &Site, version: u32) -> Value {
    let custom_section = vec![0, 2, 1, b'a' + version as u8];
    let gate = [read_own_build("steady-sync"), custom_section].concat();
    site.push_component(&site.write_text(version), gate, &format!("{REPOSITORY}:{version}"), Some("key.pem")).await
}

fn locate_gate(machine: &Machine, pushed: &Value) -> PathBuf {
    let name = pushed["components"][0]["digest"].as_str().unwrap().replace(':', "-");
    machine.folder.join(format!("store/{name}.wasm"))
}

#[tokio::test]
async fn old_versions_go_and_those_of_the_cluster_and_of_a_recording_stay() {
    let mut site = Site::start(1).await;
    let (pipeline, node) = (site.add_machine("pipeline"), site.add_machine("node"));
    let mut versions = Vec::new();
    for version in 0..13 {
        versions.push(push(&site, version).await);
    }
    let pull =
        async |pushed: &Value| node.run(&["policy", "pull", pushed["reference"].as_str().unwrap()]).await.expect_code(0);

    pipeline.apply(&versions[0], &[]).await.expect_code(0);
    node.run(&["join"]).await.expect_code(0);
    pipeline.apply(&versions[1], &[]).await.expect_code(0);
    node.run(&["check"]).await.expect_code(0);
    pull(&versions[2]).await;
    // A hole takes all the room for what nothing names, so that any older such file must go.
    let filler = node.folder.join(format!("store/sha256-{}.wasm", "0".repeat(64)));
    File::create(&filler).unwrap().set_len(128 << 20).unwrap();
    for pushed in &versions[3..] {
        pull(pushed).await;
    }

    let kept = Vec::from_iter(versions.iter().map(|pushed| locate_gate(&node, pushed).exists()));
    assert_eq!(kept, [&[true, true, false][..], &[true; 10]].concat());
    assert!(filler.exists(), "it is the newest file that nothing names, and fits exactly");
    site.registry = None;
    node.run(&["check"]).await.expect_code(0);
    let state_dir = node.node.state_dir.to_str().unwrap();
    node.run(&["plugin", "replay", "node", "--state-dir", state_dir]).await.expect_code(0);
}
