//! Brings the journal's settings up to date, for a unit or a manifest that the operator has changed or lost.

use std::path::Path;

use runner_core::Failure;
use runner_launch::{ClusterQuota, resolved};

use super::{StartOrder, refuse_named_folder};
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::launcher::ChosenLauncher;
use crate::member::lost_starter::refuse_other_data_dir;
use crate::member::node_member::{StartedBy, read_identity};

/// Gives the member the data directory and the image that the operator has named, and its cluster's quota.
pub(super) async fn update(member: &mut NodeMember, order: &StartOrder<'_>, host: &dyn Host) -> Result<(), Failure> {
    if let Some(named) = &order.current_data {
        use_data(member, &resolved(named)).await?;
    }
    let is_lost = member.installation().is_some_and(|installation| installation.find_missing_starter().is_some());
    match (&order.image, &mut member.config.launcher) {
        (Some(image), ChosenLauncher::StaticPod(pod)) if is_lost => {
            (pod.image, pod.etcd_version) = (image.clone(), order.etcd_version.clone())
        }
        (Some(_), _) => host.warn("--image is ignored, because no manifest is missing"),
        (None, _) => {}
    }
    if is_lost {
        use_voters_quota(member, host).await?;
    }
    Ok(())
}

async fn use_data(member: &mut NodeMember, named: &Path) -> Result<(), Failure> {
    let (name, known) = (&member.plan.name, member.data_dir().unwrap_or_default());
    if known == named {
        return Ok(());
    }
    if let Some(starter) = member.config.launcher.own_path() {
        return Err(refuse_other_data_dir(&starter, named));
    }
    let can_move = match member.installation().filter(|_| member.started_by == StartedBy::Runner) {
        Some(installation) => installation.find_missing_starter().is_some() && !installation.is_data_in_use().await,
        None => false,
    };
    let Some(settings) = member.config.launcher.own_member_mut().filter(|_| can_move) else {
        let text = format!("the etcd of {name} uses {}, not {}", known.display(), named.display());
        return Err(Failure::bad_input(text).hint("--from-data is for a stopped member whose unit or manifest is lost"));
    };
    settings.data_dir = named.to_owned();
    member.installation().as_ref().and_then(read_identity).map(drop).ok_or_else(|| refuse_named_folder(named))
}

/// A member with a smaller quota than its database stops the writes of the whole cluster.
async fn use_voters_quota(member: &mut NodeMember, host: &dyn Host) -> Result<(), Failure> {
    let endpoints = member.list_all_endpoints();
    let quotas = member.config.connect_without_quorum(host)?.etcd.voter_quotas(&endpoints).await;
    if !quotas.is_empty()
        && let Some(finding) = member.config.launcher.use_quota(ClusterQuota::of_voters(&quotas))
    {
        host.warn(&finding.message);
    }
    Ok(())
}
