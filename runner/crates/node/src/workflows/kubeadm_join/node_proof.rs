//! Connects the join of a node with the proof that its member's run owes in a replacement.

use std::sync::Arc;

use runner_core::Failure;
use runner_core::cluster::Member;
use runner_core::terms::Outcome;
use runner_kubeadm::driver::CommandLine;
use runner_kubeadm::successor::old_node::OldNode;
use runner_kubeadm::successor::proof::{OwedProof, has_run_remaining_phases};
use runner_kubernetes::Api;

use super::NodeJoin;
use super::inspection::name_node;
use crate::member::setup::MemberSetup;
use crate::workflows::join::Prepared;

impl NodeJoin<'_> {
    /// Returns the proof that this node owes before the working member `old` may leave.
    pub(super) async fn plan_proof(&self, prepared: &Prepared, old: &Member) -> Result<OwedProof, Failure> {
        let node = name_node(prepared);
        let api = Api::new(Some(self.folder.kubernetes.join("admin.conf")));
        let old_node = OldNode::read(&api, Some(old), &node).await.map_err(|error| {
            let text = format!("cannot read the static pods of {}, which this node must have: {error}", old.label());
            Failure::new(Outcome::Unreachable, text).hint(error.hint())
        })?;
        if old_node.is_none() {
            let label = old.label();
            self.host.warn(format!("not checked: this node's static pods and its readiness, because {label} has no Node"));
        }
        Ok(OwedProof::new(node, old_node.as_ref(), &self.folder, self.purpose.proof.clone()))
    }

    /// Gives a proof that the run owes this command's terms, and the phases that come before the proof.
    pub(super) fn complete_proof(&self, setup: &mut MemberSetup, remaining_phases: Option<&CommandLine>) {
        if let (Some(proof), Some(line)) = (&mut setup.node_proof, remaining_phases) {
            proof.terms = self.purpose.proof.clone();
            proof.remaining_phases = Some(Arc::new(self.prepare_phases(line)));
        }
    }

    /// Whether the member's run has already run kubeadm's remaining phases, to prove the node.
    pub(super) fn has_finished_within_run(&self) -> Result<bool, Failure> {
        let begun = self.state.peek()?.and_then(|seen| seen.state.begun);
        Ok(begun.is_some_and(|begun| has_run_remaining_phases(&self.folder, &begun.plan.run)))
    }

    /// Whether this node's member votes, and the member that it replaces waits for a proof of this node.
    pub(super) fn owes_removal(&self) -> Result<bool, Failure> {
        let state = self.state.peek()?.map(|seen| seen.state).filter(|state| state.unfinished() && state.promoted);
        Ok(state.is_some_and(|state| MemberSetup::of_state(&state).is_ok_and(|(_, config)| config.node_proof.is_some())))
    }
}
