//! The last step before the promotion is a proof: an entry is written, and the learner must be seen to have applied it.
//! Losing the learner before that costs no quorum, even on a cluster that receives no writes.

use std::time::Duration;

use runner_core::cluster::Reason;
use runner_core::code::Code;
use runner_core::event::EventKind;
use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::terms::Outcome;
use runner_simulated::{Fault, Faults, Incident, MutationKind, Op, Simulation, When};

use runner_simulated::world::{NODE, VERSIONS, World, virtually};

use crate::tier::versions_of_tier;

/// A cluster that receives no writes from clients.
fn idle(version: &str, voters: usize, faults: Faults) -> World {
    World::new(Simulation::builder().version(version).voters(voters).write_rate(0).faults(faults).seed(7))
}

/// Lets the plugin ask for three more rounds of waiting.
fn waits(world: &World) {
    let wait = Verdict::Wait { reason: "later".to_owned(), retry_after: Some(Duration::from_secs(1)) };
    world.verdicts().promotion.lock().unwrap().extend(vec![wait; 3]);
}

#[test]
fn whatever_takes_the_learner_away_before_it_has_applied_the_entry_costs_no_quorum() {
    let hurts = || [Incident::CrashNewcomer, Incident::Split(vec![NODE.to_owned()]), Incident::Freeze(NODE.to_owned())];
    let (mut tried, mut late) = (0, 0);
    for version in versions_of_tier() {
        for voters in [1, 2] {
            let calls: Vec<_> = {
                let world = idle(version, voters, Faults::none());
                waits(&world);
                assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
                world.simulation.trace()
            };
            let start = calls.iter().find(|call| call.op == Op::Start).expect("it is started").number;
            let promote = calls.iter().find(|call| call.op == Op::Promote).expect("it is promoted").number;
            for k in start + 1..=promote {
                for hurt in hurts() {
                    let faults = Faults::none().when(When::AnyCall(k as usize), hurt.clone());
                    let world = idle(version, voters, faults);
                    waits(&world);
                    let end = virtually(world.run(Operation::Join));
                    let context = format!("{version}, {voters} voters, {hurt:?} before call {k} of {promote}");
                    let lost = world.simulation.quorum_lost();
                    // Between the applied entry and the completed promotion, the loss of the learner cannot be noticed.
                    let applied = k == promote - 1 && hurt != Incident::CrashNewcomer;
                    if k < promote && !applied {
                        tried += 1;
                        assert_eq!(lost, Duration::ZERO, "{context}: {end:?}\n{}", world.story());
                        world.must_tell_the_truth(&end, &context);
                    } else if voters == 1 {
                        // This case cannot be excluded: one voter becomes two at the moment at which the second is
                        // lost.
                        late += 1;
                        assert_eq!(end.outcome, Outcome::Stuck, "{context}: {end:?}");
                    }
                }
            }
        }
    }
    let versions = versions_of_tier().count();
    assert!(tried > 500 * versions / VERSIONS.len() && late == versions * 5, "{tried} {late}");
}

#[test]
fn a_learner_that_comes_back_is_promoted_after_all() {
    let faults = Faults::none().when(When::Call(Op::Propose, 1), Incident::Split(vec![NODE.to_owned()]));
    let world = idle("3.5.35", 1, faults.when(When::After(Duration::from_secs(20)), Incident::Heal));
    let end = virtually(world.run(Operation::Join));
    assert_eq!(end.outcome, Outcome::Joined, "{end:?}\n{}", world.story());
    let promoted = world.simulation.mutations().iter().find(|m| m.kind == MutationKind::Promoted).map(|m| m.at);
    assert!(promoted.is_some_and(|at| at > Duration::from_secs(20)), "{promoted:?}");
    let told = world.events().iter().any(
        |event| matches!(&event.kind, EventKind::Waiting { reason, .. } if reason.contains("does not apply new entries")),
    );
    assert!(told, "{:?}", world.events());
}

#[test]
fn watching_writes_nothing() {
    let world = idle("3.5.35", 3, Faults::none());
    waits(&world);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    assert_eq!(world.simulation.count(Op::Propose), 1, "one entry, for the proof");
}

#[test]
fn a_leader_that_hands_over_undoes_nothing() {
    for version in VERSIONS {
        for op in [Op::MemberList, Op::Propose, Op::AddLearner, Op::Promote, Op::Acquire, Op::Held, Op::Release, Op::Read] {
            for reason in [Reason::ProposalDropped, Reason::Unknown] {
                for nth in 1..=3 {
                    let world = World::of(version, 3, Faults::none().at(op, nth, Fault::Fail(reason)));
                    let end = virtually(world.run(Operation::Join));
                    let context = format!("{version}, {op:?} {nth} {reason:?}");
                    assert_eq!(end.outcome, Outcome::Joined, "{context}: {end:?}\n{}", world.story());
                    assert!(world.must_be_whole(&context));
                }
            }
        }
    }
}

#[test]
fn a_learner_with_other_keys_or_members_gets_no_vote() {
    let faults = [
        (Incident::LacksKeys(NODE.to_owned()), Code::LearnerDataDiffers),
        (Incident::ListsRemovedVoter(NODE.to_owned()), Code::LearnerMembersDiffer),
    ];
    for (incident, expected) in faults {
        for voters in [1, 3] {
            let world = World::of("3.5.35", voters, Faults::none());
            world.simulation.incident(incident.clone());
            let end = virtually(world.run(Operation::Join));
            assert_eq!(end.outcome, Outcome::CheckRefused, "{incident:?}: {end:?}");
            assert!(!world.must_be_whole("the learner differs"));
            let has_code = |kind: &EventKind| matches!(kind, EventKind::Finding { code, .. } if code == expected.name());
            assert!(world.events().iter().any(|event| has_code(&event.kind)), "{incident:?}: {end:?}");
        }
    }
}
