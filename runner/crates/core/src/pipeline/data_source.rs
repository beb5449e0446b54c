//! Makes sure that a new member gets the data that the cluster keeps. A learner gets its data from the leader.

use super::backoff::{Backoff, observed};
use super::proof::{Proof, VoterChange, prove};
use super::run::Run;
use crate::cluster::View;
use crate::cluster::same_data::{Agreement, Disagreement, compare_voters};
use crate::diagnosis::explain_disagreement;
use crate::message::Message;
use crate::terms::{Outcome, Step};
use crate::{Failure, Finding};

/// Returns an error if the voters that stay have different data. Any of them may lead while the learner catches up.
pub(super) async fn compare(run: &mut Run, view: &View) -> Result<Option<Finding>, Failure> {
    let mut backoff = Backoff::new(Step::Check, run.plan.limits.timeouts.add);
    let mut staying = run.staying(view);
    let cluster = run.services.cluster.clone();
    loop {
        match run.unless_interrupted(compare_voters(&*cluster, &staying)).await? {
            Agreement::Same => return Ok(None),
            Agreement::Different(found) => {
                // The proof before the promotion compares the member lists.
                let mut of_keys = found.iter().filter(|it| matches!(it, Disagreement::Revisions { .. }));
                let Some(cause) = of_keys.next().map(explain_disagreement) else { return Ok(None) };
                return Ok(Some(
                    Finding::error(cause.code, cause.message).with_remedy(Message::join(&cause.next_steps, "; ")),
                ));
            }
            Agreement::Unknown => {}
        }
        // Such a client has warned that it cannot tell.
        if let Ok(leader) = view.membership_endpoint()
            && cluster.read_linearizable_revision(leader).await == Ok(None)
        {
            return Ok(None);
        }
        backoff.wait(run, "cannot compare the voters' data: a voter does not answer, or the members are changing").await?;
        let view = observed(run, Step::Check).await?;
        staying = run.staying(&view);
    }
}

/// Takes the leadership from the voter that is replaced, whose data may be the reason. The only voter keeps it.
pub(super) async fn move_leadership(run: &mut Run) -> Result<(), Failure> {
    let Some(old) = run.leaves_last().map(|old| old.id) else { return Ok(()) };
    let mut backoff = Backoff::new(Step::AddLearner, run.plan.limits.timeouts.add);
    loop {
        let view = observed(run, Step::AddLearner).await?;
        if view.leader.is_some_and(|leader| leader != old) || view.voters().all(|voter| voter.member.id == old) {
            return Ok(());
        }
        let change = VoterChange { leaves: Some(old), joins: None, successor: None };
        let proof = prove(&*run.services.cluster, &view, change).await;
        run.view = None;
        match proof {
            Ok(Proof::Given { .. }) => return Ok(()),
            Ok(Proof::Missing { reason } | Proof::OneWay { reason }) => backoff.wait(run, &reason).await?,
            Ok(Proof::Refused { reason }) => return Err(Failure::new(Outcome::CheckRefused, reason)),
            Ok(Proof::Diverged(failure)) => return Err(failure),
            Err(error) => backoff.wait_out(run, "cannot move the leadership", &error).await?,
        }
    }
}
