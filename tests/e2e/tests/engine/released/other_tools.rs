//! The files that a release has kept about another tool's member, after it has restored a snapshot there.

use std::fs;

use runner_core::code::Code;
use runner_harness::SOON;
use runner_harness::released::{releases, relocate, renew_checksum, write_private};
use runner_recovery::Recovery;
use serde_json::Value;

use super::recoveries::{STATE_FOLDER, assert_contains, find_journal, read_json, save_snapshot};
use super::site::Site;

pub(super) const LAUNCHERS: [&str; 2] = ["systemd", "static-pod"];

pub(super) async fn recover_other_tools_member(launcher: &'static str) -> Site {
    let site = Site::of_other_tool(launcher).await;
    let flags = ["--yes", "--survivor=new", "--ignore-member=gone"].map(str::to_owned);
    let arguments = [save_snapshot(&site).await, flags.into()].concat();
    site.run("recover", &arguments.iter().map(String::as_str).collect::<Vec<_>>()).await;
    site
}

async fn assert_member_is_known(launcher: &'static str) {
    let folders = releases().into_iter().map(|release| release.join("other-tools").join(launcher));
    let folders: Vec<_> = folders.filter(|folder| folder.exists()).collect();
    assert!(!folders.is_empty());
    for recorded in folders {
        let file = recorded.join("recovery.json");
        assert_contains(&serde_json::to_value(Recovery::read(&file).unwrap()).unwrap(), &read_json(&file), launcher);

        let site = recover_other_tools_member(launcher).await;
        let values = site.values().await;
        let journal: String = relocate(&recorded.join("journal"), &values).lines().map(renew_checksum).collect();
        write_private(&site.path(STATE_FOLDER).join("journal"), journal);
        write_private(&find_journal(&site), relocate(&file, &values));
        // Without the profile, only the journal leads to a pod's manifest.
        fs::remove_file(site.path("profile.toml")).unwrap();

        let started: Value = serde_json::from_str(&site.run("start", &[]).await.stdout).unwrap();
        assert_eq!(started["changed"], false);
        let repeated = site.spawn("recover", &["--yes"]).finish(SOON).await;
        repeated.expect_refusal(Code::ClusterHasQuorum);
    }
}

#[tokio::test]
async fn the_journal_of_another_tools_unit_opens() {
    assert_member_is_known(LAUNCHERS[0]).await;
}

#[tokio::test]
async fn the_journal_of_another_tools_pod_opens() {
    assert_member_is_known(LAUNCHERS[1]).await;
}
