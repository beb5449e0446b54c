//! Every operation on a cluster that works although something is wrong with it.

use std::time::Duration;

use runner_core::cluster::{AlarmKind, Member, Reason, View};
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Conclusion, Operation, Replaced, plan_replacement};
use runner_core::terms::Outcome;
use runner_core::workflow::{Initiator, JoinRole, RemovalCondition};
use runner_simulated::world::{NODE, VERSIONS, World, virtually};
use runner_simulated::{Fault, Faults, Incident, Op, Simulation, When};

use crate::tier::read_sample_step;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Command {
    Join,
    Promote,
    /// With the number of a voter. The first one leads.
    Remove(usize),
    Replace(usize),
}

pub(crate) fn node(number: usize) -> String {
    format!("node-{number}")
}

pub(crate) fn voter(world: &World, number: usize) -> Member {
    world.simulation.baseline().members.remove(number - 1)
}

/// Returns a world whose next run is this command.
fn prepare(command: Command, version: &str, voters: usize, write_rate: u64) -> World {
    let mut world = World::new(Simulation::builder().version(version).voters(voters).write_rate(write_rate).seed(7));
    match command {
        Command::Join => {}
        Command::Promote => {
            world.join_mut().role = JoinRole::Standby;
            assert_eq!(run(&world).outcome, Outcome::StandingBy);
            world.forget_the_run();
            world.choose_promotion(None, Initiator::Operator);
        }
        Command::Remove(number) => world.choose_removal(voter(&world, number), RemovalCondition::Always),
        Command::Replace(number) => {
            world.join_mut().replaces = Some(Replaced { member: voter(&world, number), first: false })
        }
    }
    world
}

fn run(world: &World) -> Conclusion {
    virtually(world.run(Operation::Join))
}

/// Faults of which none stops a cluster of three or five voters.
fn faults() -> Vec<Vec<Incident>> {
    let supervise = |node| Incident::Supervise { node, founds: false };
    vec![
        vec![Incident::Freeze(node(3))],
        vec![Incident::Cut(node(2), node(3))],
        vec![Incident::Cut(node(1), node(3))],
        vec![Incident::Cut(node(2), NODE.to_owned())],
        vec![Incident::BlockInbound(NODE.to_owned())],
        vec![Incident::BlockInbound(node(3))],
        vec![Incident::Mute(node(3))],
        vec![Incident::Mute(NODE.to_owned())],
        vec![Incident::Alarm(node(3), AlarmKind::Corrupt)],
        vec![Incident::Alarm(node(2), AlarmKind::Nospace)],
        vec![supervise(node(3)), Incident::Crash(node(3))],
        vec![supervise(NODE.to_owned()), Incident::CrashNewcomer],
        vec![Incident::Supervise { node: node(3), founds: true }, Incident::Wipe(node(3))],
    ]
}

/// Runs the command with a fault that begins at this call, and judges what it did and said.
fn run_with_fault(world: &World, command: Command, fault: &[Incident], call: u64) -> bool {
    for incident in fault {
        world.simulation.schedule(When::AnyCall((world.simulation.calls() + call) as usize), incident.clone());
    }
    let end = run(world);
    world.wait(Duration::from_secs(30));

    let context = || format!("{command:?}, {fault:?} at call {call}: {end:?}\n{}", world.story());
    assert_eq!(world.others_are_whole(), Ok(()), "{}", context());
    assert!(call > 1 || world.simulation.quorum_lost().is_zero(), "{}", context());
    let list = world.simulation.members();
    let has_joined = list.voters().any(|member| member.name == NODE);
    let has_left = world.leaving_member().map(|old| list.get(old.id).is_none());
    let is_true = match end.outcome {
        Outcome::Joined => has_joined && has_left != Some(false),
        Outcome::Removed => has_left == Some(true),
        Outcome::Stuck => !end.hints.is_empty(),
        _ => (!has_joined && has_left != Some(true)) || end.message.plain().contains("was requested"),
    };
    assert!(is_true, "{}", context());
    end.outcome.exit_status() == 0
}

