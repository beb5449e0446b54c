//! `kill -9` of the runner at every step of a join, then `resume` or `rollback`; and Ctrl-C at every step.

use runner_harness::{Finished, SOON, Spawned, Stage, Tls, eventually, newest};
use rustix::process::Signal;

async fn stage() -> Stage {
    Stage::set(1, &newest(), Tls::On).await
}

/// How often a test tries to kill a run in time. Some steps take milliseconds, and a signal can come
/// too late.
pub(super) const KILL_ATTEMPTS: usize = 30;

/// Starts a join, and kills it as soon as it reports this event. Tries again with a new cluster if the
/// kill came too late.
pub(super) async fn killed_at(kind: &str, step: &str) -> Stage {
    for _ in 0..KILL_ATTEMPTS {
        let stage = stage().await;
        let mut join = stage.join();
        join.event(kind, step, SOON).await;
        let has_exited = join.kill().code().is_some();
        let is_late = match (kind, step) {
            ("step-finished", "verify") => false,
            (_, "sync" | "promote" | "verify") => stage.node.has_finished_run(),
            _ => stage.node.journal().iter().any(|record| record == "promote-intended"),
        };
        if !has_exited && !is_late {
            return stage;
        }
    }
    panic!("none of {KILL_ATTEMPTS} kills after {kind} {step} came in time");
}

/// Asserts that a join that is killed at this point can be resumed and ends with a voter, whatever was done before.
async fn resumed_after(kind: &str, step: &str) {
    let stage = killed_at(kind, step).await;
    let resumed = stage.node.resume().finish(SOON).await;
    if stage.node.journal().last().is_some_and(|r| r == "finished") && resumed.code() == Some(2) {
        // The kill came too late, between the journal's last line and the process's end.
        assert!(step == "verify" && resumed.stderr.contains("the run of new has already ended: joined"), "{resumed:?}");
    } else {
        resumed.expect_code(0);
    }
    stage.assert_joined().await;
    assert_eq!(stage.node.journal().last().map(String::as_str), Some("finished"));
    let again = stage.node.resume().finish(SOON).await.expect_code(2);
    assert!(again.stderr.contains("error: no run in"), "{}", again.stderr);
}

/// Asserts that a join that is killed at this point can be rolled back, which restores the member list. From the
/// promotion on, `rollback` instead says that there is no way back, and changes nothing.
async fn rolled_back_after(kind: &str, step: &str) {
    let stage = killed_at(kind, step).await;
    let back = stage.node.rollback().finish(SOON).await;
    if stage.is_voter().await {
        // The kill takes a moment, in which the promotion may have been sent.
        assert!(["sync", "promote", "verify"].contains(&step), "promoted already after {kind} {step}");
        let finished = stage.node.journal().last().is_some_and(|r| r == "finished");
        if finished && back.code() == Some(2) {
            assert!(step == "verify", "{back:?}");
        } else {
            let back = back.expect_code(16);
            assert_no_way_back(&back);
            // The run is not stuck: it can be resumed.
            stage.node.resume().finish(SOON).await.expect_code(0);
        }
        stage.assert_joined().await;
        return;
    }
    assert!(!["promote", "verify"].contains(&step) || kind == "step-started", "not promoted after {kind} {step}");
    back.expect_code(0);
    stage.assert_baseline().await;
    assert_eq!(stage.node.journal().last().map(String::as_str), Some("finished"));
    // The node can still join.
    stage.join().finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
}

fn assert_no_way_back(back: &Finished) {
    let end = back.events().pop().expect("events");
    let message = end["message"].as_str().expect("a message");
    assert!(message.starts_with("the member is a voter"), "{message}");
    assert!(end["hints"].as_array().is_some_and(|h| !h.is_empty()), "{end}");
}

macro_rules! points {
    ($($name:ident: $kind:literal $step:literal;)*) => {$(
        mod $name {
            #[tokio::test]
            async fn then_resumed() {
                super::resumed_after($kind, $step).await;
            }

            #[tokio::test]
            async fn then_rolled_back() {
                super::rolled_back_after($kind, $step).await;
            }
        }
    )*};
}

points! {
    killed_after_discover: "step-finished" "discover";
    killed_after_check: "step-finished" "check";
    killed_after_lock: "step-finished" "lock";
    killed_within_add_learner: "step-started" "add-learner";
    killed_after_add_learner: "step-finished" "add-learner";
    killed_within_start_member: "step-started" "start-member";
    killed_after_start_member: "step-finished" "start-member";
    killed_within_sync: "sync-progress" "";
    killed_after_sync: "step-finished" "sync";
    killed_within_promote: "step-started" "promote";
    killed_after_promote: "step-finished" "promote";
    killed_after_verify: "step-finished" "verify";
}

#[tokio::test]
async fn ctrl_c_at_every_step_before_the_promotion_undoes_everything() {
    let stage = stage().await;
    for step in ["discover", "check", "lock", "add-learner", "start-member", "sync"] {
        let mut join = stage.join_until_sync();
        join.event("step-started", step, SOON).await;
        join.signal(Signal::INT);
        let ended = join.finish(SOON).await.expect_code(130);
        stage.assert_baseline().await;
        assert_eq!(stage.node.journal().last().map(String::as_str), Some("finished"), "{step}");
        assert!(ended.stderr.contains("interrupted: undoing what can be undone"), "{step}: {}", ended.stderr);
        assert_eq!(ended.events().pop().expect("events")["outcome"], "interrupted", "{step}");
    }
    stage.join().finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
}

#[tokio::test]
async fn ctrl_c_from_the_promotion_on_says_that_the_member_is_a_voter() {
    let stage = stage().await;
    let mut join = stage.join();
    join.event("step-started", "verify", SOON).await;
    join.signal(Signal::INT);
    let ended = join.finish(SOON).await;
    // The verification takes a few milliseconds, and may be over before the signal arrives.
    if ended.code() == Some(130) {
        let end = ended.events().pop().expect("events");
        assert!(end["message"].as_str().is_some_and(|m| m.contains("the run can be resumed")), "{end}");
        stage.node.resume().finish(SOON).await.expect_code(0);
    } else {
        ended.expect_code(0);
    }
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_second_ctrl_c_leaves_everything_to_be_resumed() {
    let mut stage = stage().await;
    let mut join = stage.join_until_sync();
    join.event("member-added", "", SOON).await;
    // The cluster no longer answers, so the undo cannot proceed.
    stage.cluster.pause(0);
    join.signal(Signal::INT);
    says(&join, "interrupted: undoing").await;
    join.signal(Signal::INT);
    says(&join, "interrupted again: leaving everything").await;
    let left = join.finish(SOON).await.expect_code(130);
    stage.cluster.resume(0);
    let end = left.events().pop().expect("events");
    assert!(end["message"].as_str().is_some_and(|m| m.contains("can be resumed")), "{end}");
    assert_eq!(stage.list().await.len(), 2, "the learner is still there");
    stage.node.rollback().finish(SOON).await.expect_code(0);
    stage.assert_baseline().await;
}

async fn says(runner: &Spawned, text: &str) {
    let ask = async || if runner.stderr().contains(text) { Ok(()) } else { Err(runner.stderr()) };
    eventually(text, SOON, ask).await;
}
