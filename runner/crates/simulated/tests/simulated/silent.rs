//! A learner that has all the data but does not serve clients: etcd's own wait, and the restart that shortens it.

use std::time::Duration;

use runner_core::cluster::Reason;
use runner_core::event::EventKind;
use runner_core::pipeline::Operation;
use runner_core::terms::{Outcome, SilentLearner, Step};
use runner_core::workflow::JoinRole;
use runner_simulated::{CatchUp, Fault, Faults, Incident, Moment, MutationKind, Op, Simulation, When};
use tokio::time::Instant;

use runner_simulated::world::{World, virtually};

/// A cluster that catches up its newcomer by snapshot, so that the proposal of the newcomer's name is lost in it.
fn world(voters: usize, silent: SilentLearner, faults: Faults) -> World {
    let builder = Simulation::builder().version("3.7.3").voters(voters).write_rate(200);
    let mut world = World::new(builder.catch_up(CatchUp::Snapshot).publish_stall(true).faults(faults).seed(7));
    world.plan_mut().limits.silent_learner = silent;
    world
}

/// Joins, and returns how long it took.
fn joined(world: &World) -> Duration {
    virtually(async {
        let began = Instant::now();
        let conclusion = world.run(Operation::Join).await;
        assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
        began.elapsed()
    })
}

#[test]
fn a_restart_cuts_the_wait_and_costs_no_quorum() {
    for voters in [1, 2, 3, 5] {
        let waiting = world(voters, SilentLearner::Wait, Faults::none());
        let waited = joined(&waiting);
        assert!(waited > Duration::from_secs(7), "{voters}: {waited:?}");
        assert_eq!(waiting.simulation.count(Op::Stop), 0);

        let restarting = world(voters, SilentLearner::Restart, Faults::none());
        let took = joined(&restarting);
        assert!(took < Duration::from_secs(2), "{voters}: {took:?}");
        assert_eq!((restarting.simulation.count(Op::Stop), restarting.simulation.count(Op::Start)), (1, 2));
        assert_eq!(restarting.simulation.quorum_lost(), Duration::ZERO);
        assert!(restarting.must_be_whole("restarted"));
        let said = restarting.events().iter().any(
            |event| matches!(&event.kind, EventKind::StepFinished { step: Step::Sync, summary, .. } if summary.ends_with("restarted once to cut etcd's wait")),
        );
        assert!(said, "{}", restarting.story());
    }
}

/// Loading a large database again takes longer than what is left of etcd's wait.
#[test]
fn a_large_database_is_not_loaded_twice() {
    let builder =
        Simulation::builder().version("3.7.3").voters(3).db_size(500_000_000).catch_up_rates(50_000, 1_000_000_000);
    let mut world = World::new(builder.catch_up(CatchUp::Snapshot).publish_stall(true).seed(7));
    world.plan_mut().limits.silent_learner = SilentLearner::Restart;
    let took = joined(&world);
    assert!(took > Duration::from_secs(7), "{took:?}\n{}", world.story());
    assert_eq!(world.simulation.count(Op::Stop), 0, "{}", world.story());
}

/// A member that was caught up by a snapshot refuses its own name until it has applied another entry.
#[test]
fn it_serves_even_if_nobody_writes() {
    for silent in [SilentLearner::Wait, SilentLearner::Restart] {
        let builder = Simulation::builder().version("3.7.3").voters(3).write_rate(0).db_size(500_000_000);
        let mut world = World::new(builder.catch_up(CatchUp::Snapshot).publish_stall(true).seed(7));
        world.plan_mut().limits.silent_learner = silent;
        let took = joined(&world);
        assert!(took < Duration::from_secs(9), "{silent:?}: {took:?}\n{}", world.story());
    }
}

