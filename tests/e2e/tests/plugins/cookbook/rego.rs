//! The recipe in Rego.

use runner_harness::{Stage, Tls, newest};

use super::commands::{expect_refusal, list_voters, run};
use super::page::write_policy;

#[tokio::test]
async fn each_rule_refuses_one_change_and_allows_another() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let policy = write_policy(&stage.cluster.scratch, "A Rego rule", &[]);

    assert_eq!(expect_refusal(run(&stage, &policy, &["check"]).await, "member-name"), "new is not named like cp-4");
    stage.node = stage.another("cp-4");
    run(&stage, &policy, &["check"]).await.expect_code(0);

    let remove = ["remove", "m3", "--yes"];
    expect_refusal(run(&stage, &policy, &remove).await, "too-few-voters");
    stage.cluster.kill(2);
    run(&stage, &policy, &remove).await.expect_code(0);
    assert_eq!(list_voters(&stage).await, ["m1", "m2"]);
}
