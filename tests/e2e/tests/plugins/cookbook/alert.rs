//! The recipe for an alert, with a real Alertmanager.

use runner_harness::{Alertmanager, SOON, Stage, Tls, eventually, newest};
use rustix::process::Signal;
use serde_json::json;

use super::commands::start;
use super::page::{NETWORK, write_policy, write_secret};

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_alert_fires_while_a_voter_is_lost() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let alertmanager = Alertmanager::start(scratch).await;
    let replacements = [("9093", &*alertmanager.port.to_string()), ("alerts.example.com", "127.0.0.1"), NETWORK];
    let policy = write_policy(scratch, "An alert for a lost voter", &replacements);
    write_secret(scratch, "alertmanager-url", &format!("http://127.0.0.1:{}", alertmanager.port));

    let watcher = start(&stage, &policy, &["watch"]);
    eventually("the watcher to begin", SOON, async || {
        let said = watcher.stderr();
        if said.contains("watching for") { Ok(()) } else { Err(said) }
    })
    .await;
    alertmanager.wait_for_alerts(0).await;

    stage.cluster.kill(2);
    let alert = alertmanager.wait_for_alerts(1).await.remove(0);
    let labels = json!({ "alertname": "EtcdVoterLost", "cluster": "prod-1", "member": "m3", "severity": "critical" });
    assert_eq!(alert["labels"], labels);
    assert!(alert["annotations"]["summary"].as_str().unwrap().contains("2 of 3 voters answer"), "{alert:#}");

    let alertmanager = alertmanager.restart(&stage.cluster.scratch).await;
    assert_eq!(alertmanager.wait_for_alerts(1).await[0]["labels"], labels);

    stage.cluster.restart(2).await;
    alertmanager.wait_for_alerts(0).await;
    watcher.signal(Signal::TERM);
    watcher.finish(SOON).await.expect_code(0);
}
