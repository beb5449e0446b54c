//! Recognises a join that has nothing to do, as configuration management repeats it.

use super::adoption::Adoption;
use super::plan::workflow::JoinRole;
use super::run::Run;
use crate::cluster::{MemberView, View};
use crate::code::Code;
use crate::ports::Running;
use crate::terms::Severity;
use crate::{Failure, Finding};

/// Findings about the risk of one more voter.
const NEW_VOTER_CODES: [Code; 2] = [Code::QuorumAtRisk, Code::TwoVoters];

/// Whether the node's member already runs in the role that a new run asks for.
pub(super) async fn is_redundant(run: &Run, view: &View) -> Result<bool, Failure> {
    if run.checks.is_dry_run || run.workflow.is_replacement() || run.journal.state().before.is_some() {
        return Ok(false);
    }
    let is_ours = |seen: &&MemberView| seen.member.has_peer_urls(&run.plan.peer_urls);
    if !view.members.iter().find(is_ours).is_some_and(|seen| seen.status.is_ok() && seen.member.name == run.plan.name) {
        return Ok(false);
    }
    let has_role = match run.adoption(&view.list()).await? {
        Adoption::Voter(_) => true,
        Adoption::Resume(_) => run.workflow.is_join_as(JoinRole::Standby),
        _ => false,
    };
    Ok(has_role && !matches!(run.read_running().await, Running::No { .. }))
}

/// Lets no member's trouble refuse a run that changes nothing. Errors in the run's own settings
/// stay, because `runner start` would use them.
pub(super) fn soften(findings: &mut Vec<Finding>) {
    findings.retain(|finding| !NEW_VOTER_CODES.contains(&finding.code));
    for finding in findings.iter_mut().filter(|finding| finding.severity == Severity::Error && finding.member.is_some()) {
        finding.severity = Severity::Warning;
    }
}
