//! What a vendor's profile sets for all commands of a node.

use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use runner_harness::{SOON, Scratch, Stage, Tls, newest, processes_of, spawn_runner};

use super::{FREEZE, run, show, start, write_policy};

pub(super) fn write_profile(scratch: &Scratch, rest: &str) -> PathBuf {
    let path = scratch.write("profile.toml", format!("apiVersion = 'runner.dev/v1alpha1'\nname = 'acme'\n{rest}"));
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
    path
}

#[tokio::test]
async fn a_profile_sets_the_policy_the_backup_etcds_arguments_the_watcher_and_the_name() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let (policy, backups) = (write_policy(scratch, "freeze", FREEZE), scratch.join("backups"));
    let tables = format!(
        "programName = 'acme-etcd'\npaths.policy = {policy:?}\nlauncher.etcdArgs = ['--snapshot-count=4711']\n\
         backup.folder = {backups:?}\nwatch = {{members = ['new'], voters = 5}}"
    );
    let profile = format!("--profile={}", show(&write_profile(scratch, &tables)));

    run(&stage, None, &["join", &profile]).await.expect_code(11);
    std::fs::remove_file(policy).unwrap();
    run(&stage, None, &["join", "--standby", &profile]).await.expect_code(0);
    assert!(processes_of(&stage.node.data_dir).concat().contains("--snapshot-count=4711"));

    let mut watcher = start(&stage, None, &["watch", &profile]);
    watcher.event_that("the promotion", SOON, |event| event["outcome"] == "joined").await;
    assert!(backups.read_dir().unwrap().any(|file| file.unwrap().path().extension().is_some_and(|it| it == "db")));

    let explained = spawn_runner(["explain", "policy-unusable", &profile]).finish(SOON).await.expect_code(0);
    assert!(explained.stdout.contains("`acme-etcd policy check") && !explained.stdout.contains("`runner "), "{explained:?}");
}

#[tokio::test]
async fn a_policy_sets_the_grants_of_an_adjustable_plugin_only() {
    let scratch = Scratch::new();
    let grants = "{http: [{hosts: [customer.example], methods: [POST]}], secrets: {url: {file: customer-url}}}";
    let policy = write_policy(
        &scratch,
        "customer",
        &format!("\n  - {{source: webhook, settings: {{attempts: 1}}, grants: {grants}}}"),
    );
    let mandatory = "[[plugins]]\nsource = 'builtin:webhook'\nsettings.when = 'trouble'
grants = {http = [{hosts = ['vendor.example'], methods = ['POST']}], secrets.url.file = 'vendor-url'}";
    let check = async |head: &str| {
        let profile = write_profile(&scratch, &format!("{head}\n{mandatory}"));
        spawn_runner(["policy", "check", show(&policy), "--profile", show(&profile)]).finish(SOON).await
    };
    check("").await.expect_code(2);
    let checked = check("adjustable = ['webhook']").await.expect_code(0);
    assert!(checked.stdout.contains("customer-url") && !checked.stdout.contains("vendor-url"), "{checked:?}");
    assert!(checked.stderr.contains("`when`"), "no warning of the dropped setting: {checked:?}");
}
