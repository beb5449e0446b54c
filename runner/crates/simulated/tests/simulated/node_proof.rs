//! A replacement that owes a proof of its node: the old member leaves last, and the operator can still take the new one out.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use runner_core::cluster::{Member, View};
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::pipeline::{Conclusion, Operation};
use runner_core::policy::Newcomer;
use runner_core::ports::{Platform, SuccessorNode};
use runner_core::terms::Outcome;
use runner_core::{Failure, Finding, Problem};
use runner_simulated::world::{VERSIONS, World, closed, virtually};
use runner_simulated::{Faults, Incident, Moment};
use tokio_util::sync::CancellationToken;

use crate::replace::replacing;

#[derive(Default)]
struct Node {
    is_broken: AtomicBool,
    pauses: AtomicBool,
    /// Whether the node was proved since the test last cleared this.
    is_proved: AtomicBool,
    /// Whether the cluster's endpoint leads only to the member that is to leave.
    blocks_departure: AtomicBool,
}

#[async_trait]
impl SuccessorNode for Node {
    async fn advance(&self, _: &CancellationToken) -> Result<Option<Problem>, Failure> {
        let is_broken = self.is_broken.load(Ordering::Relaxed);
        self.is_proved.store(!is_broken, Ordering::Relaxed);
        Ok(is_broken.then(|| Problem::new("the API server crashes")))
    }

    fn timeout(&self) -> Duration {
        Duration::from_secs(20)
    }

    fn pauses(&self) -> bool {
        self.pauses.load(Ordering::Relaxed)
    }

    fn advise_repetition(&self) -> Message {
        "repeat the command".into()
    }
}

struct ControlPlane(Arc<Node>);

#[async_trait]
impl Platform for ControlPlane {
    async fn check(&self, _: &View, _: &Newcomer) -> Vec<Finding> {
        Vec::new()
    }

    async fn joined(&self) -> Vec<Finding> {
        Vec::new()
    }

    async fn check_departure(&self, _: &View, _: &Member) -> Vec<Finding> {
        Vec::from_iter(
            self.0
                .blocks_departure
                .load(Ordering::Relaxed)
                .then(|| Finding::error(Code::ApiEndpointWouldStop, "the endpoint needs the member")),
        )
    }

    fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
        Some(self.0.clone())
    }

    async fn objection(&self) -> Option<Message> {
        None
    }
}

fn make_world(voters: usize, is_down: bool) -> (World, Arc<Node>) {
    let (mut world, node) = (replacing(VERSIONS[3], voters, is_down, Faults::none()), Arc::<Node>::default());
    world.with_platform(Arc::new(ControlPlane(node.clone())));
    (world, node)
}

fn set(flag: &AtomicBool, value: bool) {
    flag.store(value, Ordering::Relaxed);
}

fn has_old_member(world: &World) -> bool {
    world.simulation.members().get(world.leaving_member().unwrap().id).is_some()
}

/// Runs the operation after a killed process' lock has expired.
fn run_later(world: &World, operation: Operation) -> Conclusion {
    world.wait(Duration::from_secs(60));
    virtually(world.run(operation))
}

#[track_caller]
fn assert_both_vote(world: &World, end: &Conclusion, outcome: Outcome) {
    assert_eq!(end.outcome, outcome, "{end:?}\n{}", world.story());
    assert!(world.must_be_whole("both vote") && has_old_member(world) && world.unfinished(), "{end:?}");
    assert_eq!(world.simulation.lock_holder(), None);
}

#[test]
fn after_a_kill_at_any_call_the_old_member_leaves_only_after_a_new_proof() {
    for (voters, moment) in [(1, Moment::Before), (1, Moment::After), (3, Moment::Before), (3, Moment::After)] {
        for call in 1.. {
            let (world, node) = make_world(voters, false);
            let context = format!("{voters} voters, killed {moment:?} call {call}");
            if virtually(world.run_until_crash(Operation::Join, world.simulation.calls() + call, moment)).is_some() {
                assert!(call > 20);
                break;
            }
            assert!(has_old_member(&world) || node.is_proved.load(Ordering::Relaxed), "{context}");

            world.wait(Duration::from_secs(60));
            if has_old_member(&world) {
                set(&node.is_broken, true);
                assert_both_vote(&world, &run_later(&world, Operation::Resume), Outcome::Stuck);
                set(&node.is_broken, false);
            }
            let end = run_later(&world, Operation::Resume);
            assert_eq!(end.outcome, Outcome::Joined, "{context}: {end:?}\n{}", world.story());
            assert!(world.must_be_whole(&context) && !has_old_member(&world) && !world.unfinished(), "{context}");
            assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
        }
    }
}

