//! The metrics and the alerts, read by a real Prometheus and by promtool.

use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use runner_harness::{
    Prometheus, SOON, Scratch, Spawned, Stage, Tls, free_port, metrics, newest, run_promtool, spawn_runner,
};
use serde_json::{Value, json};

use super::watch::{says, stop, votes};

/// Writes the rules as the program prints them.
async fn write_rules(scratch: &Scratch) -> PathBuf {
    scratch.write("alerts.yaml", spawn_runner(["alerts"]).finish(SOON).await.expect_code(0).stdout)
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn prometheus_raises_the_shipped_alert_for_a_lost_voter() {
    let mut stage = Stage::set(2, &newest(), Tls::On).await;
    let scratch = &stage.cluster.scratch;
    let rules = write_rules(scratch).await;
    let address = format!("127.0.0.1:{}", free_port());
    let start_watcher = |stage: &Stage| {
        let mut command = stage.node.command("watch");
        command.args(["--all", "--health-address", &address, "--endpoints", &stage.cluster.endpoints().join(",")]);
        command.arg("--pki-dir").arg(stage.cluster.scratch.join("pki"));
        Spawned::start(command)
    };
    let watcher = start_watcher(&stage);
    let prometheus = Prometheus::start(scratch).await;
    prometheus.scrape_with_rules(&address, &[&rules]);

    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    votes(&stage.cluster, "by-hand").await;
    prometheus.wait_for(r#"runner_runs_total{etcd_cluster="etcd",operation="promote",outcome="joined"} == 1"#).await;
    prometheus.wait_for(r#"runner_step_duration_seconds_count{step="verify"}"#).await;
    prometheus.wait_for("runner_healthy_voters == 3 and runner_has_quorum == 1 and runner_learners == 0").await;
    prometheus.wait_for("runner_client_certificate_expiry_timestamp_seconds > time()").await;

    learner.kill();
    prometheus.wait_for(r#"ALERTS{alertname="RunnerVoterLost",alertstate="firing",member="by-hand"}"#).await;
    says(&watcher, "by-hand is lost; ").await;
    says(&watcher, "by-hand is not replaced: the watcher runs without --replace-lost").await;

    // No rule may wait for a metric that does not exist.
    let page = metrics(&format!("http://{address}")).await.expect("it answers");
    run_promtool(&["check", "metrics"], &page);
    let rules = std::fs::read_to_string(rules).expect("it was written");
    for name in rules.split(|c: char| !c.is_ascii_lowercase() && c != '_').filter(|word| word.starts_with("runner_")) {
        assert!(page.lines().any(|line| line.split(['{', ' ']).next() == Some(name)), "{name} is not in\n{page}");
    }

    stop(watcher).await;
    stage.cluster.kill(1);
    let watcher = start_watcher(&stage);
    prometheus.wait_for("runner_has_quorum == 0 and runner_voters == 3 and runner_watcher_ready == 0").await;
    stop(watcher).await;
}

/// Returns a case for `promtool test rules`: with these constant series, only these alerts fire after two hours.
fn make_case(series: &[(&str, i64)], alerts: &[&str]) -> Value {
    let input = series.iter().map(|(name, value)| match value {
        // A series that ends.
        -1 => json!({ "series": name, "values": "1+0x5" }),
        _ => json!({ "series": name, "values": format!("{value}+0x120") }),
    });
    let samples = alerts.iter().map(|alert| json!({ "labels": format!(r#"{{alertname="Runner{alert}"}}"#), "value": 1 }));
    json!({
        "interval": "1m",
        "input_series": input.collect::<Vec<_>>(),
        "promql_expr_test": [{
            "expr": r#"count by (alertname) (ALERTS{alertstate="firing"})"#,
            "eval_time": "2h",
            "exp_samples": samples.collect::<Vec<_>>(),
        }],
    })
}

#[tokio::test]
async fn each_alert_fires_for_its_cause_and_for_no_other() {
    let scratch = Scratch::new();
    let rules = write_rules(&scratch).await;
    run_promtool(&["check", "rules", &rules.to_string_lossy()], "");

    let recently = ("runner_last_run_timestamp_seconds", 6000);
    let cases = [
        make_case(&[(r#"runner_member_lost{instance="a"}"#, 1), (r#"runner_member_lost{instance="b"}"#, 1)], &["VoterLost"]),
        make_case(&[(r#"runner_member_healthy{role="voter"}"#, 0), ("runner_member_lost", 1)], &["VoterLost"]),
        make_case(&[(r#"runner_member_healthy{role="voter"}"#, 0), ("runner_member_lost", 0)], &["MemberUnhealthy"]),
        make_case(&[("runner_has_quorum", 0)], &["QuorumLost"]),
        make_case(&[(r#"runner_has_quorum{instance="a"}"#, 0), (r#"runner_has_quorum{instance="b"}"#, 1)], &[]),
        make_case(
            &[("runner_cluster_reachable", 0), ("runner_watcher_ready", 0)],
            &["ClusterUnreachable", "WatcherNotReady"],
        ),
        make_case(&[("runner_voters", 3), ("runner_healthy_voters", 2)], &["NoVoterToSpare"]),
        make_case(&[("runner_voters", 5), ("runner_healthy_voters", 4), ("runner_wanted_voters", 5)], &[]),
        make_case(&[("runner_voters", 1), ("runner_healthy_voters", 1), ("runner_wanted_voters", 3)], &["TooFewVoters"]),
        make_case(&[("runner_etcd_alarm", 1), ("runner_build_info", 1)], &["EtcdAlarm"]),
        make_case(&[("runner_watcher_blocked_by_policy", 1)], &["WatcherBlockedByPolicy"]),
        make_case(&[("runner_watcher_overloaded", 1)], &["WatcherOverloaded"]),
        make_case(&[("runner_unrecorded_change", 1)], &["UnrecordedChange"]),
        make_case(&[("runner_data_differs", 1)], &["DataDiffers"]),
        make_case(&[("runner_data_differs", 0)], &[]),
        make_case(&[("runner_old_members_running", 1)], &["OldMemberRuns"]),
        make_case(&[("runner_old_members_running", 0), ("runner_old_members", 2)], &[]),
        make_case(&[("runner_build_info", -1)], &["WatcherDown"]),
        make_case(&[("runner_client_certificate_expiry_timestamp_seconds", 29 * 86400)], &["CertificateExpiring"]),
        make_case(&[("runner_client_certificate_expiry_timestamp_seconds", 31 * 86400)], &[]),
        make_case(&[("runner_last_run_exit_status", 16), recently], &["RunStuck"]),
        make_case(&[("runner_last_run_exit_status", 11), recently], &["RunFailed"]),
        make_case(&[("runner_last_run_exit_status", 11), ("runner_last_run_timestamp_seconds", 0)], &[]),
        make_case(&[("runner_last_run_exit_status", 0), recently], &[]),
    ];
    let tests = scratch.write("tests.yaml", json!({ "rule_files": [rules], "tests": cases }).to_string());
    run_promtool(&["test", "rules", &tests.to_string_lossy()], "");
}

#[tokio::test]
async fn textfile_tells_how_a_command_ended_and_never_changes_that() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let scratch = &stage.cluster.scratch;
    let file = scratch.write("textfiles/runner.prom", "");
    let check = async |file: &std::path::Path, more: &[&str]| {
        let mut command = stage.node.check(&stage.cluster.endpoints());
        command.env("RUNNER_METRICS_FILE", file).args(more);
        Spawned::start(command).finish(SOON).await
    };
    let read = || std::fs::read_to_string(&file).expect("it was written");

    check(&file, &[]).await.expect_code(0);
    let page = read();
    run_promtool(&["check", "metrics"], &page);
    assert!(page.contains("runner_last_run_exit_status{operation=\"check\"} 0"), "{page}");
    assert!(page.contains("runner_last_run_step_duration_seconds{operation=\"check\",step=\"discover\"} "), "{page}");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o644);
    assert_eq!(scratch.join("textfiles").read_dir().unwrap().count(), 1);

    // This one fails before its run begins.
    check(&file, &["--plugins", "builtin:unknown"]).await.expect_code(2);
    assert!(read().contains("runner_last_run_exit_status{operation=\"check\"} 2"), "{}", read());

    let link = scratch.join("link.prom");
    std::os::unix::fs::symlink(&file, &link).unwrap();
    for unwritable in [scratch.join("missing/runner.prom"), link] {
        let said = check(&unwritable, &[]).await.expect_code(0).stderr;
        assert!(said.contains("the metrics could not be written to"), "{said}");
    }
}
