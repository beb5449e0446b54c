//! Tests that a new member gets the cluster's settings, and that none is dropped silently.

use std::process::Command;

use runner_harness::{
    ClusterOptions, EtcdBinary, Finished, SOON, Spawned, Stage, Systemd, Tls, newest, of_minor, processes_of, running,
};
use rustix::process::Signal;

const LARGE_QUOTA: &str = "--quota-backend-bytes=8589934592";

async fn start_cluster(members: usize, binary: EtcdBinary, quota: &str) -> Stage {
    Stage::with(ClusterOptions { members, binary, tls: Tls::On, extra: vec![quota.to_owned()] }).await
}

fn check_command(stage: &Stage, args: &[&str]) -> Command {
    let mut command = stage.node.check(&stage.cluster.endpoints());
    command.args(args);
    command
}

async fn run(command: Command) -> Finished {
    Spawned::start(command).finish(SOON).await
}

fn assert_runs_with(stage: &Stage, flag: &str) {
    let arguments = processes_of(&stage.node.data_dir).concat();
    assert!(arguments.split('\0').any(|argument| argument == flag), "no {flag} in {arguments:?}");
}

#[tokio::test]
async fn every_version_reports_its_quota() {
    for minor in ["3.4", "3.5", "3.7"] {
        for quota in [LARGE_QUOTA, "--quota-backend-bytes=-1"] {
            let stage = start_cluster(1, of_minor(minor), quota).await;
            let checked = run(check_command(&stage, &["--output=json"])).await.expect_code(0);
            assert!(checked.stdout.contains(quota), "{minor}: {}", checked.stdout);
        }
    }
}

#[tokio::test]
async fn the_voters_quota_is_kept_for_resume_and_start() {
    let stage = start_cluster(1, newest(), LARGE_QUOTA).await;
    let mut join = stage.join();
    join.event("step-started", "check", SOON).await;
    join.kill();
    stage.node.resume().finish(SOON).await.expect_code(0);
    assert_runs_with(&stage, LARGE_QUOTA);

    running::end(&stage.node.data_dir, Signal::KILL).await.expect("it runs");
    run(stage.node.command("start")).await.expect_code(0);
    assert_runs_with(&stage, LARGE_QUOTA);
}

#[tokio::test]
async fn a_unit_gets_the_quota_as_a_variable() {
    let stage = start_cluster(1, newest(), LARGE_QUOTA).await;
    let systemd = Systemd::under(&stage.cluster.scratch.join("systemd"));
    let mut join = stage.command();
    join.args(["--launcher=systemd", "--unit-dir"]).arg(&systemd.units);
    systemd.serve(&mut join);
    run(join).await.expect_code(0);

    assert_eq!(stage.node.client().await.status().await.expect("it answers").db_size_quota(), 8 << 30);
    assert!(!processes_of(&stage.node.data_dir).concat().contains(LARGE_QUOTA));
}

#[tokio::test]
async fn the_replacement_of_a_dead_voter_gets_the_quota() {
    let mut stage = start_cluster(3, of_minor("3.5"), LARGE_QUOTA).await;
    stage.cluster.stop(0).await;
    let mut replace = stage.node.joining("replace", &stage.cluster.endpoints());
    replace.args(["m1", "--yes"]);
    run(replace).await.expect_code(0);
    assert_runs_with(&stage, LARGE_QUOTA);
}

#[tokio::test]
async fn a_quota_that_may_be_smaller_than_the_voters_is_a_warning() {
    let extra = vec![LARGE_QUOTA.to_owned()];
    let stage = Stage::with(ClusterOptions { members: 1, binary: newest(), tls: Tls::Off, extra }).await;
    for (bytes, warns) in [("8000000", true), ("0", true), ("8589934592", false), ("-1", false)] {
        let flag = format!("--etcd-arg=--quota-backend-bytes={bytes}");
        let checked = run(check_command(&stage, &[&flag])).await.expect_code(0);
        assert_eq!(checked.stderr.contains("[quota-below-voters]"), warns, "{bytes}: {}", checked.stderr);
    }
    let external = run(check_command(&stage, &["--launcher=external"])).await.expect_code(0);
    assert!(external.stderr.contains(LARGE_QUOTA), "{}", external.stderr);
}

