//! Tests that a mistake in a recipe is refused with its place, before anything is changed.

use runner_harness::{SOON, Spawned, Stage, Tls, newest};

use super::commands::run;
use super::page::write_policy;

#[tokio::test]
async fn a_wrong_expression_or_setting_is_refused_at_load_with_its_place() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    for (right, wrong, expected) in [
        ("v.labels[", "v.lables[", ["`cel-rules`", "`checks[1].expression`: at character 31", "lables"]),
        ("size() == 0", "size() ==", ["`cel-rules`", "checks[0].expression", "Syntax error"]),
        ("remedy:", "remedie:", ["`cel-rules`", "checks[0].remedie", "unknown field"]),
        ("settings:", "setings:", ["policy.yaml:7:5", "spec.plugins[0].setings", "did you mean `settings`"]),
    ] {
        let policy = write_policy(&stage.cluster.scratch, "Voters in different zones", &[(right, wrong)]);
        let mut check = stage.node.stateless("policy");
        check.arg("check").arg(&policy);

        for refused in [Spawned::start(check).finish(SOON).await, run(&stage, &policy, &["join"]).await] {
            let refused = refused.expect_code(2);
            let said = refused.stdout + &refused.stderr;
            assert!(expected.iter().all(|part| said.contains(part)), "{said}");
        }
    }
    stage.assert_baseline().await;
}
