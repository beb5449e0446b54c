//! Makes a snapshot that the operator has restored the data of this node's member.

use runner_core::pipeline::Failure;
use runner_core::refusal::CommandError;
use runner_core::runner;
use runner_recovery::{EarlierCluster, adopt_restored, check_restored};

use super::StartOrder;
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::lost_starter::Caller;
use crate::member::record::record_member;
use crate::member::restart::Restart;

/// Records the restored data as the member's, unless its start would be refused. The new journal no longer lists the earlier cluster's
/// members, so a later start would not ask them.
pub(super) async fn adopt(member: &NodeMember, order: &StartOrder<'_>, host: &dyn Host) -> Result<(), CommandError> {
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
    let members = known.members.clone().unwrap_or_default().members;
    let earlier = EarlierCluster { client: &*client, members, ignored: &order.ignored_members };

    let (identity, members) = check_restored(&installation, &plan, &earlier, |_| {}).await?;
    let sketch = member.sketch_journal_with(identity, members)?;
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

    let (identity, members) = adopt_restored(&installation, &plan, &earlier, |text| host.warn(text)).await?;
    if known.identity() == Some(identity) {
        return Ok(());
    }
    plan.endpoints.extend(earlier.members.into_iter().flat_map(|member| member.client_urls));
    drop(held);
    Ok(record_member(&member.state, &plan, &member.serialize_config()?, identity, members)?)
}
