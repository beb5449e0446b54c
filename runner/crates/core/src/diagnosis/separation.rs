//! What keeps a recovered cluster and its old members apart, and the way back to the old members' writes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Lineage, RecoveryClient, Relation, list_names, relate};
use crate::cluster::{Member, MemberId};
use crate::message::{Message, PrintedCommand};
use crate::text::quote_for_shell;
use crate::{message, runner};

/// What a recovery adds to the revision by default, and to the raft term at least.
pub const USUAL_BUMP: u64 = 1_000_000_000;

/// What a recovery has done about the old members. The records of 0.1.0 have none of this.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Separation {
    /// `None` if runner has written no fence. etcd's `--force-new-cluster` makes one by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fence: Option<Fence>,
    /// The old members whose nodes may still have their data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_behind: Option<LeftBehind>,
    /// Whether the data's cluster is meant to go on working beside the new cluster.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_copy: bool,
}

/// What makes etcd stop an old member: a member ends itself when a peer of its own cluster answers that it was removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Fence {
    /// The old cluster's id, which the new cluster keeps. A peer with another id gives no such answer.
    pub cluster_id: u64,
    /// The raft term with which the new cluster begins. In a lower term, it could follow an old leader (etcd#17813).
    pub term: u64,
    /// The ids that the new cluster counts as removed.
    pub removed: Vec<MemberId>,
}

/// The members that a recovery has left behind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LeftBehind {
    /// A member that was known only by its address has the id zero.
    pub members: Vec<Member>,
    /// How many of their voters are a quorum of the old cluster.
    pub quorum: usize,
}

/// Returns the `--bump-revision` that leads above this revision or term, with room for what its cluster still writes.
pub fn choose_bump_above(highest: u64) -> u64 {
    highest.saturating_add(USUAL_BUMP).checked_next_multiple_of(USUAL_BUMP).unwrap_or(u64::MAX)
}

/// The way from a recovered cluster back to the data that it has left behind.
#[derive(Clone, Debug)]
pub(super) struct WayBack {
    run: String,
    names: String,
    /// The last step.
    recover: PrintedCommand,
}

/// Returns the command that recovers above this revision. It names the members of the cluster that is given up, so
/// that the recovery asks them, and lists them as old members.
pub fn suggest_recovery_above<'a>(highest: u64, given_up: impl Iterator<Item = &'a Member>) -> PrintedCommand {
    let urls: BTreeSet<&str> = given_up.flat_map(|member| member.client_urls.first()).map(String::as_str).collect();
    let bump = choose_bump_above(highest);
    match urls.len() {
        // The only member has left by then.
        0 | 1 => runner!(Recover, format!("--bump-revision={bump}")),
        _ => runner!(
            Recover,
            format!("--bump-revision={bump}"),
            format!("--endpoints={}", quote_for_shell(&Vec::from_iter(urls).join(",")))
        ),
    }
}

impl WayBack {
    /// Returns `None` unless the cluster that works at `endpoint` is known to have left `ours` behind.
    pub(super) async fn find(
        cluster: &dyn RecoveryClient,
        endpoint: &str,
        ours: &Lineage,
        theirs: &Lineage,
    ) -> Option<Self> {
        let (Relation::Descendant(origin) | Relation::Sibling(origin)) = relate(ours, theirs) else { return None };
        let term = cluster.status(endpoint).await.ok().map(|status| status.raft_term);
        let highest = theirs.find_highest_start().max(term.max(cluster.read_revision(endpoint).await).unwrap_or_default());
        let recover = suggest_recovery_above(highest, theirs.list_members());
        // A copy was made to work beside its source.
        (!origin.separation.is_copy).then(|| Self {
            run: origin.run.clone(),
            names: list_names(theirs.list_members()),
            recover,
        })
    }

    /// `is_here` says whether this node has the old data.
    pub(super) fn list_steps(&self, is_here: bool) -> Vec<Message> {
        let Self { run, names, recover } = self;
        let recover = match is_here {
            true => message!("{} here", recover.clone().without_endpoints()),
            false => message!("{} on that node", recover.clone().elsewhere()),
        };
        vec![
            message!(
                "only if the old members' writes count more than all that the cluster of {names} has written since, go back to \
                 them in three steps, from the old node where {} shows the highest revision",
                runner!(Status).mentioned()
            ),
            // With a quorum, the old members would serve their low revisions as soon as the fence is gone.
            "first, stop etcd on every other old node, and keep it from starting again".into(),
            message!(
                "second, run {} on each node of that cluster ({names}); a node that is off must stay off until you can run that there",
                runner!(Leave, format!("--give-up-recovery={}", quote_for_shell(run))).elsewhere()
            ),
            message!("third, run {}, so that no client sees revisions go back", recover),
        ]
    }
}
