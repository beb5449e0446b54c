//! `runner remove`: whatever fails, only the chosen member goes, and what is said is true.

use std::time::Duration;

use runner_core::pipeline::{Interrupt, Operation, observe_led};
use runner_core::terms::Outcome;
use runner_core::workflow::RemovalCondition;
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Fault, Faults, Incident, Op};

/// Removes this voter, after this incident, and returns how that ended.
fn removed(world: &World, number: usize, first: Option<Incident>) -> Result<(), Outcome> {
    let name = world.simulation.voter(number);
    let list = world.simulation.baseline();
    let chosen = list.members.iter().find(|member| member.name == name).expect("a voter");
    let removal = world.plan_removal(chosen.clone(), RemovalCondition::Always);
    virtually(async {
        if let Some(incident) = first {
            world.simulation.incident(incident);
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
        let ended = removal.run(Operation::Join).await.outcome;
        // An answer that was lost may come late.
        tokio::time::sleep(Duration::from_secs(60)).await;
        if ended == Outcome::Removed { Ok(()) } else { Err(ended) }
    })
}

#[test]
fn only_the_chosen_member_goes_whatever_fails() {
    let (mut gone, mut kept) = (0, 0);
    for seed in 0..400 {
        let version = VERSIONS[seed as usize % VERSIONS.len()];
        let names: Vec<String> = (1..=3).map(|n| format!("node-{n}")).collect();
        let world = World::of(version, 3, Faults::random(seed, &names));
        let ended = removed(&world, 3, Some(Incident::Crash(world.simulation.voter(3))));
        let (before, now) = (world.simulation.baseline(), world.simulation.members());
        let lost: Vec<_> = before.members.iter().filter(|m| now.get(m.id).is_none()).map(|m| m.name.clone()).collect();
        let context = format!("seed {seed}: {ended:?}, lost {lost:?}\n{}", world.story());
        match ended {
            Ok(()) => {
                assert_eq!(lost, [world.simulation.voter(3)], "{context}");
                gone += 1;
            }
            Err(_) => {
                assert!(lost.is_empty() || lost == [world.simulation.voter(3)], "{context}");
                kept += 1;
            }
        }
        assert_eq!(world.simulation.lock_holder().filter(|run| run == "removal"), None, "{context}");
    }
    assert!(gone > 100 && kept > 0, "{gone} removed, {kept} not");
}

#[test]
fn a_removal_without_an_answer_is_found_out() {
    for fault in [Fault::AnswerLost, Fault::ConnectionLost, Fault::AppliedLate(Duration::from_secs(12))] {
        let world = World::of(VERSIONS[3], 3, Faults::none().at(Op::Remove, 1, fault));
        assert_eq!(removed(&world, 2, None), Ok(()), "{fault:?}\n{}", world.story());
        assert_eq!(world.simulation.members().members.len(), 2);
    }
}

#[test]
fn a_cluster_that_would_stop_keeps_its_member() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let ended = removed(&world, 2, Some(Incident::Crash(world.simulation.voter(3))));
    assert_eq!(ended, Err(Outcome::CheckRefused), "{}", world.story());
    assert!(world.simulation.at_baseline());
    let left = virtually(observe_led(&*world.cluster(), &world.simulation.endpoints()));
    assert_eq!(left.expect("it has a leader").voters().count(), 3);
}

/// One voter answers before the election ends, and the other one after it.
#[test]
fn a_voter_that_answered_during_the_election_does_not_count_as_failed() {
    for late_call in 1..=30 {
        let world =
            World::of(VERSIONS[3], 3, Faults::none().at(Op::Status, late_call, Fault::Delay(Duration::from_secs(2))));
        let view = virtually(async {
            world.simulation.incident(Incident::CrashLeader);
            tokio::time::sleep(Duration::from_secs(1)).await;
            observe_led(&*world.cluster(), &world.simulation.endpoints()).await
        });
        assert_eq!(view.expect("it has a leader").healthy_voters(), 2, "call {late_call}\n{}", world.story());
    }
}

#[test]
fn a_voter_that_never_hears_of_the_leader_counts_as_failed() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let ended = removed(&world, 2, Some(Incident::Split(vec![world.simulation.voter(3)])));
    assert_eq!(ended, Err(Outcome::CheckRefused), "{}", world.story());
    assert!(world.simulation.at_baseline());
}

/// A run removes a learner that runs if an operator asks for it, but not as an eviction, and not after Ctrl-C.
#[test]
fn a_run_removes_only_on_its_condition() {
    for (condition, runs, interrupted, outcome) in [
        (RemovalCondition::StillDown, true, false, Outcome::Removed),
        (RemovalCondition::StillDown, true, true, Outcome::Interrupted),
        (RemovalCondition::StillAbsent, true, false, Outcome::CheckRefused),
        (RemovalCondition::StillAbsent, false, false, Outcome::Removed),
    ] {
        let mut world = crate::watch::standing_by(VERSIONS[3]);
        if !runs {
            world.simulation.incident(Incident::CrashNewcomer);
            world.wait(Duration::from_secs(60));
        }
        world.forget_the_run();
        let member = world.simulation.members().learners().next().cloned().expect("it stands by");
        world.choose_removal(member, condition);
        let interrupt = Interrupt::default();
        let at_the_lock = async {
            while interrupted && !interrupt.undo.is_cancelled() {
                tokio::time::sleep(Duration::from_micros(100)).await;
                world.simulation.lock_holder().inspect(|_| interrupt.undo.cancel());
            }
        };
        let (ended, ()) =
            virtually(async { tokio::join!(world.interruptible(Operation::Join, interrupt.clone()), at_the_lock) });
        assert_eq!(ended.outcome, outcome, "{condition:?}: {ended:?}");
        assert_eq!(world.simulation.removed().len(), usize::from(outcome == Outcome::Removed));
        assert_eq!(world.simulation.lock_holder(), None);
    }
}

/// The operator has agreed to the removal of a voter that was down. A backup may have taken minutes since.
#[test]
fn a_voter_that_was_chosen_as_down_stays_if_it_is_back() {
    for (condition, outcome) in
        [(RemovalCondition::StillDown, Outcome::CheckRefused), (RemovalCondition::Always, Outcome::Removed)]
    {
        let mut world = World::of(VERSIONS[3], 3, Faults::none());
        let member = world.simulation.members().voters().last().cloned().expect("there are three");
        world.choose_removal(member, condition);
        assert_eq!(virtually(world.run(Operation::Join)).outcome, outcome);
    }
}
