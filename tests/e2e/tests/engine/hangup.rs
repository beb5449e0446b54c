//! Tests of a terminal that is closed during a join.

use std::time::Duration;

use runner_harness::{SOON, Spawned, Stage, Tls, eventually, newest};
use rustix::process::Signal;

async fn start_syncing(stage: &Stage) -> Spawned {
    let mut command = stage.command();
    command.arg("--stability=10m");
    let mut join = Spawned::start(command);
    join.event("step-started", "sync", SOON).await;
    join
}

/// Starts a join and interrupts it. Its undo waits for the only voter, which is paused.
async fn begin_undo(stage: &mut Stage, signal: Signal) -> Spawned {
    let join = start_syncing(stage).await;
    stage.cluster.pause(0);
    join.signal(signal);
    let is_undoing = async || if join.stderr().contains("interrupted: undoing") { Ok(()) } else { Err(join.stderr()) };
    eventually("the undo", SOON, is_undoing).await;
    join
}

#[tokio::test]
async fn a_hangup_does_not_cut_off_the_undo() {
    // Under `nohup`, runner would inherit that the signal is ignored. A handler is not inherited.
    let _handler = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup()).expect("a handler");
    let mut stage = Stage::set(1, &newest(), Tls::On).await;
    for first in [Signal::HUP, Signal::INT] {
        let join = begin_undo(&mut stage, first).await;
        join.signal(Signal::HUP);
        // An ignored signal has no effect to wait for.
        tokio::time::sleep(Duration::from_millis(200)).await;
        stage.cluster.resume(0);

        let ended = join.finish(SOON).await.expect_code(130);
        assert!(!ended.stderr.contains("interrupted again"), "{}", ended.stderr);
        stage.assert_baseline().await;
    }
}

#[tokio::test]
async fn the_result_of_two_interrupts_says_interrupted_once() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let mut join = start_syncing(&stage).await;
    join.signal(Signal::INT);
    join.event("undoing", "add-learner", SOON).await;
    join.signal(Signal::INT);
    let end = join.finish(SOON).await.expect_code(130).events().pop().expect("events");
    assert_eq!(end["message"].to_string().matches("interrupted").count(), 1, "{end}");
}
