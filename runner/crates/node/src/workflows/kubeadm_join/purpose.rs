//! What becomes of the node's etcd member.

use runner_core::pipeline::{JournalState, Replaced, observe_led};
use runner_core::workflow::{JoinRole, RepeatedReplacement, check_continuation, continue_replacement};
use runner_core::{Failure, message, runner};
use runner_kubeadm::successor::proof::ProofTerms;

use crate::host::Host;
use crate::workflows::join::Prepared;
use crate::workflows::replace::confirm_replacement;

/// The member's place in the cluster.
#[derive(Default)]
pub struct NodePurpose {
    pub standby: bool,
    /// The name or id of the member that leaves for it.
    pub replace: Option<String>,
    /// Whether the operator has agreed to that already.
    pub yes: bool,
    /// Whether the command ends after the checks.
    pub prepares_only: bool,
    /// What this node must prove before a working member leaves for it.
    pub proof: ProofTerms,
    /// Whether that member may leave although its node has flags that this node lacks.
    pub ignores_missing_flags: bool,
    /// Whether that member may leave although the cluster's endpoint needs it.
    pub ignores_api_endpoint: bool,
}

impl NodePurpose {
    /// Checks that an unfinished run of this node does what these arguments ask for: it is about to go on.
    pub(crate) fn continues(&self, earlier: &JournalState) -> Result<(), Failure> {
        let role = if self.standby { JoinRole::Standby } else { JoinRole::Voter };
        check_continuation(earlier, role, self.replace.as_deref())
    }

    /// Adds to the join what these arguments ask for, and asks before a member is replaced. `earlier` is this node's
    /// last run, `confirmed` what the operator has agreed to in this command.
    pub(crate) async fn apply(
        &self,
        prepared: &mut Prepared,
        earlier: Option<JournalState>,
        confirmed: &mut Option<Replaced>,
        host: &dyn Host,
    ) -> Result<(), Failure> {
        if self.ignores_api_endpoint {
            prepared.setup.run.endpoint_check = None;
        }
        if self.standby {
            prepared.join.role = JoinRole::Standby;
        }
        let Some(old) = &self.replace else { return Ok(()) };
        let view = observe_led(&*prepared.setup.connect(host)?, &prepared.plan.endpoints).await?;
        match earlier.map_or(RepeatedReplacement::New, |earlier| continue_replacement(&earlier, &view, old)) {
            RepeatedReplacement::Continues(replaces) => {
                prepared.join.replaces = replaces;
                return Ok(());
            }
            RepeatedReplacement::AlreadyVoter => {
                let text = message!(
                    "this node's member is a voter already, and replaces no other; {} removes a member",
                    runner!(Remove)
                );
                host.say(&text);
                return Ok(());
            }
            RepeatedReplacement::AlreadyLeft(member) => {
                host.say(format!("{} has left already", member.label()));
                return Ok(());
            }
            RepeatedReplacement::New => {}
        }
        let same = |now: &Replaced| {
            confirmed.as_ref().is_some_and(|before| (before.member.id, before.first) == (now.member.id, now.first))
        };
        let agrees = |now: &Replaced| self.yes || self.prepares_only || same(now);
        let replaced = confirm_replacement(prepared.to_order(), &view, old, agrees, host).await?;
        *confirmed = Some(replaced.clone());
        prepared.join.replaces = Some(replaced);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;
    use runner_core::cluster::{Member, MemberId};
    use runner_core::pipeline::{Beginning, RunLimits, RunPlan};
    use runner_core::workflow::Join;

    /// Returns what is wrong with these arguments while a run that replaces this member is unfinished.
    fn wrong(replaces: Option<&str>, purpose: NodePurpose) -> Option<String> {
        let plan = RunPlan::new("n4".to_owned(), Vec::new(), RunLimits::default());
        let replaces = replaces.map(|name| {
            let (id, name) = (MemberId(42), name.to_owned());
            let member = Member { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
            Replaced { member, first: true }
        });
        let beginning = Beginning { plan, join: Join { role: JoinRole::Voter, replaces }, setup: serde_json::Value::Null };
        let earlier = JournalState { begun: Some(beginning), ..JournalState::default() };
        let failure = purpose.continues(&earlier).err()?;
        Some(format!("{}; {}", failure.message.plain(), failure.hints.plain().join("; ")))
    }

    #[test]
    fn an_unfinished_join_goes_on_only_as_it_began() {
        let replacing = |old: &str| NodePurpose { replace: Some(old.to_owned()), ..NodePurpose::default() };
        assert_eq!(wrong(None, NodePurpose::default()), None);
        assert_eq!(wrong(Some("n3"), replacing("n3")), None);
        assert_eq!(wrong(Some("n3"), replacing("2a")), None);
        for (replaces, purpose, said) in [
            (Some("n3"), replacing("n2"), "replaces n3"),
            (Some("n3"), NodePurpose::default(), "--replace 2a"),
            (None, replacing("n2"), "without --replace"),
            (None, NodePurpose { standby: true, ..NodePurpose::default() }, "without --standby"),
        ] {
            let wrong = wrong(replaces, purpose).expect(said);
            assert!(wrong.contains(said), "{wrong}");
        }
    }
}
