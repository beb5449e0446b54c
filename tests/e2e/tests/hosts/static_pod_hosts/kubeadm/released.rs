//! A replacement that a release has paused before the removal is finished or undone by today's runner.

use std::path::PathBuf;

use runner_harness::released::{
    SiteValues, copy_into, list_releases_with, release_folder, relocate, renew_checksum, write_private,
};
use runner_harness::{assert_serves, in_a_network_of_its_own};

use super::{Scene, get_endpoint};

const FIXTURE: &str = "paused-replacement";

/// The record of kubeadm's finished phases, which names the run.
const PHASES_FILE: &str = "kubeadm-join.json";

/// Pauses a replacement. Returns its state folder, and the values that another scene has to replace.
async fn pause(scene: &Scene) -> (PathBuf, SiteValues) {
    scene.replace(&["--pause-before-removal"]).await.expect_code(0);
    let list = scene.site.client().await.member_list().await.unwrap();
    let cluster_id = list.header().unwrap().cluster_id();
    let mut values = SiteValues::from([
        ("folder".to_owned(), scene.site.scratch.path().display().to_string()),
        ("apiFolder".to_owned(), get_endpoint(&scene.site.api).replace("10.77.0.1:", "kube-api-")),
        ("clusterId".to_owned(), cluster_id.to_string()),
        ("clusterIdHex".to_owned(), format!("{cluster_id:x}")),
    ]);
    values.extend(list.members().iter().map(|member| (format!("idOf-{}", member.name()), format!("{:x}", member.id()))));
    let node = &scene.site.machines[scene.joiner].node;
    (node.state_dir.join(&node.name), values)
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn record_paused_replacement() {
    if in_a_network_of_its_own() {
        let scene = Scene::set_for_replacement().await;
        let (state, values) = pause(&scene).await;
        let folder = release_folder().join(FIXTURE);
        for name in ["journal", PHASES_FILE] {
            copy_into(&state.join(name), &folder);
        }
        write_private(&folder.join("site.json"), format!("{:#}\n", serde_json::json!(values)));
    }
}

/// Ends each release's pause with this subcommand, and asserts that only this machine's member is left.
async fn assert_ends_pause(subcommand: &str, remaining: usize) {
    for recorded in list_releases_with(FIXTURE).iter().map(|release| release.join(FIXTURE)) {
        let scene = Scene::set_for_replacement().await;
        let (state, values) = pause(&scene).await;
        let journal = relocate(&recorded.join("journal"), &values);
        write_private(&state.join("journal"), journal.lines().map(renew_checksum).collect::<String>());
        write_private(&state.join(PHASES_FILE), relocate(&recorded.join(PHASES_FILE), &values));

        scene.site.on(scene.joiner, subcommand).await.expect_code(0);

        let node = &scene.site.machines[remaining].node;
        assert_serves(node).await;
        assert_eq!(node.client().await.member_list().await.unwrap().members().len(), 1);
    }
}

#[tokio::test]
async fn a_released_pause_is_resumed() {
    if in_a_network_of_its_own() {
        assert_ends_pause("resume", 1).await;
    }
}

#[tokio::test]
async fn a_released_pause_is_rolled_back() {
    if in_a_network_of_its_own() {
        assert_ends_pause("rollback", 0).await;
    }
}
