//! `runner replace`: wherever its runner dies, nobody but the replaced member is gone, and never before its time.

use std::time::Duration;

use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Conclusion, Operation, Replaced};
use runner_core::terms::Outcome;
use runner_core::workflow::{Join, JoinRole, RemovalCondition};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident, Moment, MutationKind};

use crate::changes::has_finding;

/// A world in which the newcomer takes the place of the last of this many voters, which is running or down.
pub(crate) fn replacing(version: &str, voters: usize, down: bool, faults: Faults) -> World {
    let mut world = World::of(version, voters, faults);
    let name = world.simulation.voter(voters);
    let member = world.simulation.baseline().members.into_iter().find(|member| member.name == name).expect("it is there");
    world.join_mut().replaces = Some(Replaced { member, first: down });
    if down {
        world.simulation.incident(Incident::Crash(name));
        world.wait(Duration::from_secs(10));
    }
    world
}

/// Whether the replaced member is gone.
fn gone(world: &World) -> bool {
    let old = world.join().replaces.clone().expect("it replaces one").member;
    world.simulation.members().get(old.id).is_none()
}

/// Goes on with the run of a runner that was killed, after its lock has expired.
async fn later(world: &World, operation: Operation) -> Conclusion {
    tokio::time::sleep(Duration::from_secs(60)).await;
    world.run(operation).await
}

/// Asserts that no running member has left before its successor had a vote.
fn in_order(world: &World, context: &str) {
    let old = world.join().replaces.clone().expect("it replaces one");
    let changes = world.simulation.mutations();
    let left = changes.iter().position(|change| change.kind == MutationKind::Removed && change.id == old.member.id);
    let promoted = changes.iter().position(|change| change.kind == MutationKind::Promoted);
    if let (Some(left), false) = (left, old.first) {
        assert!(promoted.is_some_and(|promoted| promoted < left), "{context}: it left too early\n{}", world.story());
    }
    assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
}

#[test]
fn a_member_is_replaced_wherever_its_runner_dies() {
    for (version, voters, down) in VERSIONS
        .iter()
        .flat_map(|version| [(version, 3, true), (version, 5, true), (version, 3, false), (version, 1, false)])
    {
        for k in 1.. {
            let world = replacing(version, voters, down, Faults::none());
            let context = format!("{version}, {voters} voters, down: {down}, killed after call {k}");
            let before = world.simulation.calls();
            let ended = virtually(world.run_until_crash(Operation::Join, before + k, Moment::After));
            let conclusion = ended.clone().unwrap_or_else(|| virtually(later(&world, Operation::Resume)));
            assert_eq!(conclusion.outcome, Outcome::Joined, "{context}: {conclusion:?}\n{}", world.story());
            assert!(world.must_be_whole(&context) && gone(&world), "{context}\n{}", world.story());
            in_order(&world, &context);
            if ended.is_some() {
                assert!(k > 20, "{context}: too few calls");
                break;
            }
        }
    }
}

#[test]
fn a_replacement_notices_that_the_member_has_left_since_it_was_chosen() {
    let world = replacing("3.7.3", 4, false, Faults::none());
    let old = world.join().replaces.clone().expect("it replaces").member;
    let removal = world.plan_removal(old, RemovalCondition::Always);
    assert_eq!(virtually(removal.run(Operation::Join)).outcome, Outcome::Removed);

    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::CheckRefused);
    assert!(has_finding(&world, "replaced-member-gone") && world.simulation.added().is_empty(), "{}", world.story());
}

#[test]
fn a_replacement_is_undone_as_far_as_possible_and_says_so() {
    for (version, down) in VERSIONS.iter().flat_map(|version| [(version, true), (version, false)]) {
        let (mut lost, mut kept) = (0, 0);
        for k in 1.. {
            let world = replacing(version, 3, down, Faults::none());
            let context = format!("{version}, down: {down}, killed after call {k}");
            let before = world.simulation.calls();
            if virtually(world.run_until_crash(Operation::Join, before + k, Moment::After)).is_some() {
                break;
            }
            let conclusion = virtually(later(&world, Operation::Rollback));
            let promoted = world.must_be_whole(&context);
            if promoted && down {
                // It is a voter like that of any other join.
                assert_eq!(conclusion.outcome, Outcome::Stuck, "{context}: {conclusion:?}");
            } else if promoted {
                assert_eq!(conclusion.outcome, Outcome::Joined, "{context}: {conclusion:?}");
                let said = conclusion.message.plain().contains("stays a member");
                assert_eq!(said, !gone(&world), "{context}: {conclusion:?}\n{}", world.story());
                kept += usize::from(said);
            } else {
                assert_eq!(conclusion.outcome, Outcome::RolledBackOnRequest, "{context}: {conclusion:?}");
                let said = conclusion.message.plain().contains("is no longer a member");
                assert_eq!(said, gone(&world), "{context}: {conclusion:?}\n{}", world.story());
                lost += usize::from(said);
            }
            in_order(&world, &context);
        }
        assert_eq!((lost > 0, kept > 0), (down, !down), "{version}: {lost} lost, {kept} kept");
    }
}

