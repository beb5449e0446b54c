//! Makes a snapshot that the operator has restored the data of this node's member.

use runner_core::pipeline::Failure;
use runner_core::refusal::CommandError;
use runner_core::runner;
use runner_launch::recovery::{Staging, assign_identity};
use runner_recovery::{EarlierCluster, RestoredData, check_restored};

use super::StartOrder;
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::lost_starter::Caller;
use crate::member::record::record_member;
use crate::member::restart::Restart;

/// Records the restored data as the member's, unless its start would be refused.
pub(super) async fn adopt(member: &mut NodeMember, order: &StartOrder<'_>, host: &dyn Host) -> Result<(), CommandError> {
    let held = member.state.member_journal()?;
    let known = held.journal.state();
    if known.unfinished() {
        return Err(Failure::bad_input("a join is unfinished on this node")
            .hint(format!("if its cluster is gone for good, close it with {}", runner!("rollback --abandon")))
            .into());
    }
    let installation = member.installation();
    let installation = installation
        .ok_or_else(|| Failure::bad_input("runner does not start this member").hint("start it as you did before"))?;
    let mut plan = member.plan_run(host.defaults());
    let client = member.config.cluster_without_quorum()?;
    let members = [known.members.clone().unwrap_or_default().members, member.config.left_behind.clone()].concat();
    let earlier = EarlierCluster { client: &*client, members, ignored: &order.ignored_members };

    let RestoredData { identity, members, left_behind, warning, .. } =
        check_restored(&installation, &plan, &earlier).await?;
    let sketch = member.sketch_journal_with(identity, members.clone())?;
    let restart = Restart {
        launcher: installation.launcher(),
        cluster: &*client,
        plan: &plan,
        state: sketch.state(),
        folder: &member.state,
        installation: Some(&installation),
        caller: Caller::Start,
        is_data_confirmed: order.current_data.is_some(),
    };
    restart.check(&order.ignored_members).await?;

    warning.iter().for_each(|warning| host.warn(warning));
    // This comes before the record, with which the data's ids are no longer new.
    Staging::of(&installation).accept_restore().map_err(Failure::bad_input)?;
    assign_identity(&installation, &plan.name, Some(&identity)).map_err(Failure::bad_input)?;
    if known.identity() == Some(identity) && member.config.left_behind == left_behind {
        return Ok(());
    }
    plan.endpoints.extend(earlier.members.into_iter().flat_map(|member| member.client_urls));
    member.config.left_behind = left_behind;
    drop(held);
    Ok(record_member(&member.state, &plan, &member.serialize_config()?, identity, members)?)
}
