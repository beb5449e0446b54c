//! A member that a cluster has removed stays stopped, until the operator says that the removal was a mistake.

use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};

use super::NodeMember;
use crate::host::Host;

impl NodeMember {
    /// Returns the refusal of a start, if the member's data has a tombstone.
    pub(crate) fn find_fence(&self) -> Option<Failure> {
        let tombstone = self.installation()?.find_tombstone()?;
        let text =
            format!("a cluster has removed {}, so {} keeps its etcd from starting", self.plan.name, tombstone.display());
        let refusal = Failure::refusal(Code::MemberFenced, text)
            .hint(message!("to clean this node for a new join, run {}, which keeps the data", runner!(Leave)));
        if self.knows_its_removal() {
            return Some(refusal);
        }
        Some(refusal.hint(message!(
            "only if a recovery has removed it by mistake, as in a drill, run {} on each old node",
            runner!(Start, "--unfence")
        )))
    }

    /// Writes the tombstone if a start was refused because of a recovery. The next start may find the recovered cluster down.
    pub(crate) fn remember_recovery(&self, refusal: Failure) -> Failure {
        let Some(installation) = self.installation() else { return refusal };
        if refusal.code() != Some(Code::RecoveredWithoutMember) {
            return refusal;
        }
        match installation.put_tombstone() {
            Ok(()) => refusal,
            Err(problem) => refusal.hint(message!("keep its etcd from starting yourself: {}", problem.message)),
        }
    }

    /// Whether the member's own cluster has removed it. A recovery does not reach the old members' databases.
    fn knows_its_removal(&self) -> bool {
        let stored = self.read_stored_members();
        !stored.is_empty() && self.identity.is_some_and(|own| stored.iter().all(|member| member.id != own.member_id))
    }

    /// Removes the tombstone, unless the cluster that has removed the member may still run.
    pub(crate) async fn unfence(&self, ignored: &[String], host: &dyn Host) -> Result<(), Failure> {
        let (Some(installation), Some(refusal)) = (self.installation(), self.find_fence()) else { return Ok(()) };
        if self.knows_its_removal() {
            return Err(refusal);
        }
        let doubts = self.check_neighbours(installation.get_launcher(), ignored, host).await?;
        if !doubts.is_empty() {
            let text = message!("{} stays fenced: {}", self.plan.name, Message::join(&doubts, "; "));
            return Err(Failure::refusal(Code::MemberFenced, text).hint(message!(
                "only if that node runs no member of the recovered cluster, run {}",
                runner!(Start, "--unfence", "--ignore-member", "NAME")
            )));
        }
        installation.lift_tombstone().map_err(|problem| problem.into_failure(Outcome::BadInput))?;
        host.say(format!("{} is no longer fenced", self.plan.name));
        host.warn("clients that have used the recovered cluster have seen higher revisions: restart them, such as Kubernetes' API servers");
        Ok(())
    }
}
