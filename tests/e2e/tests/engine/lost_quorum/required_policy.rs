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

/// The survivor may have been down while the cluster began to require one.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_survivors_data_without_a_requirement_is_reported() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    kill(&b).await;

    let recovered = recover(&a, &["--yes", "--bump-revision=0"]).await.expect_code(0).stderr;
    assert!(recovered.contains("the restored data requires no policy"), "{recovered}");
}