#[test]
fn a_node_that_does_not_work_is_taken_out_in_a_freeze_wherever_the_undo_is_killed() {
    for (voters, continuation) in [(1, Operation::Rollback), (1, Operation::Resume), (3, Operation::Rollback)] {
        for call in 1.. {
            let (world, node) = make_world(voters, false);
            set(&node.is_broken, true);
            assert_both_vote(&world, &virtually(world.run(Operation::Join)), Outcome::Stuck);
            world.verdicts().findings.lock().unwrap().push(closed());

            let context = format!("{voters} voters, killed after call {call}");
            let ended =
                virtually(world.run_until_crash(Operation::Rollback, world.simulation.calls() + call, Moment::After));
            let mut end = ended.clone().unwrap_or_else(|| run_later(&world, continuation));
            // The undo had not begun, so the join has gone on.
            if continuation == Operation::Resume && end.outcome == Outcome::Stuck {
                end = run_later(&world, Operation::Rollback);
            }
            assert_eq!(end.outcome, Outcome::RolledBackOnRequest, "{context}: {end:?}\n{}", world.story());
            assert!(!world.must_be_whole(&context) && world.simulation.at_baseline(), "{context}");
            assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
            if ended.is_some() {
                break;
            }
        }
    }
}

#[test]
fn the_new_voter_is_not_taken_out_if_the_cluster_needs_it() {
    let (world, node) = make_world(2, false);
    set(&node.is_broken, true);
    virtually(world.run(Operation::Join));
    world.simulation.incident(Incident::Crash(world.simulation.voter(2)));

    assert_both_vote(&world, &run_later(&world, Operation::Rollback), Outcome::CheckRefused);
    set(&node.is_broken, false);
    assert_eq!(run_later(&world, Operation::Resume).outcome, Outcome::Joined);
    assert!(!has_old_member(&world));
}

#[test]
fn only_after_a_pause_does_a_new_freeze_keep_the_old_member() {
    for pauses in [true, false] {
        let (world, node) = make_world(3, false);
        set(if pauses { &node.pauses } else { &node.is_broken }, true);
        // The cookbook's rule for one change an hour.
        *world.verdicts().history_rule.lock().unwrap() =
            Some(|history| history.as_ref().unwrap().iter().any(|entry| entry.has_changed_voters));
        assert_both_vote(
            &world,
            &virtually(world.run(Operation::Join)),
            if pauses { Outcome::Joined } else { Outcome::Stuck },
        );
        set(&node.pauses, false);
        set(&node.is_broken, false);

        world.verdicts().findings.lock().unwrap().push(closed());
        if pauses {
            assert_both_vote(&world, &run_later(&world, Operation::Resume), Outcome::PluginRefused);
            world.verdicts().findings.lock().unwrap().clear();
        }
        set(&node.is_proved, false);
        let end = run_later(&world, Operation::Resume);
        assert_eq!(end.outcome, Outcome::Joined, "{end:?}\n{}", world.story());
        assert!(world.must_be_whole("finished") && !has_old_member(&world) && node.is_proved.load(Ordering::Relaxed));
        assert_eq!(world.verdicts().change.lock().unwrap().voters_after.len(), if pauses { 3 } else { 0 });
    }
}

#[test]
fn the_endpoint_is_checked_before_the_join_or_else_after_the_pause() {
    let (world, node) = make_world(1, false);
    set(&node.blocks_departure, true);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::CheckRefused);
    assert!(world.simulation.at_baseline());

    world.forget_the_run();
    set(&node.pauses, true);
    assert_both_vote(&world, &virtually(world.run(Operation::Join)), Outcome::Joined);
    set(&node.pauses, false);
    assert_both_vote(&world, &run_later(&world, Operation::Resume), Outcome::CheckRefused);
    set(&node.blocks_departure, false);
    assert_eq!(run_later(&world, Operation::Resume).outcome, Outcome::Joined);
    assert!(!has_old_member(&world));
}

#[test]
fn nothing_about_the_node_blocks_the_replacement_of_a_dead_member() {
    let (world, node) = make_world(3, true);
    [&node.is_broken, &node.pauses, &node.blocks_departure].into_iter().for_each(|flag| set(flag, true));
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    assert!(!has_old_member(&world) && !world.unfinished());
}
