//! Makes a snapshot that the operator has restored the data of this node's member.

use runner_core::code::Code;
use runner_core::{Failure, message, runner};
use runner_launch::recovery::{Staging, assign_identity};
use runner_recovery::{EarlierCluster, RestoredData, check_restored, describe_restored_policies};

use super::StartOrder;
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::lost_starter::Caller;
use crate::member::record::record_member;
use crate::member::restart::describe_unchecked_ids;
use crate::state::ClusterSearch;

const SAME_FLAGS_HINT: &str = "if you have just restored that node, too, restore this node again with the same snapshot file, \
                               --initial-cluster and --initial-cluster-token";

/// Says what a restore by hand may have lost, and what runner cannot compare. This holds for another tool's member, too.
pub(super) fn warn_of_gaps(member: &NodeMember, host: &dyn Host) {
    member.installation().iter().flat_map(describe_restored_policies).for_each(|warning| host.warn(&warning));
    if member.read_stored_members().len() > 1 {
        host.warn(
            "not checked whether the other members have the same restore; let none of them start or boot with earlier data or \
             from another snapshot, or the members will differ without an error",
        );
    }
}

/// Records the restored data as the member's, unless its start would be refused.
pub(super) async fn adopt(member: &mut NodeMember, order: &StartOrder<'_>, host: &dyn Host) -> Result<(), Failure> {
    let held = member.state.member_journal()?;
    let known = held.journal.state();
    if known.unfinished() {
        return Err(Failure::bad_input("a join is unfinished on this node")
            .hint(message!("if its cluster is permanently lost, close it with {}", runner!(Rollback, "--abandon"))));
    }
    let installation = member.installation();
    let installation = installation
        .ok_or_else(|| Failure::bad_input("runner does not start this member").hint("start it as you did before"))?;
    let mut plan = member.plan_run(host.defaults());
    let client = member.config.connect_without_quorum(host)?;
    let members = [known.members.clone().unwrap_or_default().members, member.config.left_behind.clone()].concat();
    let earlier = EarlierCluster { client: &*client, members, ignored: &order.ignored_members };

    let RestoredData { identity, members, left_behind, warning, .. } =
        check_restored(&installation, &plan, &earlier).await?;
    // The journal is about the earlier data, so the check goes by the restored data alone.
    let restored =
        NodeMember::open(plan.clone(), member.config.clone(), member.state.clone(), Default::default(), host).await;
    let caller = Caller::Start { names_data: order.current_data.is_some() };
    restored.check_start(installation.get_launcher(), caller, &order.ignored_members, host).await.map_err(
        |mut refusal| {
            let is_unused = !Staging::of(&installation).may_have_served(members.members.len());
            if refusal.code() == Some(Code::OtherClusterRuns) && members.members.len() > 1 && is_unused {
                refusal.hints.insert(0, SAME_FLAGS_HINT.into());
            }
            refusal
        },
    )?;

    warning.iter().for_each(|warning| host.warn(warning));
    // This comes before the record, with which the data's ids are no longer new.
    match member.state.find_cluster(identity.cluster_id) {
        // After a boot, a restore that repeats the ids looks like the member's earlier data.
        ClusterSearch::Found => host.warn(&message!(
            "the data in {} has a cluster id that this node has had before; if you have restored again since then, stop etcd, \
             check that directory, and see {}",
            installation.get_launcher().data_dir_name(),
            runner!(Explain, Code::RestoreRepeatsIds).elsewhere()
        )),
        search => {
            describe_unchecked_ids(search).iter().for_each(|warning| host.warn(warning));
            Staging::of(&installation).accept_restore().map_err(Failure::bad_input)?;
        }
    }
    assign_identity(&installation, &plan.name, Some(&identity)).map_err(Failure::bad_input)?;
    if known.identity() == Some(identity) && member.config.left_behind == left_behind {
        return Ok(());
    }
    plan.endpoints.extend(earlier.members.into_iter().flat_map(|member| member.client_urls));
    member.config.left_behind = left_behind;
    drop(held);
    record_member(&member.state, &plan, &member.config.encode()?, identity, members)
}
