//! The recipe for a Prometheus query, with a real Prometheus that scrapes the cluster.

use runner_harness::{Prometheus, Stage, Tls, newest};

use super::commands::{expect_refusal, run};
use super::page::{NETWORK, write_policy};

const ELECTIONS: &str = "etcd_server_leader_changes_seen_total";

#[tokio::test]
async fn a_join_is_refused_after_three_elections_and_without_data() {
    let stage = Stage::set(2, &newest(), Tls::Off).await;
    let cluster = &stage.cluster;
    let prometheus = Prometheus::start(&cluster.scratch).await;
    let replacements = [("9090", &*prometheus.port.to_string()), ("prometheus.example.com", "127.0.0.1"), NETWORK];
    let policy = write_policy(&cluster.scratch, "A Prometheus query", &replacements);
    expect_refusal(run(&stage, &policy, &["check"]).await, "no-metrics");

    prometheus.scrape(&cluster.members[0].metrics_url);
    prometheus.wait_for(&format!("increase({ELECTIONS}[1h])")).await;
    run(&stage, &policy, &["check"]).await.expect_code(0);

    for _ in 0..3 {
        cluster.make_leader(1 - cluster.leader().await).await;
    }
    // `increase` extrapolates, and may reach 3 before the third election is scraped.
    prometheus.wait_for(&format!("{ELECTIONS} - min_over_time({ELECTIONS}[1h]) >= 3")).await;
    expect_refusal(run(&stage, &policy, &["check"]).await, "leader-unsteady");

    drop(prometheus);
    let failed = run(&stage, &policy, &["check"]).await.expect_code(12);
    assert!(failed.stdout.contains("the request `elections` failed"), "{}", failed.stdout);
}
