//! Members that begin with a copy: killed at every call, with every fault, and with defective copies.

use std::time::Duration;

use runner_core::cluster::Reason;
use runner_core::event::EventKind;
use runner_core::pipeline::{JoinLock, Operation};
use runner_core::terms::{Outcome, Seed, Step};
use runner_simulated::world::{World, virtually};
use runner_simulated::{Builder, Fault, Faults, Incident, Miscopy, Moment, MutationKind, Op, Simulation, When};
use tokio::time::Instant;

/// The versions whose members can begin with a copy.
const VERSIONS: [&str; 2] = ["3.6.16", "3.7.3"];

/// A cluster in which a member that is caught up by snapshot serves clients 7 s late.
fn world(version: &str, voters: usize, faults: Faults) -> World {
    let builder = Simulation::builder().version(version).voters(voters).write_rate(200).publish_stall(true);
    World::new(builder.faults(faults).seed(7)).seeded(Seed::Always)
}

fn copied_wrong(miscopy: Miscopy) -> Faults {
    Faults::none().when(When::Call(Op::Copy, 1), Incident::Miscopies(miscopy))
}

/// Whether a finding with this code was emitted.
fn told(world: &World, what: &str) -> bool {
    world.events().iter().any(|event| matches!(&event.kind, EventKind::Finding { code, .. } if code == what))
}

#[test]
fn no_snapshot_no_wait() {
    for version in VERSIONS {
        for voters in [1, 2, 3, 5] {
            let world = world(version, voters, Faults::none());
            virtually(async {
                let began = Instant::now();
                let conclusion = world.run(Operation::Join).await;
                assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
                assert!(began.elapsed() < Duration::from_secs(2), "{:?}", began.elapsed());
            });
            assert!(world.must_be_whole(version));
            assert_eq!(world.simulation.quorum_lost(), Duration::ZERO);
            assert_eq!(world.simulation.count(Op::Compare), 1);
            assert!(!told(&world, "copy-overtaken"));
            assert_eq!(world.simulation.count(Op::Stop), 0, "nobody was restarted");
        }
    }
}

#[test]
fn a_member_that_has_loaded_its_data_is_noticed_at_once() {
    for loads in (3_000..=3_500).step_by(100).map(Duration::from_millis) {
        let builder = Simulation::builder().version("3.7.3").voters(3).write_rate(200).seed(7);
        let world = World::new(builder.start_delays(Duration::from_millis(20), loads)).seeded(Seed::Always);
        assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined, "{}", world.story());
        let events = world.events();
        let took = events.iter().find_map(|event| match &event.kind {
            EventKind::StepFinished { step: Step::StartMember, duration, .. } => Some(*duration),
            _ => None,
        });
        let late = took.expect("it was started") - loads;
        assert!(late < Duration::from_millis(60), "{loads:?}: {late:?} late");
    }
}

/// Kills the runner in every call of a run in such a world, resumes or rolls back, and judges the result.
fn killed_everywhere(what: &str, world: &dyn Fn() -> World) {
    let undisturbed = world();
    virtually(undisturbed.run(Operation::Join));
    for k in 1..=undisturbed.simulation.calls() {
        for (moment, next) in [Moment::Before, Moment::After]
            .into_iter()
            .flat_map(|moment| [Operation::Resume, Operation::Rollback].map(|next| (moment, next)))
        {
            let world = world();
            let context = format!("{what}, killed {moment:?} call {k}, then {next:?}");
            let before = virtually(async {
                let died = world.run_until_crash(Operation::Join, k, moment).await.is_none();
                let before = world.events().len();
                if died && world.unfinished() {
                    let conclusion = world.run(next).await;
                    if next == Operation::Resume {
                        assert_eq!(conclusion.outcome, Outcome::Joined, "{context}: {conclusion:?}\n{}", world.story());
                    }
                }
                before
            });
            assert!(!world.unfinished() || next == Operation::Rollback, "{context}");
            world.must_be_whole(&context);
            assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}\n{}", world.story());
            let later = &world.events()[before..];
            let promised = later.iter().any(|e| matches!(&e.kind, EventKind::Finding { code, .. } if code == "copy-first"));
            let copied = later.iter().any(|e| matches!(e.kind, EventKind::StepStarted { step: Step::Copy }));
            assert!(copied || !promised, "{context}: it says that it copies, and does not");
        }
    }
}

