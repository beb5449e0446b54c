//! Removes a member of a cluster, from any machine.

use runner_core::cluster::View;
use runner_core::cluster::oracle::{MemberChange, Situation};
use runner_core::diagnosis::{Links, OldMembers, RecoveryClient, describe_old, explain_refused_removal};
use runner_core::pipeline::{RunPlan, find_member, is_listed, observe_led};
use runner_core::policy::change::ChangeKind;
use runner_core::terms::Outcome;
use runner_core::workflow::{Removal, RemovalCondition, Workflow, check_removal, choose_removal_condition};
use runner_core::{Failure, message};

use super::managed_cluster::ManagedCluster;
use crate::host::{Host, Interruptible};
use crate::request::change::ChangeRequest;

/// Which member is to be removed, and how.
#[derive(Clone, Copy)]
pub struct RemovalRequest<'a> {
    /// Its name or id.
    pub who: &'a str,
    /// The peer URLs of this node, if its own member is removed.
    pub own_peer_urls: &'a [String],
    /// Whether the operator has agreed already.
    pub yes: bool,
    pub is_dry_run: bool,
    /// Whether the command succeeds if there is no such member.
    pub may_be_absent: bool,
}

/// Removes the member, or takes an old member of a recovery off the cluster's list.
pub async fn run(change: ChangeRequest, request: RemovalRequest<'_>, host: &dyn Host) -> Result<Outcome, Failure> {
    let cluster = change.find(host).await?;
    let view = observe_led(&*cluster.trust.connect(host)?, &cluster.endpoints).await?;
    if !is_listed(&view, request.who) {
        // An empty name is an unset variable in a script. A script does not know whether an old member's data is gone.
        if request.may_be_absent && !request.who.is_empty() {
            host.report_result(Outcome::Removed, message!("{} is not a member; nothing was changed", request.who), false);
            return Ok(Outcome::Removed);
        }
        if take_off_old_member(&cluster, &view, request, host).await? {
            return Ok(Outcome::Removed);
        }
    }
    remove_seen(&cluster, &view, request, host).await
}

/// Warns, and returns nobody, if the list cannot be read.
async fn read_old_members(client: &dyn RecoveryClient, view: &View, host: &dyn Host) -> OldMembers {
    OldMembers::read_first(client, &view.endpoints()).await.unwrap_or_else(|error| {
        host.warn(OldMembers::describe_unread(&error));
        OldMembers::default()
    })
}

/// Takes a member that a recovery has left behind off the cluster's list. Returns false if there is no such member.
async fn take_off_old_member(
    cluster: &ManagedCluster,
    view: &View,
    RemovalRequest { who, yes, is_dry_run, .. }: RemovalRequest<'_>,
    host: &dyn Host,
) -> Result<bool, Failure> {
    let client = cluster.trust.connect(host)?;
    let old = read_old_members(&*client, view, host).await;
    let Some(member) = old.choose_gone(&*client, who, |text| host.warn(text)).await? else { return Ok(false) };
    let label = describe_old(member);
    if is_dry_run {
        host.report_result(Outcome::Removed, message!("{label} would be taken off the list of old members"), false);
        return Ok(true);
    }
    if !yes {
        let question =
            format!("A recovery has left {label} behind. Is its data permanently lost? Nobody will watch its address.");
        host.confirm_departure(&question, &label, "remove")?;
    }
    old.take_off(&*client, member)
        .await
        .map_err(|error| Failure::cluster("cannot change the list of old members", &error))?;
    host.report_result(Outcome::Removed, message!("{label} is off the list of old members"), true);
    Ok(true)
}

/// Removes the member, after a question unless the operator has agreed. `runner leave` uses it, too.
pub(crate) async fn remove_member(
    cluster: &ManagedCluster,
    request: RemovalRequest<'_>,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    let view = observe_led(&*cluster.trust.connect(host)?, &cluster.endpoints).await?;
    remove_seen(cluster, &view, request, host).await
}

async fn remove_seen(
    cluster: &ManagedCluster,
    view: &View,
    RemovalRequest { who, own_peer_urls, yes, is_dry_run, .. }: RemovalRequest<'_>,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    let client = cluster.trust.connect(host)?;
    let seen = find_member(view, who)?;
    let id = seen.member.id;
    if let Err(refusal) = check_removal(view, id) {
        let mut refusal = explain_refused_removal(&*client, view, id, refusal).await;
        host.bind_commands(&mut refusal, &cluster.endpoints, &cluster.trust);
        return Err(refusal);
    }
    let forecast = Links::observe(&*client, view).await.forecast(&Situation::of(view), &MemberChange::Remove(id));
    let label = seen.member.label();
    let condition = choose_removal_condition(&*client, view, seen).await;

    host.report_forecast(forecast);
    if condition == RemovalCondition::Always && seen.status.is_err() {
        host.warn(format!(
            "{label} is running, and the forecast takes it for down only because this machine cannot reach it"
        ));
    }
    let old = read_old_members(&*client, view, host).await;
    if let Some(warning) = old.warn_of_removal() {
        host.warn(&warning);
    }
    if view.leader == Some(id) {
        host.say_cleaned(format!("{label} is the leader, and hands over to another voter first"));
    }
    let removal = Removal { member: seen.member.clone(), condition };
    let make_plan = || RunPlan {
        peer_urls: own_peer_urls.to_vec(),
        ..RunPlan::for_removal(&seen.member, cluster.endpoints.clone(), cluster.get_limits())
    };
    if is_dry_run {
        return cluster.dry_run(&make_plan(), Workflow::Remove(removal), host).await;
    }
    if !yes {
        // Nobody should answer a question, and be refused afterwards. A script that reads JSON expects a single run.
        if host.is_present() {
            let checked = cluster.dry_run(&make_plan(), Workflow::Remove(removal.clone()), host).await?;
            if checked.exit_status() != 0 {
                return Ok(checked);
            }
            host.exit_at_signal();
        } else {
            cluster.report_policy(ChangeKind::Remove, host);
        }
        let running = if condition == RemovalCondition::Always { ", which is running," } else { "" };
        let question = format!("Remove {label} ({id}){running} permanently? Its data can never be used again.");
        host.confirm_departure(&question, &label, "remove")?;
    }

    old.take_off_succeeded(&*client).await;
    cluster.remove(&make_plan(), removal, || host.listen(Interruptible::Removal), host).await
}