#[test]
fn no_command_harms_an_unwell_cluster() {
    use Command::{Join, Promote, Remove, Replace};
    for command in [Join, Promote, Remove(1), Remove(2), Replace(1), Replace(2)] {
        let mut ends = Vec::new();
        for (version, voters, write_rate) in [(VERSIONS[1], 3, 0), (VERSIONS[3], 3, 200), (VERSIONS[2], 5, 200)] {
            let calm = prepare(command, version, voters, write_rate);
            let before = calm.simulation.calls();
            assert_eq!(run(&calm).outcome.exit_status(), 0, "{command:?}");
            assert_eq!(calm.simulation.leaderless(), Duration::ZERO, "{command:?}");
            let calls = calm.simulation.calls() - before;
            for (number, fault) in faults().into_iter().enumerate() {
                // The changes of the voters come at the end.
                let chosen = (1..=calls).filter(|call| call % 13 == 1 || call + 50 > calls);
                let step = read_sample_step();
                // Every fault is tried at the first call, and each has its own sample of the later ones.
                for (_, call) in chosen.enumerate().filter(|(index, _)| *index == 0 || (index + number) % step == 0) {
                    ends.push(run_with_fault(&prepare(command, version, voters, write_rate), command, &fault, call));
                }
            }
        }
        assert!(ends.contains(&true) && ends.contains(&false), "{command:?}");
    }
}

/// Without metrics, only the proof under the new leader shows the cut.
#[test]
fn a_leader_that_alone_reaches_all_voters_stays_and_leads() {
    for has_metrics in [true, false] {
        let world = prepare(Command::Remove(1), VERSIONS[3], 3, 0);
        world.simulation.incident(Incident::Cut(node(2), node(3)));
        if !has_metrics {
            world.simulation.incident(Incident::Refuse(Op::Metrics, Reason::Unreachable));
        }
        assert_eq!(run(&world).outcome, Outcome::CheckRefused, "{}", world.story());
        assert_eq!(world.simulation.leader(), Some(voter(&world, 1).id));
        assert_eq!(world.simulation.count(Op::MoveLeader) == 0, has_metrics);
    }
}

#[test]
fn a_leader_that_is_replaced_hands_over_before_its_successor_gets_data() {
    for version in VERSIONS {
        let world = prepare(Command::Replace(1), version, 3, 0);
        let staying = [2, 3].map(|number| Some(voter(&world, number).id));
        assert_eq!(run(&world).outcome, Outcome::Joined, "{}", world.story());
        assert!(staying.contains(&world.simulation.leader()), "{}", world.story());
        assert_eq!(world.simulation.count(Op::MoveLeader), 1);
    }
}

#[test]
fn a_handover_that_fails_once_costs_no_election() {
    for fault in [Fault::AnswerLost, Fault::ConnectionLost, Fault::Fail(Reason::Unreachable), Fault::Fail(Reason::Unknown)] {
        let mut world = World::of(VERSIONS[3], 3, Faults::none().at(Op::MoveLeader, 1, fault));
        world.choose_removal(voter(&world, 1), RemovalCondition::Always);
        assert_eq!(run(&world).outcome, Outcome::Removed, "{fault:?}\n{}", world.story());
        assert_eq!(world.simulation.leaderless(), Duration::ZERO);
    }
}

#[test]
fn a_voter_with_a_hanging_disk_leaves_first_even_if_nobody_writes() {
    let mut world = prepare(Command::Replace(3), VERSIONS[1], 3, 0);
    world.simulation.incident(Incident::Freeze(node(3)));
    let planned = virtually(async {
        let view = View::read(&*world.cluster(), &world.simulation.endpoints()).await.unwrap();
        plan_replacement(&*world.cluster(), &view, voter(&world, 3).id).await.unwrap()
    });
    assert!(planned.first);
    world.join_mut().replaces = Some(planned);
    assert_eq!(run(&world).outcome, Outcome::Joined, "{}", world.story());
}

