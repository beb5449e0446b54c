//! How long a run waits for a learner. A healthy one is never given up.

use std::time::Duration;

use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::terms::Outcome;
use runner_simulated::world::{World, virtually};
use runner_simulated::{CatchUp, Faults, Incident, MutationKind, Op, Simulation, When};

const MINUTE: Duration = Duration::from_secs(60);

fn joins(world: &World, context: &str) {
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::Joined, "{context}: {conclusion:?}\n{}", world.story());
}

#[test]
fn it_may_have_to_be_steady_for_longer_than_it_may_stand_still() {
    for (writes, minutes) in [(0, 2), (200, 2), (0, 20), (200, 20)] {
        let mut world = World::new(Simulation::builder().version("3.7.3").voters(3).write_rate(writes).seed(7));
        world.plan_mut().limits.gate.stability = minutes * MINUTE;
        joins(&world, &format!("{writes} writes, steady for {minutes} min"));
    }
}

/// While a plugin thinks, nobody waits for the learner. Then the leader changes, so that the learner has to be steady anew.
#[test]
fn the_time_for_plugins_is_not_its_own() {
    for writes in [0, 200] {
        let faults = Faults::none().when(When::After(15 * MINUTE), Incident::MoveLeader(None));
        let mut world =
            World::new(Simulation::builder().version("3.7.3").voters(3).write_rate(writes).faults(faults).seed(7));
        world.plan_mut().limits.timeouts.approval = 120 * MINUTE;
        let wait = Verdict::Wait { reason: "not yet".to_owned(), retry_after: Some(Duration::from_secs(1)) };
        world.verdicts().promotion.lock().unwrap().extend(vec![wait; 20 * 60]);
        joins(&world, &format!("{writes} writes"));
    }
}

/// etcd tells nothing while it loads its data at a start.
#[test]
fn it_may_load_a_large_database_again() {
    let faults = Faults::none()
        .when(When::Call(Op::Metrics, 20), Incident::CrashNewcomer)
        .when(When::Call(Op::Metrics, 20), Incident::RestartNewcomer);
    let builder = Simulation::builder().version("3.7.3").voters(3).db_size(8_000_000_000).faults(faults);
    let world = World::new(builder.start_delays(Duration::from_secs(90), Duration::from_millis(50)).seed(7));
    joins(&world, "8 GB");
    assert_eq!(world.simulation.count(Op::Start), 1, "{}", world.story());
}

/// The machine of a member that others start may be one that runner sees nothing of, while another member listens where runner
/// looks for its metrics. 4 GB need more than five minutes with 100 Mbit/s.
#[test]
fn it_may_load_a_large_database_out_of_sight() {
    for writes in [0, 200] {
        let builder = Simulation::builder().version("3.7.3").voters(3).db_size(4_000_000_000).write_rate(writes);
        let builder = builder.catch_up(CatchUp::Snapshot).catch_up_rates(50_000, 12_500_000).out_of_sight(true);
        joins(&World::new(builder.seed(7)), &format!("{writes} writes"));
    }
}

/// It is a few entries behind, and nobody writes: only the entry that it lacks shows that it stands still.
#[test]
fn it_may_not_stand_still_shortly_before_the_end() {
    let faults = Faults::none()
        .when(When::After(Duration::from_secs(30)), Incident::CatchUpRate(0))
        .when(When::After(Duration::from_secs(32)), Incident::WriteRate(0));
    let mut world = World::new(Simulation::builder().version("3.7.3").voters(3).write_rate(5).faults(faults).seed(7));
    world.plan_mut().limits.gate.stability = 10 * MINUTE;
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::TimedOut, "{conclusion:?}");
    assert!(world.simulation.elapsed() < 3 * MINUTE && world.simulation.at_baseline(), "{conclusion:?}\n{}", world.story());
}

/// While the runner sees nothing of the cluster, it cannot know that the learner is steady.
#[test]
fn a_time_without_a_look_does_not_count() {
    let voters: Vec<_> = (1..=3).map(|n| format!("node-{n}")).collect();
    let (hidden, shown) = (Duration::from_secs(65), Duration::from_secs(110));
    let faults = Faults::none().when(When::After(hidden), Incident::Hide(voters)).when(When::After(shown), Incident::Show);
    let mut world = World::new(Simulation::builder().version("3.7.3").voters(3).faults(faults).seed(7));
    world.plan_mut().limits.gate.stability = 2 * MINUTE;
    joins(&world, "out of sight for 45 s");
    let vote = world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Promoted);
    assert!(vote.expect("it has a vote").at > shown + 2 * MINUTE, "{}", world.story());
}
