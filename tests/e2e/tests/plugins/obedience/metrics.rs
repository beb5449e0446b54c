//! Each plugin sees the metrics that its entry names, as the members have them.

use runner_harness::{SOON, Spawned, Stage, Tls, newest};

use super::{run, write_policy};

#[tokio::test]
async fn a_check_reads_each_member_and_an_unknown_series_is_an_error() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let rule = r#"{checks: [{expression: 'cluster.members.all(m, (m.metric("leads").value == 1.0) == m.leader)'}]}"#;
    let write = |entries: &[(&str, &str)]| {
        let entries = entries.iter().map(|(name, metrics)| {
            format!("\n  - {{name: {name}, source: 'builtin:cel-rules', metrics: {{{metrics}}}, settings: {rule}}}")
        });
        write_policy(&stage.cluster.scratch, "metrics", &entries.collect::<String>())
    };
    let named = ("named", "leads: {series: etcd_server_is_leader}");
    for (entries, code) in [
        (&[named][..], 0),
        (&[("wrong", "leads: {series: etcd_server_has_leader}")], 11),
        (&[("misspelt", "leads: {series: etcd_server_is_laeder}")], 12),
        (&[("gauge", "leads: {series: etcd_server_is_leader, quantile: 0.5}")], 12),
        (&[named, ("unnamed", "")], 12),
        (&[("percent", "leads: {series: etcd_server_is_leader, quantile: 99}")], 2),
    ] {
        assert_eq!(run(&stage, Some(&write(entries)), &["check"]).await.code(), Some(code), "{entries:?}");
    }

    run(&stage, Some(&write(&[named])), &["join"]).await.expect_code(0);
    let mut replay = stage.node.stateless("plugin");
    replay.args(["replay", "new", "--state-dir"]).arg(&stage.node.state_dir);
    Spawned::start(replay).finish(SOON).await.expect_code(0);
}