#[test]
fn whatever_fails_nobody_else_leaves() {
    let mut replaced = 0;
    for seed in 0..400 {
        let names: Vec<String> = (1..=3).map(|n| format!("node-{n}")).collect();
        let down = seed % 2 == 0;
        let world = replacing(VERSIONS[seed as usize / 2 % VERSIONS.len()], 3, down, Faults::random(seed, &names));
        let context = format!("seed {seed}, down: {down}");
        let conclusion = virtually(async {
            let conclusion = world.run(Operation::Join).await;
            world.mend().await;
            conclusion
        });
        let promoted = world.must_be_whole(&format!("{context}: {conclusion:?}"));
        replaced += usize::from(promoted && gone(&world));
        if !down {
            assert!(promoted || !gone(&world), "{context}: {conclusion:?}\n{}", world.story());
        }
    }
    assert!(replaced > 200, "{replaced}");
}

/// A member that was down when the operator decided, and is back, does not leave early.
#[test]
fn a_member_that_is_back_stays() {
    let world = replacing(VERSIONS[3], 3, true, Faults::none());
    world.simulation.incident(Incident::Restart(world.simulation.voter(3)));
    let conclusion = virtually(async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        world.run(Operation::Join).await
    });
    assert_eq!(conclusion.outcome, Outcome::CheckRefused, "{conclusion:?}");
    assert!(conclusion.message.plain().contains("is running again"), "{conclusion:?}");
    assert!(!gone(&world) && world.simulation.at_baseline());
}

/// A command that is typed on the wrong node removes nobody: not the node's own voter, and no other.
#[test]
fn a_voter_replaces_nobody() {
    for other in [false, true] {
        let mut world = World::of(VERSIONS[3], 3, Faults::none());
        assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
        world.forget_the_run();
        let list = world.simulation.members();
        let voter = |name: String| list.members.iter().find(|member| member.name == name).cloned().expect("it is there");
        let member = voter(if other { world.simulation.voter(1) } else { world.plan().name.clone() });
        world.plan_mut().run = "run-2".to_owned();
        world.join_mut().replaces = Some(Replaced { member, first: false });
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::CheckRefused, "{conclusion:?}");
        assert!(conclusion.message.plain().contains("is a voter already"), "{conclusion:?}");
        assert_eq!(world.simulation.members().voters().count(), 4, "{}", world.story());
    }
}

/// A dead voter does not leave if another learner would take the only place for one.
#[test]
fn a_standby_learner_keeps_a_dead_voter_in_the_list() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    world.join_mut().role = JoinRole::Standby;
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::StandingBy);
    let standby = world.simulation.members().learners().next().cloned().expect("a learner");
    world.forget_the_run();
    let name = world.simulation.voter(3);
    let member = world.simulation.baseline().members.into_iter().find(|member| member.name == name).expect("a voter");
    world.simulation.incident(Incident::Crash(name));
    *world.join_mut() = Join { role: JoinRole::Voter, replaces: Some(Replaced { member, first: true }) };
    let plan = world.plan_mut();
    plan.run = "run-2".to_owned();
    // Another node: the standby learner is not its own.
    plan.peer_urls = vec!["http://another:2380".to_owned()];
    let conclusion = virtually(later(&world, Operation::Join));
    assert_ne!(conclusion.outcome, Outcome::Joined, "{conclusion:?}");
    assert!(!gone(&world) && world.simulation.members().get(standby.id).is_some(), "{conclusion:?}\n{}", world.story());
}

/// A voter that only this node cannot reach takes part in the cluster, and does not leave first.
#[test]
fn a_voter_behind_a_firewall_stays() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    let name = world.simulation.voter(3);
    let member = world.simulation.baseline().members.into_iter().find(|member| member.name == name).expect("a voter");
    world.join_mut().replaces = Some(Replaced { member, first: true });
    world.simulation.incident(Incident::Hide(vec![name]));
    let conclusion = virtually(later(&world, Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::CheckRefused, "{conclusion:?}");
    assert!(!gone(&world) && world.simulation.at_baseline(), "{}", world.story());
}

/// A join of a node that votes already adds nobody, so another voter may be down.
#[test]
fn a_voter_joins_again_while_another_one_is_down() {
    let mut world = World::of(VERSIONS[3], 2, Faults::none());
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    world.forget_the_run();
    world.simulation.incident(Incident::Crash(world.simulation.voter(2)));
    world.plan_mut().run = "run-2".to_owned();
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}");
    assert_eq!(world.simulation.members().voters().count(), 3, "{}", world.story());
}

/// `runner leave` on the successor's node would remove a healthy voter.
#[test]
fn advice_to_leave_tells_the_old_node_from_a_successor_of_the_same_name() {
    let mut world = replacing(VERSIONS[3], 3, true, Faults::none());
    world.plan_mut().name = world.simulation.voter(3);

    let conclusion = virtually(world.run(Operation::Join));

    assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}");
    let advice = "next, run `runner leave` on the old node, https://node-3:2380, not on this one";
    assert!(conclusion.hints[0].plain().starts_with(advice), "{conclusion:?}");
}
