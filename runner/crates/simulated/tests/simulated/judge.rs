//! The judge rejects a broken world for each of its rules. The tests play a careless runner.

use std::time::Duration;

use runner_core::cluster::MemberId;
use runner_core::pipeline::{Operation, Replaced};
use runner_core::ports::{DataDir, JoinLock as _};
use runner_core::workflow::Initiator;
use runner_simulated::world::{NODE, VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident, Simulation};

use crate::unwell::{node, voter};
use crate::watch::standing_by;

fn three_voters() -> World {
    World::of(VERSIONS[3], 3, Faults::none())
}

fn leader_url(world: &World) -> String {
    world.simulation.endpoints().remove(0)
}

fn newest_member(world: &World) -> MemberId {
    world.simulation.members().members.last().expect("a member").id
}

fn remove(world: &World, id: MemberId) {
    virtually(world.cluster().remove(&leader_url(world), id)).expect("etcd accepts it");
}

#[track_caller]
fn assert_rejected(world: &World, rule: &str) {
    let verdict = world.judge();
    assert!(verdict.as_ref().is_err_and(|said| said.contains(rule)), "{rule}: {verdict:?}");
}

#[test]
fn a_harmful_removal_is_rejected() {
    for (fault, number, rule) in [
        (Incident::Freeze(node(3)), 2, "took the quorum"),
        (Incident::Cut(node(2), node(3)), 1, "took the quorum"),
        (Incident::Heal, 1, "removed the leader"),
    ] {
        let mut world = three_voters();
        world.join_mut().replaces = Some(Replaced { member: voter(&world, number), first: false });
        world.simulation.incident(fault);
        // A test entry excuses only what happens after it.
        virtually(world.cluster().propose(&leader_url(&world))).unwrap();
        remove(&world, voter(&world, number).id);
        assert_rejected(&world, rule);
    }
}

#[test]
fn a_harmful_promotion_is_rejected() {
    for (fault, rule) in
        [(Incident::Freeze(NODE.into()), "acknowledges nothing"), (Incident::BlockInbound(NODE.into()), "cannot connect")]
    {
        let world = standing_by(VERSIONS[3]);
        world.simulation.incident(fault);
        virtually(world.cluster().promote(&leader_url(&world), newest_member(&world))).unwrap();
        assert_rejected(&world, rule);
    }
}

#[test]
fn the_removal_of_somebody_elses_member_is_rejected() {
    for (world, incident, rule) in [
        (three_voters(), Incident::Heal, "was there before is gone"),
        (three_voters(), Incident::RivalAdds, "which it had not added"),
        (standing_by(VERSIONS[3]), Incident::RivalPromotes, "somebody else had made a voter"),
    ] {
        world.simulation.incident(incident);
        remove(&world, newest_member(&world));
        assert_rejected(&world, rule);
    }
}

#[test]
fn harm_to_a_member_that_others_put_on_the_node_is_rejected() {
    let mut world = standing_by(VERSIONS[3]);
    world.simulation.incident(Incident::RejoinedByOthers(NODE.into()));
    assert_eq!(world.judge(), Ok(false));
    world.simulation.incident(Incident::Crash(NODE.into()));
    assert_rejected(&world, "has lost its data or its process");

    let member = world.simulation.members().members.pop().unwrap();
    remove(&world, member.id);
    world.choose_promotion(Some(member), Initiator::Operator);
    assert_rejected(&world, "is no voter any more");
}

#[test]
fn two_learners_are_rejected() {
    let world = World::new(Simulation::builder().version(VERSIONS[3]).voters(3).max_learners(2));
    for name in ["a", "b"] {
        virtually(world.cluster().add_learner(&leader_url(&world), &[world.simulation.peer_url(name)])).unwrap();
    }
    assert_rejected(&world, "two learners");
}

#[test]
fn each_leftover_of_an_undo_is_rejected() {
    let world = standing_by(VERSIONS[3]);
    assert_rejected(&world, "left between");
    virtually(async {
        world.cluster().remove(&leader_url(&world), newest_member(&world)).await.unwrap();
        assert_rejected(&world, "still runs");
    });
    world.wait(Duration::from_secs(1));
    assert_rejected(&world, "the data directory is left");
    world.simulation.set_data_dir(NODE, DataDir::Absent);
    assert_eq!(world.judge(), Ok(false));

    let lock = world.simulation.lock(&world.plan().run, NODE);
    virtually(lock.try_acquire(&leader_url(&world))).unwrap();
    assert_rejected(&world, "the lock is still held");
}

#[test]
#[should_panic = "a false success: said"]
fn a_false_report_is_rejected() {
    let joined = virtually(three_voters().run(Operation::Join));
    three_voters().must_tell_the_truth(&joined, "a false success");
}
