//! What a recovery says about the policy that the cluster requires.

use runner_harness::{Node, Scratch, Tls, newest};

use super::survivors::{found, kill};
use super::{recover, run};

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_unreadable_requirement_is_reported_and_still_refuses_a_join() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    a.client().await.put("/runner.dev/required-policy", "damaged", None).await.unwrap();
    kill(&b).await;

    let recovered = recover(&a, &["--yes", "--bump-revision=0"]).await.expect_code(0).stderr;
    assert!(recovered.contains("cannot read whether the restored data requires a policy"), "{recovered}");

    let newcomer = Node::plan(&scratch, "c", &newest(), Tls::Off);
    let refused = run(newcomer.join(&[a.client_url()]), &[]).await.expect_code(10).stdout;
    assert!(refused.contains("cannot read which policy the cluster requires"), "{refused}");
}
