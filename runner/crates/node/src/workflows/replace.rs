//! Joins this node in the place of another member.

use runner_core::Failure;
use runner_core::cluster::View;
use runner_core::pipeline::{Replaced, Trial, find_member, is_listed, observe_led, plan_replacement};
use runner_core::policy::change::ChangeKind;
use runner_core::terms::Outcome;
use runner_core::workflow::{Join, Workflow};

use super::history::check_was_member;
use super::join::Prepared;
use crate::host::Host;
use crate::request::join::JoinRequest;
use crate::run::RunOrder;

/// Which member is to be replaced, and how.
pub struct ReplacementRequest {
    pub join: JoinRequest,
    /// The name or id of the member that leaves.
    pub old: String,
    /// Whether the operator has agreed already.
    pub yes: bool,
    /// Whether this node only joins if the cluster's history shows that the old member has left.
    pub may_have_left: bool,
    pub is_dry_run: bool,
    /// Whether the dry run is about another machine.
    pub is_for_other_node: bool,
    /// Whether a working member may leave although the endpoint of the Kubernetes API needs it.
    pub ignores_api_endpoint: bool,
}

/// Replaces the member, and shows how that ended.
pub async fn run(request: &ReplacementRequest, host: &dyn Host) -> Result<Outcome, Failure> {
    request.join.warn_if_insecure(host);
    if request.is_for_other_node {
        let mut node = request.join.prepare_for_other_node(host).await?;
        // The endpoint can be moved between a dry run for another node and its join.
        node.settings.endpoint_check = None;
        let join = choose_join(request, node.to_order(), host).await?;
        return node.to_order().check(Trial::DryRun(Workflow::Join(join)), host).await;
    }

    let mut prepared = prepare_this_node(request, host).await?;
    if request.ignores_api_endpoint {
        prepared.setup.run.endpoint_check = None;
    }
    prepared.join = choose_join(request, prepared.to_order(), host).await?;
    if request.is_dry_run {
        return prepared.dry_run(host).await;
    }
    prepared.execute(host).await
}

/// Returns the join in the place of the old member, or a plain one if `--if-present` allows that.
async fn choose_join(request: &ReplacementRequest, order: RunOrder<'_>, host: &dyn Host) -> Result<Join, Failure> {
    let view = observe_led(&*order.connect(host)?, &order.plan.endpoints).await?;
    if request.may_have_left && has_left(order, &view, &request.old)? {
        check_was_member(&*order.connect(host)?, &view, &request.old).await?;
        let members: Vec<_> = view.members.iter().map(|seen| seen.member.label()).collect();
        let text = format!("there is no {} to replace, so this node only joins {}", request.old, members.join(", "));
        host.say_cleaned(&text);
        return Ok(Join::default());
    }
    let replaced = confirm_replacement(order, &view, &request.old, |_| request.yes || request.is_dry_run, host).await?;
    Ok(Join { replaces: Some(replaced), ..Join::default() })
}

async fn prepare_this_node(request: &ReplacementRequest, host: &dyn Host) -> Result<Prepared, Failure> {
    match request.join.prepare(!request.is_dry_run, host.defaults(), host).await {
        Ok(prepared) => Ok(prepared),
        // With etcdctl, people replace a member from a healthy node.
        Err(mut failure) if host.defaults().data_dir.join("member").is_dir() => {
            failure
                .hints
                .insert(0, "this node has a member's data: if it is not the new node, run the command there".into());
            Err(failure)
        }
        Err(failure) => Err(failure),
    }
}

/// Whether no member has this name or id, except for a successor of the same name on this node.
fn has_left(order: RunOrder<'_>, view: &View, old: &str) -> Result<bool, Failure> {
    let own = order.state.read_member_id()?;
    let mut others = view.clone();
    others.members.retain(|seen| !(Some(seen.member.id) == own && seen.member.name == old && seen.status.is_ok()));
    Ok(!old.is_empty() && !is_listed(&others, old))
}

/// Finds the member that is to leave, and checks that it may. Then asks, unless the operator `agrees` already. Changes
/// nothing.
pub(crate) async fn confirm_replacement(
    order: RunOrder<'_>,
    view: &View,
    old: &str,
    agrees: impl Fn(&Replaced) -> bool,
    host: &dyn Host,
) -> Result<Replaced, Failure> {
    let cluster = order.connect(host)?;
    let seen = find_member(view, old)
        .map_err(|missing| missing.hint("if it has left already, join this node without replacing a member"))?;
    let (label, id, new) = (seen.member.label(), seen.member.id, &order.plan.name);
    let replaced = plan_replacement(&*cluster, view, id).await?;
    let state_of_it = match replaced.first {
        _ if replaced.member.learner => "is a learner",
        true if seen.status.is_ok() => "answers, but does not work with the leader",
        true => "is down",
        false if view.leader == Some(id) => "is running, and as the leader hands over before it leaves",
        false => "is running",
    };
    let when =
        if replaced.first { format!("right before {new} is added") } else { format!("once {new} is a verified voter") };
    let question = format!("{label} ({id}) {state_of_it}. Remove it permanently, {when}?");
    if !agrees(&replaced) {
        host.report_policy_notes(&order.settings.policy.list_notes(ChangeKind::Replace, &host.defaults().distribution));
        host.confirm_departure(&question, &label, "replace")?;
    }
    Ok(replaced)
}
