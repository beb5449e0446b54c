//! Tests with real etcd of learners that have all data but do not serve clients.
//!
//! One of them waits for 7 s, if it is caught up by a snapshot that has its name in it. If runner is told to wait, the wait
//! is seen; if runner may restart the learner, the wait is cut. Another one waits until somebody writes.
//! How long each takes is tested in the simulator.

use runner_harness::{Finished, SOON, Spawned, Stage, Tls, every_minor, newest};

/// How often the tests try. Three of five joins were silent (measured on 3.7.3), so the chance that none of twelve is
/// silent is about 1 in 60,000.
const TRIES: usize = 12;

/// Starts a cluster of one whose log is long enough to be compacted. 3.6 and 3.7 keep little of it, and so new members
/// are caught up by a snapshot.
async fn stage() -> Stage {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    stage.cluster.write_entries(400).await;
    stage
}

/// Joins once in the usual order, with these further arguments. A member that begins with a copy is never silent.
async fn join(stage: &Stage, arguments: &[&str]) -> Finished {
    let mut command = stage.node.join(&stage.cluster.endpoints());
    command.args(arguments);
    let joined = Spawned::start(command).finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
    joined
}

/// Whether the new member has sat out etcd's request timeout, by its own log.
fn has_waited(stage: &Stage) -> bool {
    let is_timeout = |line: &str| line.contains("deadline exceeded") || line.contains("request timed out");
    stage.node.etcd_log().lines().any(|line| line.contains("failed to publish local member") && is_timeout(line))
}

#[tokio::test]
async fn a_restart_cuts_it() {
    for _ in 0..TRIES {
        let stage = stage().await;
        let joined = join(&stage, &[]).await;
        assert!(!has_waited(&stage), "the wait was not cut: {}", joined.stdout);
        if joined.stdout.contains("restarted, because etcd") {
            assert!(joined.stdout.contains("restarted once to cut etcd's wait"), "{}", joined.stdout);
            return;
        }
    }
    panic!("no newcomer of {TRIES} was silent: is the wait gone from etcd {}?", newest().version);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn it_is_waited_for_where_that_is_asked_for() {
    for _ in 0..TRIES {
        let stage = stage().await;
        let joined = join(&stage, &["--silent-learner", "wait"]).await;
        assert!(!joined.stdout.contains("restarted"), "{}", joined.stdout);
        if has_waited(&stage) {
            return;
        }
    }
    panic!("no newcomer of {TRIES} was silent: is the wait gone from etcd {}?", newest().version);
}

/// A member that was caught up by a snapshot counts no entry as applied until the next one, and refuses its own name while
/// it seems to be over 5,000 entries behind. In a cluster where nobody writes, that would last for ever.
#[tokio::test]
async fn it_serves_even_if_nobody_writes() {
    for binary in every_minor() {
        let stage = Stage::set(1, &binary, Tls::Off).await;
        stage.cluster.write_entries(5_200).await;
        join(&stage, &["--silent-learner", "wait"]).await;
    }
}