#[test]
fn killed_in_every_call_then_resumed_or_rolled_back() {
    killed_everywhere("3.6.16", &|| world("3.6.16", 3, Faults::none()));
    killed_everywhere("3.7.3", &|| world("3.7.3", 1, Faults::none()));
    killed_everywhere("where it pays", &|| world("3.7.3", 3, Faults::none()).seeded(Seed::Auto));
}

#[test]
fn a_wrong_term_is_noticed_and_joined_without_the_copy() {
    for (version, voters) in VERSIONS.into_iter().flat_map(|version| [1, 2, 3].map(|voters| (version, voters))) {
        let world = world(version, voters, copied_wrong(Miscopy::Term));
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
        assert!(told(&world, "copy-given-up"));
        assert!(world.must_be_whole(version));
        assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{}", world.story());
        let changes: Vec<MutationKind> = world.simulation.mutations().iter().map(|m| m.kind).collect();
        use MutationKind::{Added, Promoted, Removed};
        assert_eq!(changes, [Added, Removed, Added, Promoted]);
    }
}

#[test]
fn a_wrong_term_and_a_runner_that_is_killed_at_every_call() {
    killed_everywhere("a wrong term", &|| world("3.7.3", 1, copied_wrong(Miscopy::Term)));
}

#[test]
fn other_data_is_never_promoted() {
    for voters in [1, 3] {
        let world = world("3.7.3", voters, copied_wrong(Miscopy::Data));
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::RolledBack, "{conclusion:?}\n{}", world.story());
        assert!(conclusion.message.contains("data differs from that of"), "{conclusion:?}");
        assert!(!world.must_be_whole("other data"));
    }
}

/// One voter silently holds other data: a newcomer that was copied from it is compared with another voter, and does not
/// join.
#[test]
fn a_copy_of_a_voter_that_differs_is_never_promoted() {
    let mut undone = 0;
    for (voters, diverged) in (2..=5).flat_map(|voters| (1..=voters).map(move |diverged| (voters, diverged))) {
        let context = format!("node-{diverged} of {voters}");
        let world = world("3.7.3", voters, Faults::none());
        world.simulation.incident(Incident::Diverges(format!("node-{diverged}")));
        let conclusion = virtually(world.run(Operation::Join));
        let joined = conclusion.outcome == Outcome::Joined;
        assert!(
            joined || conclusion.message.contains("data differs from that of"),
            "{context}: {conclusion:?}\n{}",
            world.story()
        );
        assert!(!joined || voters > 2, "{context}: of two, nobody knows which is right");
        assert_eq!(world.must_be_whole(&context), joined);
        undone += usize::from(!joined);
    }
    assert_eq!(undone, 2 * 4, "of each cluster the one that was copied from, and the one that was compared with");
}

/// A member that reads all of its data does not answer: neither it nor the voter may be taken for dead, and no member
/// is asked twice.
#[test]
fn a_comparison_that_lasts_is_no_stall() {
    for (seconds, voters) in [1, 60, 90].into_iter().flat_map(|seconds| [1, 3].map(|voters| (seconds, voters))) {
        let builder = Simulation::builder().version("3.7.3").voters(voters).write_rate(200).publish_stall(true);
        let world = World::new(builder.hash_takes(Duration::from_secs(seconds)).seed(7)).seeded(Seed::Always);
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::Joined, "{seconds} s: {conclusion:?}\n{}", world.story());
        assert_eq!(world.simulation.count(Op::Stop), 0, "{seconds} s: nobody was restarted");
        // Beyond some time the voter would be silent for too long: it is not asked to compare, and a finding says so.
        assert_eq!(world.simulation.count(Op::Compare), usize::from(seconds == 1), "{seconds} s");
        assert_eq!(told(&world, "not-compared"), seconds != 1);
        assert!(world.must_be_whole("a long comparison"));
    }
}

/// The leader sends its whole database all the same.
#[test]
fn a_copy_that_is_older_than_the_log_costs_a_snapshot() {
    let builder = Simulation::builder().version("3.7.3").voters(3).write_rate(3_000).db_size(400_000_000);
    let world = World::new(builder.seed(7)).seeded(Seed::Always);
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
    assert!(told(&world, "copy-old") && told(&world, "copy-overtaken"), "{}", world.story());
    assert!(world.must_be_whole("an old copy"));
}

