//! Every actor interferes at every call of `runner remove`, while the command lives or dies. Then it is run again.

use std::time::Duration;

use runner_core::cluster::{Member, quorum};
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::Operation;
use runner_core::terms::Outcome;
use runner_core::workflow::{Removal, RemovalCondition};
use runner_simulated::rude::Actor;
use runner_simulated::world::{NODE, VERSIONS, World, virtually};
use runner_simulated::{By, Incident, Moment, MutationKind, Op, When};

use crate::rude_promotions::heal;
use crate::watch::standing_by;

/// The three voters of the cluster, and the standby learner beside them.
const VOTERS: usize = 3;

/// How many calls a look at this cluster takes at most.
const LOOK: u64 = 5;

/// Who is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Chosen {
    Learner,
    RunningVoter,
    LostVoter,
}

impl Chosen {
    /// Returns a world with this member in it.
    fn world(self, version: &str) -> (World, Member) {
        let world = standing_by(version);
        let last = world.simulation.voter(VOTERS);
        if self == Self::LostVoter {
            world.simulation.incident(Incident::Crash(last.clone()));
            world.wait(Duration::from_secs(10));
        }
        let name = if self == Self::Learner { NODE.to_owned() } else { last };
        let member = world.simulation.members().members.into_iter().find(|member| member.name == name);
        (world, member.expect("it is there"))
    }
}

/// Runs the command to its end, or kills it in this call.
async fn removed(world: &World, run: &str, chosen: &Removal, dies: Option<u64>) -> Option<Result<(), (Outcome, String)>> {
    let mut world = world.beside(run);
    world.choose_removal(chosen.member.clone(), chosen.condition);
    let ended = match dies {
        Some(call) => world.run_until_crash(Operation::Join, call, Moment::After).await?,
        None => world.run(Operation::Join).await,
    };
    Some(if ended.outcome == Outcome::Removed { Ok(()) } else { Err((ended.outcome, ended.problem.message.plain())) })
}

/// Checks that only the chosen member is gone, and that what was said about it is true.
fn judge(world: &World, chosen: &Member, said: Option<&Result<(), (Outcome, String)>>) -> Result<(), String> {
    world.check_changes()?;
    let changes = world.simulation.mutations();
    let mut by_runner = changes.iter().filter(|m| m.kind == MutationKind::Removed && m.by == By::Runner);
    if let Some(other) = by_runner.find(|change| change.id != chosen.id) {
        return Err(format!("removed {}, which nobody had chosen", other.id));
    }
    let there = world.simulation.members().get(chosen.id).is_some();
    match said {
        Some(Ok(())) if there => Err("said that it is gone, and it is there".to_owned()),
        Some(Err((outcome, text))) if !there && *outcome != Outcome::Overtaken && !text.contains("was requested") => {
            let others = changes.iter().any(|m| m.id == chosen.id && m.kind == MutationKind::Removed && m.by != By::Runner);
            if others { Ok(()) } else { Err("said that it stays, and it is gone".to_owned()) }
        }
        _ => Ok(()),
    }
}

/// Whether the removal was requested at this call or so soon after it that no look at the cluster lies between.
fn too_late(world: &World, call: u64) -> bool {
    let calls = world.simulation.trace();
    let sent = calls.iter().find(|made| made.op == Op::Remove).map(|made| made.number);
    let looked = sent.and_then(|sent| calls.iter().rfind(|made| made.op == Op::Status && made.number < sent));
    looked.is_some_and(|last| call + LOOK > last.number)
}

/// Checks that the removal did no harm that a look at the cluster could have prevented.
fn harmless(world: &World, chosen: &Member, actor: Actor, lost: bool) -> Result<(), String> {
    let changes = world.simulation.mutations();
    let of = |kind| changes.iter().position(|change| change.id == chosen.id && change.kind == kind);
    if let (Some(promoted), Some(removed)) = (of(MutationKind::Promoted), of(MutationKind::Removed))
        && promoted < removed
    {
        return Err("the learner had got a vote when it was removed".to_owned());
    }
    let left = VOTERS.saturating_sub(usize::from(lost) + actor.voters_taken(VOTERS - 1));
    if world.simulation.quorum_lost().is_zero() || left < quorum(VOTERS) {
        return Ok(());
    }
    Err(format!("the quorum was lost for {:?}", world.simulation.quorum_lost()))
}

#[test]
fn only_the_chosen_member_goes_whoever_meddles() {
    let (mut schedules, mut gone) = (0, 0);
    for chosen in [Chosen::Learner, Chosen::RunningVoter, Chosen::LostVoter] {
        for (number, actor) in Actor::ALL.into_iter().enumerate() {
            for (dies, version) in [(false, VERSIONS[number % 4]), (true, VERSIONS[(number + 2) % 4])] {
                for call in 1.. {
                    let (world, member) = chosen.world(version);
                    let call = world.simulation.calls() + call;
                    for incident in actor.incidents(VOTERS - 1) {
                        world.simulation.schedule(When::AnyCall(call as usize), incident);
                    }
                    let condition =
                        if chosen == Chosen::LostVoter { RemovalCondition::StillDown } else { RemovalCondition::Always };
                    let agreed = Removal { member: member.clone(), condition };
                    let first = virtually(removed(&world, "first", &agreed, dies.then_some(call)));
                    if world.simulation.calls() < call {
                        break;
                    }
                    let context = format!("{chosen:?}, {actor:?} at call {call} on {version}, dies: {dies}: {first:?}");
                    let check = |ended: Result<(), String>| {
                        ended.unwrap_or_else(|what| panic!("{context}: {what}\n{}", world.story()));
                    };
                    world.wait(Duration::from_secs(60));
                    check(judge(&world, &member, first.as_ref()));
                    if !too_late(&world, call) {
                        check(harmless(&world, &member, actor, chosen == Chosen::LostVoter));
                    }
                    heal(&world, VOTERS - 1);
                    world.wait(Duration::from_secs(20));
                    let again = virtually(removed(&world, "second", &agreed, None));
                    check(judge(&world, &member, again.as_ref()));
                    assert_eq!(world.simulation.lock_holder(), None, "{context}, then {again:?}\n{}", world.story());
                    schedules += 1;
                    gone += usize::from(world.simulation.members().get(member.id).is_none());
                }
            }
        }
    }
    assert!(schedules > 300 && gone > schedules * 9 / 10, "{gone} of {schedules}");
}
