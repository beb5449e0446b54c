//! A standby learner, and the promotion of a learner that runs already, whose runner dies in every call.

use std::time::Duration;

use runner_core::message::testing::Plain as _;
use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::terms::{OnApprovalTimeout, Outcome};
use runner_core::workflow::{Initiator, Join, JoinRole, Workflow};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Moment};

fn plan_standby(version: &str) -> World {
    let mut world = World::of(version, 3, Faults::none());
    world.join_mut().role = JoinRole::Standby;
    world
}

/// A world with a standby learner of this node, and no run.
fn standing_by(version: &str) -> World {
    let mut world = plan_standby(version);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::StandingBy);
    world.forget_the_run();
    world.choose_promotion(None, Initiator::Operator);
    world.plan_mut().run = "run-2".to_owned();
    world
}

/// Asserts that the node's member runs, and that nothing of others was touched. Returns whether it is a voter.
fn votes(world: &World, context: &str) -> bool {
    world.others_are_whole().unwrap_or_else(|what| panic!("{context}: {what}\n{}", world.story()));
    let (now, before) = (world.simulation.members(), world.simulation.baseline());
    let new: Vec<_> = now.members.iter().filter(|m| before.get(m.id).is_none()).collect();
    assert_eq!((new.len(), world.simulation.removed().len()), (1, 0), "{context}: {new:?}\n{}", world.story());
    assert!(world.simulation.runs(&world.plan().name), "{context}: it does not run");
    assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
    new[0].voter()
}

#[test]
fn a_standby_learner_gets_no_vote_wherever_its_runner_dies() {
    for version in VERSIONS {
        for k in 1.. {
            let (world, context) = (plan_standby(version), format!("{version}, killed after call {k}"));
            let ended = virtually(world.run_until_crash(Operation::Join, k, Moment::After));
            let conclusion = match ended.clone() {
                Some(conclusion) => conclusion,
                None => virtually(world.run(Operation::Resume)),
            };
            assert_eq!(conclusion.outcome, Outcome::StandingBy, "{context}: {conclusion:?}\n{}", world.story());
            assert!(!votes(&world, &context), "{context}");
            assert_eq!(world.simulation.lock_holder(), None, "{context}");
            if ended.is_some() {
                assert!(k > 20, "{context}: too few calls");
                break;
            }
        }
    }
}

#[test]
fn a_promotion_is_tried_again_wherever_its_runner_dies() {
    for version in VERSIONS {
        for k in 1.. {
            let (mut world, context) = (standing_by(version), format!("{version}, killed after call {k}"));
            let before = world.simulation.calls();
            let ended = virtually(world.run_until_crash(Operation::Join, before + k, Moment::After));
            let conclusion = ended.clone().unwrap_or_else(|| {
                world.forget_the_run();
                world.plan_mut().run = "run-3".to_owned();
                virtually(world.run(Operation::Join))
            });
            assert_eq!(conclusion.outcome, Outcome::Joined, "{context}: {conclusion:?}\n{}", world.story());
            assert!(votes(&world, &context), "{context}");
            if ended.is_some() {
                assert!(k > 20, "{context}: too few calls");
                break;
            }
        }
    }
}

/// A plugin that refuses leaves the learner as it is.
#[test]
fn a_refused_promotion_changes_nothing() {
    let world = standing_by(VERSIONS[2]);
    world.verdicts().promotion.lock().unwrap().push(Verdict::Reject { reason: "no".to_owned() });
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::PluginRefused, "{conclusion:?}");
    assert!(conclusion.message.plain().ends_with("no; nothing was changed"), "{conclusion:?}");
    assert!(!votes(&world, "refused") && world.simulation.lock_holder().is_none());
}

/// A promotion has no journal, so its ends name no command that needs one.
#[test]
fn a_promotion_without_approval_can_be_tried_again() {
    let mut world = standing_by(VERSIONS[2]);
    world.plan_mut().limits.on_approval_timeout = OnApprovalTimeout::Leave;
    world.plan_mut().limits.timeouts.approval = Duration::ZERO;
    world.verdicts().promotion.lock().unwrap().push(Verdict::Wait { reason: "later".to_owned(), retry_after: None });
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::Stuck, "{conclusion:?}");
    assert_eq!(conclusion.hints.plain(), ["`runner promote newcomer` tries again"]);
    assert!(!votes(&world, "not approved") && world.simulation.lock_holder().is_none());
}

/// A standby learner that somebody else promotes meanwhile is verified, and called what it is.
#[test]
fn a_standby_learner_that_others_promote_is_a_voter() {
    let mut world = standing_by(VERSIONS[3]);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    world.forget_the_run();
    world.choose(Workflow::Join(Join { role: JoinRole::Standby, replaces: None }));
    world.plan_mut().run = "run-3".to_owned();
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!((conclusion.outcome, conclusion.message.plain().as_str()), (Outcome::Joined, "newcomer is a voter"));
}

/// Whoever removes the learner meanwhile does not get a new one.
#[test]
fn a_learner_that_is_gone_is_not_added_again() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    world.choose_promotion(None, Initiator::Operator);
    world.plan_mut().run = "run-2".to_owned();
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::RolledBack, "{conclusion:?}");
    assert!(world.simulation.at_baseline(), "{}", world.story());
}
