//! Promotes a learner that runs on any machine.

use runner_core::cluster::{Cluster, Member, View};
use runner_core::pipeline::{RunPlan, find_member, observe_led};
use runner_core::policy::change::ChangeKind;
use runner_core::terms::Outcome;
use runner_core::workflow::{Initiator, Promotion, Workflow, check_lost_voter, check_promotable};
use runner_core::{Failure, message};

use super::managed_cluster::ManagedCluster;
use crate::host::{Host, Interruptible};
use crate::request::change::ChangeRequest;

/// Which learner is to be promoted, and how.
#[derive(Clone, Copy)]
pub struct PromotionRequest<'a> {
    /// Its name or id.
    pub who: &'a str,
    /// The name or id of the voter that is down, and leaves for the learner.
    pub replaces: Option<&'a str>,
    /// Whether the operator has agreed to that already.
    pub yes: bool,
    pub is_dry_run: bool,
}

/// Promotes the learner, and shows how that ended.
pub async fn run(change: ChangeRequest, request: PromotionRequest<'_>, host: &dyn Host) -> Result<Outcome, Failure> {
    let cluster = change.find(host).await?;
    let client = cluster.trust.connect(host)?;
    let view = observe_led(&*client, &cluster.endpoints).await?;
    let seen = find_member(&view, request.who)?;
    let learner = &seen.member;
    check_promotable(learner, request.replaces.is_some())?;
    if learner.voter() {
        host.report_result(Outcome::Joined, message!("{} is a voter already", learner.label()), false);
        return Ok(Outcome::Joined);
    }
    let to_confirm = if request.yes || request.is_dry_run { None } else { Some(&cluster) };
    let lost_voter = match request.replaces {
        Some(old) => Some(choose_lost_voter(&*client, &view, old, learner, to_confirm, host).await?),
        None => None,
    };

    let plan = RunPlan::for_promotion(seen, cluster.endpoints.clone(), cluster.get_limits());
    let promotion = Promotion::new(seen, lost_voter, Initiator::Operator);
    if request.is_dry_run {
        return cluster.dry_run(&plan, Workflow::Promote(promotion), host).await;
    }
    let listen = || host.listen(Interruptible::Promotion);
    cluster.promote(&plan, promotion, None, listen, host).await
}

/// Returns the voter of this name or id, if it may leave for the learner and the operator agrees.
async fn choose_lost_voter(
    client: &dyn Cluster,
    view: &View,
    who: &str,
    learner: &Member,
    to_confirm: Option<&ManagedCluster>,
    host: &dyn Host,
) -> Result<Member, Failure> {
    let new = learner.label();
    let seen = find_member(view, who).map_err(|missing| {
        missing.hint(format!("if it has left already, run the command without --replace: {new} gets its vote"))
    })?;
    check_lost_voter(client, view, seen, learner).await?;

    if let Some(cluster) = to_confirm {
        cluster.report_policy(ChangeKind::Replace, host);
        let label = seen.member.label();
        let question =
            format!("{label} ({}) is down. Remove it permanently, right before {new} gets its vote?", seen.member.id);
        host.confirm_departure(&question, &label, "replace")?;
    }
    Ok(seen.member.clone())
}
