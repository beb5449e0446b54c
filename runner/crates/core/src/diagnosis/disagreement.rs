//! Explains voters that have different keys or different member lists.

use super::Cause;
use crate::cluster::same_data::{Agreement, Disagreement, compare_voters};
use crate::cluster::{Cluster, View};
use crate::code::Code;
use crate::terms::Severity;
use crate::{message, runner};

pub(super) async fn find(cluster: &dyn Cluster, view: &View) -> Vec<Cause> {
    match compare_voters(cluster, view).await {
        Agreement::Different(found) => found.iter().map(explain_disagreement).collect(),
        Agreement::Same => Vec::new(),
        Agreement::Unknown => {
            let message =
                "the voters' data was not compared, because a voter did not answer or the members have just changed";
            vec![Cause::new(Severity::Info, Code::DataNotCompared, message.to_owned())]
        }
    }
}

/// No step names a member that is to leave: the member with the lower revision may be the one with the right data.
pub(crate) fn explain_disagreement(disagreement: &Disagreement) -> Cause {
    let replace = runner!(Replace, "MEMBER").on_new_node();
    match disagreement {
        Disagreement::Revisions { ahead: (ahead, higher), behind: (behind, lower) } => {
            let message = format!(
                "{} and {} have different data: the first is at revision {higher}, and the second at revision {lower}",
                ahead.label(),
                behind.label()
            );
            Cause::new(Severity::Error, Code::DataDiffers, message)
                .then("save each voter's database, and find out which voters have the keys that your clients expect")
                .then(message!("if most voters have those keys, run {} on a new node for a voter that lacks them; if several lack them, \
                     first stop their etcd", replace))
                .then(message!("otherwise stop every other voter, and run {} on a node that has those keys", runner!(Recover).elsewhere()))
        }
        Disagreement::Members { first, other, difference } => {
            let message = format!("the member lists differ: unlike {}, {} {difference}", first.label(), other.label());
            Cause::new(Severity::Error, Code::MembersDiffer, message)
                .then("if etcd 3.5 runs on a node, upgrade it to 3.5.26 or later, which repairs the list in its database")
                .then(message!("then run {} on a new node for each voter whose list is still wrong", replace))
        }
    }
}
