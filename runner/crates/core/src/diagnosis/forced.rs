//! Finds members that run with `--force-new-cluster`. Each restart of such a member drops all others.

use futures::future::join_all;

use crate::cluster::{Cluster, View};
use crate::code::Code;
use crate::terms::Severity;
use crate::{Finding, message};

/// Asks each member that answers. A variable or a configuration file cannot be seen from here.
pub(crate) async fn find_forced(cluster: &dyn Cluster, view: &View) -> Vec<Finding> {
    let answering: Vec<_> = view.members.iter().filter(|seen| seen.status.is_ok()).collect();
    let answers =
        join_all(answering.iter().map(|seen| cluster.is_forced(seen.endpoint.as_deref().unwrap_or_default()))).await;
    let forced = answering.into_iter().zip(answers).filter(|(_, is_forced)| *is_forced == Some(true));
    let findings = forced.map(|(seen, _)| Finding {
        severity: Severity::Error,
        code: Code::MemberForced,
        message: message!(
            "{} runs with --force-new-cluster: its next restart would drop all other members, and the writes that it has missed",
            seen.member.label()
        ),
        remedy: Some("take that flag out of its manifest or unit, and only then restart its etcd".into()),
        member: Some(seen.member.id.to_string()),
    });
    findings.collect()
}
