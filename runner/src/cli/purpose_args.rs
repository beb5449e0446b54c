//! What becomes of the etcd member of a node that `runner kubeadm-join` joins.

use runner_core::workflow::{RepeatedReplacement, Role, check_continuation, continue_replacement, plan_standby};

use super::context::Context;
use super::join::Prepared;
use super::replace::agreed;
use crate::pipeline::{Failure, JournalState, Replaced, observe_led};

/// Arguments about the member's place in the cluster.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Member")]
pub(super) struct PurposeArgs {
    /// Leave the member a learner, which keeps up and has no vote. The node's API server works once the member has one
    #[arg(long, conflicts_with_all = ["mark_control_plane", "replace"])]
    pub(super) standby: bool,
    /// Join in the place of this member (a name or an id), which leaves the cluster for good: see `runner replace`
    #[arg(long, value_name = "MEMBER")]
    pub(super) replace: Option<String>,
    /// Do not ask before a member is replaced
    #[arg(long, short, requires = "replace")]
    yes: bool,
}

impl PurposeArgs {
    /// Checks that an unfinished run of this node does what these arguments ask for: it is about to go on.
    pub(super) fn continues(&self, earlier: &JournalState) -> Result<(), Failure> {
        let role = if self.standby { Role::Standby } else { Role::Voter };
        check_continuation(earlier, role, self.replace.as_deref())
    }

    /// Adds to the plan what these arguments ask for, and asks before a member is replaced. `earlier` is this node's
    /// last run, `confirmed` what the operator has agreed to in this command.
    pub(super) async fn apply(
        &self,
        prepared: &mut Prepared,
        earlier: Option<JournalState>,
        confirmed: &mut Option<Replaced>,
        context: &Context,
    ) -> Result<(), Failure> {
        if self.standby {
            prepared.plan = plan_standby(prepared.plan.clone());
        }
        let Some(old) = &self.replace else { return Ok(()) };
        let view = observe_led(&*prepared.run_config.cluster()?, &prepared.plan.endpoints).await?;
        match earlier.map_or(RepeatedReplacement::New, |earlier| continue_replacement(&earlier, &view, old)) {
            RepeatedReplacement::Continues(replaces) => {
                prepared.plan.replaces = replaces;
                return Ok(());
            }
            RepeatedReplacement::AlreadyVoter => {
                let text = "this node's member is a voter already, and replaces no other; `runner remove` removes a member";
                context.printer.say(text);
                return Ok(());
            }
            RepeatedReplacement::AlreadyLeft(member) => {
                context.printer.say(&format!("{} has left already", member.label()));
                return Ok(());
            }
            RepeatedReplacement::New => {}
        }
        let same = |now: &Replaced| {
            confirmed.as_ref().is_some_and(|before| (before.member.id, before.first) == (now.member.id, now.first))
        };
        let replaced = agreed(prepared, &view, old, |now| self.yes || same(now), context).await?;
        *confirmed = Some(replaced.clone());
        prepared.plan.replaces = Some(replaced);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::super::join;
    use super::super::limit_args::RunLimits;
    use super::super::member_args::Planned;
    use super::*;
    use crate::cluster::{Member, MemberId};
    use crate::pipeline::{Gate, OnApprovalTimeout, Seed, SilentLearner, StaleLearner, Timeouts};

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        purpose: PurposeArgs,
        #[arg(long)]
        mark_control_plane: bool,
    }

    /// Returns what is wrong with these arguments while a run that replaces this member is unfinished.
    fn wrong(replaces: Option<&str>, line: &[&str]) -> Option<String> {
        let limits = RunLimits {
            gate: Gate::default(),
            timeouts: Timeouts::default(),
            stale_learner: StaleLearner::Wait,
            on_approval_timeout: OnApprovalTimeout::Undo,
            silent_learner: SilentLearner::Restart,
            seed: Seed::Auto,
        };
        let mut plan = join::plan(Planned::nobody("n4".to_owned()), Vec::new(), limits);
        plan.replaces = replaces.map(|name| {
            let (id, name) = (MemberId(42), name.to_owned());
            let member = Member { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
            Replaced { member, first: true }
        });
        let earlier = JournalState { begun: Some((plan, serde_json::Value::Null)), ..JournalState::default() };
        let purpose = Line::parse_from(std::iter::once(&"runner").chain(line)).purpose;
        let failure = purpose.continues(&earlier).err()?;
        Some(format!("{}; {}", failure.message, failure.hints.join("; ")))
    }

    #[test]
    fn an_unfinished_join_goes_on_only_as_it_began() {
        assert_eq!(wrong(None, &[]), None);
        assert_eq!(wrong(Some("n3"), &["--replace", "n3"]), None);
        assert_eq!(wrong(Some("n3"), &["--replace", "2a", "--yes"]), None);
        for (replaces, line, said) in [
            (Some("n3"), vec!["--replace=n2"], "replaces n3"),
            (Some("n3"), vec![], "--replace 2a"),
            (None, vec!["--replace=n2"], "without --replace"),
            (None, vec!["--standby"], "without --standby"),
        ] {
            let wrong = wrong(replaces, &line).expect(said);
            assert!(wrong.contains(said), "{wrong}");
        }
    }
}