#[test]
fn a_second_cluster_with_the_same_ids_is_refused_in_any_order() {
    for is_removed in [true, false] {
        let world = prepare(Command::Remove(1), VERSIONS[3], 3, 200);
        world.simulation.incident(Incident::Supervise { node: node(1), founds: true });
        if is_removed {
            assert_eq!(run(&world).outcome, Outcome::Removed);
        }
        world.simulation.incident(Incident::Wipe(node(1)));
        world.wait(Duration::from_secs(20));

        let mut endpoints = world.simulation.endpoints();
        for _ in 0..3 {
            endpoints.rotate_left(1);
            let error = virtually(View::read(&*world.cluster(), &endpoints)).unwrap_err();
            assert_eq!(error.reason, Reason::ClusterIdMismatch);
        }
        let view = virtually(View::read(&*world.cluster(), &endpoints[1..])).unwrap();
        assert_eq!(view.healthy_voters(), 2);
    }
}

#[test]
fn a_removal_that_has_queued_behind_another_one_is_refused() {
    let first = prepare(Command::Remove(2), VERSIONS[3], 3, 200);
    let mut second = first.beside("run-2");
    second.choose_removal(voter(&first, 3), RemovalCondition::Always);
    let ends = virtually(async { tokio::join!(first.run(Operation::Join), second.run(Operation::Join)) });
    assert_eq!(first.simulation.members().voters().count(), 2, "{ends:?}");
}

#[test]
fn a_removal_that_strands_a_voter_or_relies_on_a_corrupt_one_is_refused() {
    let stranding = prepare(Command::Remove(1), VERSIONS[3], 5, 0);
    (3..=5).for_each(|other| stranding.simulation.incident(Incident::Cut(node(2), node(other))));
    let relying = prepare(Command::Remove(2), VERSIONS[3], 3, 0);
    relying.simulation.incident(Incident::Alarm(node(3), AlarmKind::Corrupt));
    for (world, cause) in [(stranding, "no connection to node-2"), (relying, "would depend on node-3")] {
        let end = run(&world);
        assert!(end.message.plain().contains(cause) && world.simulation.at_baseline(), "{end:?}");
    }
}

#[test]
fn a_removal_takes_the_lock_at_the_next_leader() {
    let world = prepare(Command::Remove(1), VERSIONS[1], 3, 0);
    world.simulation.schedule(When::Call(Op::Acquire, 1), Incident::Freeze(node(1)));
    assert_eq!(run(&world).outcome, Outcome::Removed, "{}", world.story());
}

#[test]
fn a_cluster_that_stops_after_the_proof_is_reported_as_stuck() {
    let world = prepare(Command::Remove(2), VERSIONS[1], 3, 0);
    world.simulation.schedule(When::Call(Op::Remove, 1), Incident::Freeze(node(3)));
    assert_eq!(run(&world).outcome, Outcome::Stuck, "{}", world.story());
}

#[test]
fn a_join_behind_a_firewall_ends_with_that_cause() {
    let world = prepare(Command::Join, VERSIONS[1], 3, 0);
    world.simulation.incident(Incident::BlockInbound(NODE.to_owned()));
    let end = run(&world);
    assert!(
        end.message.plain().contains("cannot connect to the learner's peer URL") && world.simulation.at_baseline(),
        "{end:?}"
    );
}

#[test]
fn two_nodes_do_not_both_take_one_place() {
    let world = prepare(Command::Replace(3), VERSIONS[1], 3, 0);
    *world.verdicts().takes.lock().unwrap() = Duration::from_secs(2);
    let other_node = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        world.cluster().remove(&world.simulation.endpoints()[0], voter(&world, 3).id).await.unwrap();
    };
    let (end, ()) = virtually(async { tokio::join!(world.run(Operation::Join), other_node) });
    assert!(end.outcome == Outcome::CheckRefused && world.simulation.added().is_empty(), "{end:?}");
}