#[test]
fn every_call_fails_once_or_loses_its_answer() {
    let faults = [
        Fault::Fail(Reason::Unreachable),
        Fault::AnswerLost,
        Fault::AppliedLate(Duration::from_secs(6)),
        Fault::DelayAnswer(Duration::from_secs(3)),
    ];
    for (version, voters) in [("3.6.16", 1), ("3.7.3", 3)] {
        for op in Op::SEEDER.iter().chain(Op::MUTATIONS) {
            for (nth, fault) in (1..=3).flat_map(|nth| faults.map(|fault| (nth, fault))) {
                let world = world(version, voters, Faults::none().at(*op, nth, fault));
                let context = format!("{version}, {op:?} {nth} {fault:?}");
                let conclusion = virtually(async {
                    let conclusion = world.run(Operation::Join).await;
                    if !world.unfinished() {
                        return Some(conclusion);
                    }
                    assert!(!conclusion.hints.is_empty(), "{context}: {conclusion:?}");
                    world.run(Operation::Rollback).await;
                    None
                });
                match conclusion {
                    Some(conclusion) => world.must_tell_the_truth(&conclusion, &context),
                    None => drop(world.must_be_whole(&context)),
                }
            }
        }
    }
}

/// Runs a join that may begin with a copy. Returns the finding about that choice, or `None` if there was nothing to
/// choose.
fn chosen(builder: Builder) -> (World, Option<String>) {
    let world = World::new(builder.publish_stall(true).seed(7)).seeded(Seed::Auto);
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
    assert!(world.must_be_whole("chosen"));
    let told = world.events().into_iter().filter_map(|event| match event.kind {
        EventKind::Finding { code, message, .. } if code == "copy-first" || code == "no-copy" => Some(message),
        _ => None,
    });
    let mut told: Vec<String> = told.collect();
    assert!(told.len() < 2, "{told:?}");
    (world, told.pop())
}

#[test]
fn a_copy_is_made_where_it_will_be_of_use() {
    let cluster = |version: &str, rate: u64, size: u64| {
        Simulation::builder().version(version).voters(3).write_rate(rate).db_size(size)
    };
    let copies = |world: &World| world.simulation.count(Op::Copy);
    for version in VERSIONS {
        let (world, told) = chosen(cluster(version, 200, 400_000_000));
        assert_eq!((copies(&world), world.simulation.count(Op::Seed)), (1, 1), "it is made and used");
        let told = told.expect("it is told");
        assert_eq!(told, "copying node-2's database first (381.5 MiB, at up to 95.4 MiB a second)");

        let (world, told) = chosen(cluster(version, 200, 400_000_000).without_copy_rate());
        assert_eq!((copies(&world), told), (0, None), "the leader sends the data");
    }
    let (world, _) = chosen(cluster("3.7.3", 700, 400_000_000));
    assert_eq!(world.simulation.count(Op::Seed), 1, "the whole log counts");
    let (world, _) = chosen(cluster("3.7.3", 2_000, 400_000_000));
    assert_eq!((copies(&world), world.simulation.count(Op::Seed)), (1, 0), "it would be too old, and is given up");
    let (world, told) = chosen(cluster("3.5.35", 200, 20_000));
    assert_eq!(copies(&world), 0);
    assert!(told.expect("it is told").ends_with("--copy-rate does not limit that"));
}

/// A copy that is made in any case needs no estimate, so that a failed estimate cannot refuse the join.
#[test]
fn a_status_that_fails_once_refuses_no_join() {
    for seed in [Seed::Always, Seed::Auto] {
        for nth in 1..=12 {
            let faults = Faults::none().at(Op::Status, nth, Fault::Fail(Reason::Unreachable));
            let world = world("3.7.3", 3, faults).seeded(seed);
            let conclusion = virtually(world.run(Operation::Join));
            assert_eq!(conclusion.outcome, Outcome::Joined, "{seed:?}, status {nth}: {conclusion:?}\n{}", world.story());
            assert!(world.must_be_whole("a status that fails"));
        }
    }
}

/// A failure of something that the join does not need must not fail the join.
#[test]
fn a_copy_that_is_not_needed_holds_up_nobody() {
    for fault in [Fault::Fail(Reason::Unreachable), Fault::AnswerLost] {
        let faults = (1..=9).fold(Faults::none(), |faults, nth| faults.at(Op::Copy, nth, fault));
        let world = World::new(Simulation::builder().version("3.7.3").voters(3).write_rate(200).faults(faults).seed(7));
        let world = world.seeded(Seed::Auto);
        let conclusion = virtually(world.run(Operation::Join));
        assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
        assert!(told(&world, "copy-given-up") && !told(&world, "copy-unused"));
        assert!(world.must_be_whole("a copy that fails"));
    }
}

