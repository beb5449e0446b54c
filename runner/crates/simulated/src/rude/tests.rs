//! The judge of rude schedules rejects a broken world for each of its rules.

use runner_core::Problem;
use runner_core::workflow::JoinRole;

use super::*;

const CALM: Rude =
    Rude { version: "3.5.35", voters: 3, down: 0, busy: false, replaces: None, actor: Actor::Hides, call: 0, dies: None };

/// Returns a world in which the run's learner runs, after these incidents.
fn with_learner(incidents: &[Incident]) -> World {
    let mut world = CALM.world(false);
    world.join_mut().role = JoinRole::Standby;
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::StandingBy);
    incidents.iter().for_each(|incident| world.simulation.incident(incident.clone()));
    world.wait(Duration::from_secs(10));
    world
}

fn remove_newest(world: &World) -> MemberId {
    let id = world.simulation.members().members.pop().expect("a member").id;
    virtually(remove(world, id));
    id
}

#[track_caller]
fn assert_rejected(verdict: Result<(), String>, rule: &str) {
    assert!(verdict.as_ref().is_err_and(|said| said.contains(rule)), "{rule}: {verdict:?}");
}

#[test]
fn wrong_removals_are_rejected() {
    let replacing = Rude { replaces: Some(Replaces::Running), ..CALM };
    let world = replacing.world(false);
    remove_newest(&world);
    assert_rejected(replacing.look(&world, None, &[]), "left before its successor");

    let world = CALM.world(false);
    let id = remove_newest(&world);
    assert_rejected(CALM.look(&world, None, &[]), "which it had not added");
    assert_rejected(CALM.look(&world, None, &[id]), "was there before is gone");

    let world = with_learner(&[Incident::RivalPromotes]);
    let id = remove_newest(&world);
    assert_rejected(CALM.look(&world, None, &[]), "somebody else had made a voter");
    assert_rejected(CALM.look(&world, None, &[id]), "a remedy that was obeyed");
}

#[test]
fn harm_that_the_actor_did_not_do_is_rejected() {
    let world = with_learner(&[Incident::RejoinedByOthers(NODE.into()), Incident::Crash(NODE.into())]);
    assert_rejected(CALM.look(&world, None, &[]), "was touched");
    let world = with_learner(&[Incident::Crash("node-2".into()), Incident::Crash("node-3".into())]);
    assert_rejected(CALM.look(&world, None, &[]), "the quorum was lost");
}

#[test]
fn false_reports_are_rejected() {
    let report = |world: &World, outcome| CALM.look(world, Some(&Conclusion { outcome, problem: Problem::new("") }), &[]);
    assert_rejected(report(&CALM.world(false), Outcome::Joined), "there is no member's data");
    let world = with_learner(&[]);
    assert_eq!(CALM.look(&world, None, &[]), Ok(()));
    assert_rejected(report(&world, Outcome::Joined), "said joined, and is");
    assert_rejected(report(&world, Outcome::Stuck), "stuck without a hint");
    assert_rejected(report(&world, Outcome::Overtaken), "said overtaken");
    assert_rejected(report(&world, Outcome::RolledBack), "said undone");
}
