//! Two nodes have gone on from the same data, and neither history is dropped without a word.

use runner_core::code::Code;
use runner_harness::running::end;
use runner_harness::{Node, SOON, Scratch, Tls, eventually, find_etcdutl, newest};
use rustix::process::Signal;

use super::survivors::{found, kill, restore, save_snapshot, wait_for_advice, write_keys};
use super::{expect_writes_kept, recover, run};

/// Returns a recovered node, and an old one that has acknowledged a write which the first lacks.
async fn recover_behind(scratch: &Scratch, flag: &str) -> [Node; 2] {
    let [a, b, c] = found(scratch, ["a", "b", "c"]).await;
    end(&a.data_dir, Signal::TERM).await.unwrap();
    write_keys(&b, "acknowledged", 1).await;
    kill(&b).await;
    kill(&c).await;
    recover(&a, &["--yes", flag]).await.expect_code(0);
    [a, b]
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_plain_leave_keeps_a_write_that_only_the_log_has() {
    let scratch = Scratch::new();
    let [_a, b] = recover_behind(&scratch, "--bump-revision=0").await;
    expect_writes_kept(run(b.command("leave"), &[]).await);
    run(b.command("leave"), &["--ignore-newer"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_bumped_snapshot_hides_no_write_and_two_recovered_clusters_are_seen() {
    let scratch = Scratch::new();
    let [a, b] = recover_behind(&scratch, &format!("--etcdutl={}", find_etcdutl().display())).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;

    restore(&b, &snapshot, &[]).await.expect_refusal(Code::SnapshotLacksWrites);
    restore(&b, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    run(a.command("start"), &[]).await.expect_refusal(Code::RecoveredWithoutMember);
    run(a.command("start"), &["--unfence", "--ignore-member=b"]).await.expect_code(0);
    for node in [&a, &b] {
        eventually("the second cluster", SOON, async || {
            let shown = run(node.command("status"), &["--output=json"]).await.stdout;
            if shown.contains("second-cluster") { Ok(()) } else { Err(shown) }
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_survivor_that_has_missed_a_join_hides_no_write_of_the_late_member() {
    let scratch = Scratch::new();
    let [a, b, c, stale] = found(&scratch, ["a", "b", "c", "stale"]).await;
    write_keys(&stale, "before", 1).await;
    end(&stale.data_dir, Signal::TERM).await.unwrap();
    let late = Node::plan(&scratch, "late", &newest(), Tls::Off);
    run(late.join(&[a.client_url()]), &[]).await.expect_code(0);
    write_keys(&late, "after", 1).await;
    for node in [&late, &a, &b, &c] {
        end(&node.data_dir, Signal::TERM).await.unwrap();
    }

    for node in [&stale, &late] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
        let advice = wait_for_advice(&late, "only if they are permanently lost").await;
        assert!(advice.contains("The data of late, stale cannot be compared"), "{advice}");
    }

    // The recovery's record does not name the late member, and the new revision overtakes that member's.
    kill(&late).await;
    recover(&stale, &["--yes", "--bump-revision=0"]).await.expect_code(0);
    write_keys(&stale, "recovered", 20).await;
    assert!(expect_writes_kept(run(late.command("leave"), &[]).await).suggests("leave --give-up-recovery"));
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn status_counts_the_data_of_this_nodes_stopped_member() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    end(&c.data_dir, Signal::TERM).await.unwrap();
    write_keys(&b, "acknowledged", 1).await;
    kill(&a).await;
    kill(&b).await;
    run(c.command("start"), &["--start-timeout=1s"]).await.expect_code(0);

    let advice = wait_for_advice(&b, "only if they are permanently lost").await;
    assert!(advice.contains("The data of b, c cannot be compared"), "{advice}");
}