/// Another run holds the lock for longer than the leader keeps its log: a copy that no longer saves time is used only
/// if the plan demands it.
#[test]
fn a_copy_that_has_grown_old_in_the_queue() {
    for (seed, used, code) in [(Seed::Auto, 0, "copy-unused"), (Seed::Always, 1, "copy-old")] {
        let world = World::new(Simulation::builder().version("3.7.3").voters(3).write_rate(1_000).seed(7)).seeded(seed);
        let conclusion = virtually(async {
            let other = world.simulation.lock("another-run", "another-node");
            JoinLock::try_acquire(&*other, &world.simulation.endpoints()[0]).await.unwrap();
            let release = async {
                tokio::time::sleep(Duration::from_secs(20)).await;
                other.release(&world.simulation.endpoints()[0]).await.unwrap();
            };
            tokio::join!(world.run(Operation::Join), release).0
        });
        assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
        assert_eq!((world.simulation.count(Op::Copy), world.simulation.count(Op::Seed)), (1, used), "{seed:?}");
        assert!(told(&world, code), "{}", world.story());
        assert!(world.must_be_whole("an old copy"));
    }
}

/// Clients begin to write when the copy begins: the run does not wait for the end of the copy.
#[test]
fn a_copy_that_has_become_too_old_is_given_up() {
    let faults = Faults::none().when(When::Call(Op::Copy, 1), Incident::WriteRate(5_000));
    let builder = Simulation::builder().version("3.7.3").voters(3).write_rate(10).db_size(6_000_000_000).faults(faults);
    let world = World::new(builder.seed(7)).seeded(Seed::Auto);
    virtually(async {
        let began = Instant::now();
        let copying = async {
            while !told(&world, "copy-given-up") {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            conclusion = world.run(Operation::Join) => panic!("{conclusion:?}\n{}", world.story()),
            () = copying => {}
        }
        assert!(began.elapsed() < Duration::from_secs(6), "{:?}", began.elapsed());
    });
}

/// At its first rate, the copy would leave the member 5,850 entries behind. It is given up only if that rate stays.
#[test]
fn a_copy_that_begins_slowly_is_kept_if_it_gets_faster() {
    for (later_kilobytes, copies_used) in [(70_000, 1), (40_000, 0)] {
        let faults = Faults::none().when(When::Call(Op::Copy, 1), Incident::CatchUpRate(40_000));
        let builder = Simulation::builder().version("3.7.3").voters(3).write_rate(300).db_size(700_000_000);
        let world = World::new(builder.faults(faults).seed(7)).seeded(Seed::Auto);
        let change_rate = async {
            while world.simulation.count(Op::Copy) == 0 {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            tokio::time::sleep(Duration::from_secs(3)).await;
            world.simulation.incident(Incident::CatchUpRate(later_kilobytes));
        };
        let (conclusion, ()) = virtually(async { tokio::join!(world.run(Operation::Join), change_rate) });
        assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
        assert_eq!(world.simulation.count(Op::Seed), copies_used, "{}", world.story());
        assert_eq!(told(&world, "copy-given-up"), copies_used == 0, "{}", world.story());
    }
}

/// Whatever else goes wrong, and wherever the runner dies: no member with a defective copy gets a vote.
#[test]
fn nobody_is_promoted_with_a_wrong_copy() {
    for seed in 0..3_000 {
        let (voters, miscopy) = ([1, 2, 3, 5][seed as usize % 4], [Miscopy::Term, Miscopy::Data][seed as usize / 4 % 2]);
        let names: Vec<String> = (1..=voters).map(|n| format!("node-{n}")).collect();
        let faults = Faults::random(seed, &names).and_of(seed, Op::SEEDER);
        let faults = faults.when(When::Call(Op::Copy, 1), Incident::Miscopies(miscopy));
        let world = world("3.7.3", voters, faults);
        virtually(async {
            let dies = world.run_until_crash(Operation::Join, 1 + seed % 199, Moment::After).await.is_none();
            if dies && world.unfinished() {
                world.run(if seed % 3 == 0 { Operation::Rollback } else { Operation::Resume }).await;
            }
            world.mend().await;
        });
        world.must_be_whole(&format!("{seed}, {miscopy:?}"));
    }
}
