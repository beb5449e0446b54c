//! The last words of a promotion that fails. It has no journal on disk, so no hint may send the
//! operator to `runner resume` or `runner rollback`, which would work on some join of that node.

use std::time::Duration;

use runner_core::cluster::Reason;
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Conclusion, Operation};
use runner_core::policy::Verdict;
use runner_core::terms::{OnApprovalTimeout, Outcome};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Incident, Op, When};

use crate::watch::standing_by;

const RETRY_HINT: &str = "`runner promote newcomer` tries again";

fn promote(prepare: impl FnOnce(&mut World)) -> Conclusion {
    let mut world = standing_by(VERSIONS[3]);
    world.forget_the_run();
    prepare(&mut world);
    virtually(world.run(Operation::Join))
}

#[test]
fn approval_timeout_offers_only_a_retry() {
    let conclusion = promote(|world| {
        world.plan_mut().limits.on_approval_timeout = OnApprovalTimeout::Leave;
        world.plan_mut().limits.timeouts.approval = Duration::from_secs(1);
        let later = Verdict::Wait { reason: "later".to_owned(), retry_after: None };
        world.verdicts().promotion.lock().unwrap().extend(std::iter::repeat_n(later, 100));
    });
    assert_eq!(conclusion.outcome, Outcome::Stuck, "{conclusion:?}");
    assert_eq!(conclusion.hints.plain(), [RETRY_HINT]);
}

#[test]
fn unverified_voter_offers_only_a_retry() {
    let conclusion = promote(|world| world.simulation.schedule(When::Call(Op::Promote, 1), Incident::CrashNewcomer));
    assert!(conclusion.message.plain().starts_with("the member is a voter, but could not be verified"), "{conclusion:?}");
    assert_eq!(conclusion.hints.plain(), [RETRY_HINT]);
}

/// That advice names `runner start`, but for the other voters' nodes.
#[test]
fn lost_quorum_keeps_its_advice() {
    let conclusion = promote(|world| world.simulation.incident(Incident::Refuse(Op::MemberList, Reason::NoLeader)));
    assert!(conclusion.hints.iter().any(|hint| hint.plain().contains("bring voters back first")), "{conclusion:?}");
}