#[test]
fn killed_in_every_call_of_it_then_resumed_or_rolled_back() {
    let whole = world(3, SilentLearner::Restart, Faults::none());
    joined(&whole);
    for k in 1..=whole.simulation.calls() {
        for moment in [Moment::Before, Moment::After] {
            for next in [Operation::Resume, Operation::Rollback] {
                let world = world(3, SilentLearner::Restart, Faults::none());
                let context = format!("killed {moment:?} call {k}, then {next:?}");
                virtually(async {
                    assert!(world.run_until_crash(Operation::Join, k, moment).await.is_none(), "{context}: not reached");
                    let conclusion = world.run(next).await;
                    if next == Operation::Resume {
                        assert_eq!(conclusion.outcome, Outcome::Joined, "{context}: {conclusion:?}\n{}", world.story());
                    }
                });
                let promoted = world.must_be_whole(&context);
                assert!(promoted || next == Operation::Rollback, "{context}");
                assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
            }
        }
    }
}

#[test]
fn a_learner_whose_stop_may_still_arrive_gets_no_vote() {
    for seconds in 1..=12 {
        let faults = Faults::none().at(Op::Stop, 1, Fault::AppliedLate(Duration::from_secs(seconds)));
        let world = world(1, SilentLearner::Restart, faults);
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::RolledBack, "{seconds} s: {conclusion:?}");
        assert!(!world.must_be_whole("a stop was late"));
        assert_eq!(world.simulation.quorum_lost(), Duration::ZERO);
    }
}

#[test]
fn a_restart_that_fails_undoes_the_join() {
    let refused = world(3, SilentLearner::Restart, Faults::none().at(Op::Stop, 1, Fault::Fail(Reason::Other)));
    let conclusion = virtually(refused.run(Operation::Join));
    assert!(format!("{conclusion:?}").contains("--silent-learner wait"), "{conclusion:?}");
    assert!(!refused.must_be_whole("the restart was refused"));
    // The call took effect, but its answer was lost.
    for op in [Op::Stop, Op::Start] {
        let nth = if op == Op::Stop { 1 } else { 2 };
        let world = world(3, SilentLearner::Restart, Faults::none().at(op, nth, Fault::AnswerLost));
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::RolledBack, "{op:?}: {conclusion:?}");
        assert!(!world.must_be_whole("an answer was lost"), "{op:?}");
        assert_eq!(world.simulation.quorum_lost(), Duration::ZERO);
    }
    // The learner is stopped and does not start again: it has no vote, so that the cluster does not miss it, and the
    // run is undone.
    let dead = world(3, SilentLearner::Restart, Faults::none().at(Op::Start, 2, Fault::Fail(Reason::Other)));
    let conclusion = virtually(dead.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::RolledBack, "{conclusion:?}");
    assert!(!dead.must_be_whole("it did not start again"));
}

#[test]
fn a_member_that_was_given_a_vote_meanwhile_is_not_restarted() {
    let faults = Faults::none().when(When::Call(Op::Metrics, 4), Incident::RivalPromotes);
    let world = world(1, SilentLearner::Restart, faults);
    let took = joined(&world);
    assert!(took > Duration::from_secs(7), "{took:?}\n{}", world.story());
    assert!(world.simulation.mutations().iter().any(|m| m.kind == MutationKind::Promoted));
    assert_eq!(world.simulation.count(Op::Stop), 0, "{}", world.story());
}

/// At a later start the member's old name is in the list already, and the new proposal of it may take a while.
#[test]
fn a_learner_that_is_slow_to_publish_itself_again_is_not_restarted() {
    let builder = Simulation::builder().version("3.7.3").voters(3);
    let slow = builder.start_delays(Duration::from_millis(30), Duration::from_millis(150)).seed(7);
    let mut world = World::new(slow);
    world.plan_mut().limits.silent_learner = SilentLearner::Restart;
    world.join_mut().role = JoinRole::Standby;
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::StandingBy);
    world.forget_the_run();
    world.simulation.incident(Incident::CrashNewcomer);
    world.join_mut().role = JoinRole::Voter;
    world.plan_mut().run = "run-2".to_owned();
    joined(&world);
    assert_eq!((world.simulation.count(Op::Stop), world.simulation.count(Op::Start)), (0, 2), "{}", world.story());
}