#[tokio::test]
async fn each_ignored_variable_is_named_with_its_flag() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    for mut command in [check_command(&stage, &[]), stage.another("first").init()] {
        command.arg("--etcd-arg=--snapshot-count=500").envs([
            ("ETCD_ELECTION_TIMEOUT", "5000"),
            ("ETCD_CORS", "*"),
            ("ETCD_NAME", "other"),
            ("ETCD_FORCE_NEW_CLUSTER", "true"),
            ("ETCD_DISCOVERY_PASSWORD", "hidden-value"),
            ("ETCD_SNAPSHOT_COUNT", "500"),
            ("ETCD_VERSION", "3.7"),
        ]);
        let stderr = run(command).await.expect_code(0).stderr;
        for text in ["--etcd-arg=--election-timeout=5000", "'--etcd-arg=--cors=*'", "ETCD_NAME", "ETCD_FORCE_NEW_CLUSTER"] {
            assert!(stderr.contains(text), "no {text}: {stderr}");
        }
        for text in ["=--name", "=--force-new-cluster", "hidden-value", "ETCD_SNAPSHOT_COUNT", "ETCD_VERSION"] {
            assert!(!stderr.contains(text), "{text}: {stderr}");
        }
    }
}

#[tokio::test]
async fn the_refusal_of_an_etcd_file_points_to_single_flags() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    for (flag, text) in [
        ("--config", "# timing\nETCD_ELECTION_TIMEOUT=5000\nETCD_NAME=a\n"),
        ("--config", "export ETCD_ELECTION_TIMEOUT=\"5000\"\n"),
        ("--config", "name: a\nelection-timeout: 5000\n"),
        ("--etcd-arg=--config-file", "election-timeout: 5000\n"),
    ] {
        let file = stage.cluster.scratch.write("settings", text);
        let refused = run(check_command(&stage, &[&format!("{flag}={}", file.display())])).await;
        assert!(!refused.status.success() && refused.stderr.contains("--etcd-arg=--NAME=VALUE"), "{text}: {refused:?}");
    }
}

#[tokio::test]
async fn the_summary_of_a_check_counts_the_warnings_before_it() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let mut command = check_command(&stage, &[]);
    command.env("ETCD_ELECTION_TIMEOUT", "5000");
    let said = run(command).await.expect_code(0).stderr;
    assert!(said.contains("ETCD_ELECTION_TIMEOUT is ignored") && !said.contains("no warnings"), "{said}");
}

#[tokio::test]
async fn nobody_joins_a_member_that_is_forced_at_each_start() {
    let mut stage = Stage::set(1, &newest(), Tls::On).await;
    stage.cluster.stop(0).await;
    stage.cluster.members[0].add_flag("--force-new-cluster".to_owned());
    stage.cluster.restart(0).await;

    let said = run(check_command(&stage, &[])).await.expect_code(10).stderr;
    assert!(said.contains("m1 runs with --force-new-cluster"), "{said}");
    let shown = super::unwell::run(&stage, "status", &["--check", "--output=json"]).await.expect_code(5).stdout;
    assert!(shown.contains("member-forced"), "{shown}");
}

#[tokio::test]
async fn the_voters_settings_outlast_the_voters() {
    let settings = ["--auto-compaction-retention=1h", "--heartbeat-interval=200", "--election-timeout=2000"];
    let extra = settings.map(str::to_owned).into();
    let stage = Stage::with(runner_harness::ClusterOptions { members: 1, binary: newest(), tls: Tls::Off, extra }).await;
    let (second, third) = (&stage.node, &stage.another("third"));
    let list_flags = |node: &runner_harness::Node| runner_harness::running_on(&node.data_dir).remove(0).1;

    let mut replace = second.joining("replace", &stage.cluster.endpoints());
    replace.args(["m1", "--yes"]);
    run(replace).await.expect_code(0);
    let mut join = third.join(&[second.client_url()]);
    join.arg("--etcd-arg=--auto-compaction-retention=2h");
    run(join).await.expect_code(0);

    for (node, retention) in [(second, settings[0]), (third, "--auto-compaction-retention=2h")] {
        let mut flags = list_flags(node);
        flags.retain(|flag| ["--auto-compaction", "--heartbeat", "--election"].iter().any(|it| flag.starts_with(it)));
        assert_eq!(flags, [retention, settings[1], settings[2]]);
    }
    let disputed = run(stage.another("fourth").check(&[second.client_url()])).await.expect_code(0);
    assert!(disputed.stderr.contains("[settings-differ]"), "{disputed:?}");
}
