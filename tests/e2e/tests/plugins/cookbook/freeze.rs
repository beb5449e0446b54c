//! The recipe for a freeze, and its override.

use std::fs;
use std::path::PathBuf;

use jiff::{SignedDuration, Timestamp};
use runner_harness::{MockServer, Reply, Stage, Tls, newest};
use serde_json::Value;

use super::commands::{expect_refusal, list_voters, run};
use super::page::{NETWORK, write_policy, write_secret};

const REASON: &str = "INC-4711: the disk of m2 corrupts data";

/// Writes the policy with a freeze between these hours from now.
fn write_freeze(stage: &Stage, audit: &MockServer, from: i64, to: i64) -> PathBuf {
    let format_time = |hours: i64| (Timestamp::now() + SignedDuration::from_hours(hours)).to_string();
    let replacements = [
        ("8443", &*audit.port.to_string()),
        ("audit.example.com", "127.0.0.1"),
        NETWORK,
        ("2026-12-19T00:00:00Z", &format_time(from)),
        ("2027-01-04T00:00:00Z", &format_time(to)),
    ];
    write_policy(&stage.cluster.scratch, "A freeze", &replacements)
}

fn read_removal_records(stage: &Stage) -> Vec<Value> {
    let paths = fs::read_dir(stage.node.state_dir.join("promotions")).unwrap().map(|entry| entry.unwrap().path());
    let records = paths.filter(|path| path.extension().is_some_and(|extension| extension == "json"));
    records.map(|path| serde_json::from_slice(&fs::read(path).unwrap()).unwrap()).collect()
}

#[tokio::test]
async fn only_the_successor_of_a_lost_voter_and_an_override_pass_a_freeze() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let audit = MockServer::start(stage.cluster.scratch.path(), Reply::new(200, "")).await;
    write_secret(&stage.cluster.scratch, "audit-url", &format!("https://127.0.0.1:{}/etcd", audit.port));
    for (from, to) in [(-2, -1), (1, 2)] {
        run(&stage, &write_freeze(&stage, &audit, from, to), &["check"]).await.expect_code(0);
    }

    let policy = write_freeze(&stage, &audit, -1, 1);
    let replace = ["replace", "m3", "--yes"];
    for line in [&["check"][..], &["remove", "m3", "--yes"], &replace] {
        expect_refusal(run(&stage, &policy, line).await, "change-freeze");
    }
    stage.assert_baseline().await;

    stage.cluster.kill(2);
    run(&stage, &policy, &replace).await.expect_code(0);
    assert_eq!(list_voters(&stage).await, ["m1", "m2", "new"]);

    run(&stage, &policy, &["remove", "m2", "--yes", "--override-policy", REASON]).await.expect_code(0);
    assert_eq!(list_voters(&stage).await, ["m1", "new"]);

    let records = read_removal_records(&stage);
    let record = records.iter().find(|record| record["outcome"] == "removed").expect("the removal's record");
    let is_override = |finding: &Value| finding["code"] == "emergency-override" && finding.to_string().contains(REASON);
    assert!(record["findings"].as_array().unwrap().iter().any(is_override), "{record:#}");

    let told: Value = serde_json::from_slice(&audit.requests(200).pop().unwrap().body).unwrap();
    assert!(told["outcome"] == "removed" && told["change"]["overrideReason"] == REASON, "{told:#}");
}
