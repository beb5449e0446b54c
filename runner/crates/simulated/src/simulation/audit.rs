//! Judges each change of the voters at the moment at which the runner makes it, whatever the command.

use super::members::{Progress, Proposal};
use super::state::State;
use runner_core::cluster::oracle::MemberChange;

impl State {
    /// Handles the runner's request, and notes the harm that it does. Only what happened after its
    /// last test entry excuses the runner.
    pub(super) fn arrive_audited(&mut self, node: usize, proposal: &Proposal) -> Progress {
        let harm = self.foresee_harm(&proposal.change);
        let progress = self.arrive(node, proposal);
        if matches!(progress, Progress::Done(Ok(_))) {
            let is_excused = self.proposed_at.take().is_some_and(|call| self.disturbed_at >= Some(call));
            let harm = if self.quorum { harm } else { Some("took the quorum from a working cluster") };
            self.harms.extend(harm.filter(|_| !is_excused).map(|harm| format!("{:?} {harm}", proposal.change)));
        }
        progress
    }

    fn foresee_harm(&self, change: &MemberChange) -> Option<&'static str> {
        match change {
            MemberChange::Remove(id) if self.leader == Some(*id) => Some("removed the leader, which costs an election"),
            MemberChange::Promote(id) => {
                let leader = self.node_of(self.leader?)?;
                match self.node_of(*id).filter(|learner| self.linked(leader, *learner)) {
                    None => Some("gave a vote to a learner that acknowledges nothing"),
                    Some(learner) if !self.is_connected(leader, learner) => {
                        Some("gave a vote to a learner that the leader cannot connect to")
                    }
                    Some(_) => None,
                }
            }
            _ => None,
        }
    }
}
