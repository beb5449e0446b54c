//! Every actor interferes with the promotion of a standby learner, while the runner lives or dies. Then the watcher goes on.

use std::time::Duration;

use runner_core::pipeline::Operation;
use runner_core::workflow::Initiator;
use runner_simulated::rude::Actor;
use runner_simulated::world::{NODE, VERSIONS, World, virtually};
use runner_simulated::{Incident, Moment, When};

use crate::watch::{in_place_of_a_lost_one, standing_by, wanted, watch_and_replace};

/// How many calls lie between two of those at which one actor interferes. Each actor begins with another call.
const STEP: usize = 17;

/// Repairs what was hurt, except a voter that was lost before.
pub(crate) fn heal(world: &World, voters: usize) {
    for incident in [Incident::Heal, Incident::Thaw, Incident::Show, Incident::RestartNewcomer] {
        world.simulation.incident(incident);
    }
    for voter in 1..=voters {
        world.simulation.incident(Incident::Restart(world.simulation.voter(voter)));
    }
}

/// Whether this actor takes the learner away for good.
fn takes_the_learner(actor: Actor) -> bool {
    matches!(actor, Actor::Removes | Actor::Rejoins | Actor::Wipes)
}

/// A world with a standby learner of three voters. Its next run makes the learner the fourth.
fn with_a_free_place(version: &str) -> World {
    let mut world = standing_by(version);
    world.forget_the_run();
    world.choose_promotion(None, Initiator::Watcher { max_voters: 4 });
    world.plan_mut().run = "run-2".to_owned();
    world
}

/// Lets every actor interfere at many calls of the next run in such a world, of whose voters `stay` stay. `voters` are wanted
/// in the end. Returns the number of schedules, and in how many of them the learner got its vote.
fn meddle(world_of: fn(&str) -> World, stay: usize, voters: usize) -> (usize, usize) {
    let (mut schedules, mut promoted) = (0, 0);
    for (number, actor) in Actor::ALL.into_iter().enumerate() {
        for (dies, version) in [(false, VERSIONS[number % 4]), (true, VERSIONS[(number + 2) % 4])] {
            for call in (1 + number % STEP..).step_by(STEP) {
                let mut world = world_of(version);
                let before = world.simulation.calls();
                let lost = world.leaving_member().map(|lost| lost.id);
                for incident in actor.incidents(stay) {
                    world.simulation.schedule(When::AnyCall(before as usize + call), incident);
                }
                let ended = virtually(async {
                    match dies {
                        true => world.run_until_crash(Operation::Join, before + call as u64, Moment::After).await,
                        false => Some(world.run(Operation::Join).await),
                    }
                });
                let context = format!("{actor:?} at call {call} on {version}, runner dies: {dies}, ended: {ended:?}");
                // One more loss costs the quorum only where one of three voters was down already.
                let most = usize::from(lost.is_none());
                assert!(
                    actor.voters_taken(stay) > most || world.simulation.quorum_lost().is_zero(),
                    "{context}\n{}",
                    world.story()
                );
                let over = world.simulation.calls() < before + call as u64;
                world.wait(Duration::from_secs(20));
                heal(&world, stay);
                let (said, _) = virtually(watch_and_replace(&mut world, wanted(voters), Duration::from_secs(10 * 60)));

                assert_eq!(world.check_changes(), Ok(()), "{context}\n{}", world.story());
                let (list, removed) = (world.simulation.members(), world.simulation.removed());
                let stays =
                    |id| world.simulation.baseline().members.iter().any(|member| member.id == id && Some(id) != lost);
                assert!(!removed.iter().any(|id| stays(*id)), "{context}: {removed:?}\n{}", world.story());
                let votes = list.voters().any(|member| member.name == NODE);
                assert!(votes || takes_the_learner(actor), "{context}: it has no vote: {said:#?}\n{}", world.story());
                schedules += 1;
                promoted += usize::from(votes && lost.is_none_or(|lost| removed.contains(&lost)));
                if over {
                    break;
                }
            }
        }
    }
    (schedules, promoted)
}

#[test]
fn a_learner_takes_a_lost_voters_place_whoever_meddles() {
    let (schedules, replaced) = meddle(|version| in_place_of_a_lost_one(version, 3, 1), 2, 3);
    assert!(schedules > 50 && replaced > schedules / 2, "{replaced} of {schedules}");
}

#[test]
fn a_learner_takes_a_free_place_whoever_meddles() {
    let (schedules, promoted) = meddle(with_a_free_place, 3, 4);
    assert!(schedules > 50 && promoted > schedules / 2, "{promoted} of {schedules}");
}
