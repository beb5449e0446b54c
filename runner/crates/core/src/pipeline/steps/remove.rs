//! The steps check and remove of a run that only removes a member.

use async_trait::async_trait;

use super::{plugin_checks, policy};
use crate::cluster::Member;
use crate::pipeline::backoff::observed;
use crate::pipeline::describe::{describe_change, update_facts};
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::plan::workflow::RemovalCondition;
use crate::pipeline::removal::{Removal, While, check_removal, locked};
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::pipeline::versions::find_untested;
use crate::pipeline::{Interrupt, Services, backup, departure, notices, repair};
use crate::policy::change::Notice;
use crate::terms::{Outcome, Step};
use crate::{Failure, message, runner};

/// Checks that this member can leave, and asks the health checks that judge its removal.
pub(in crate::pipeline) struct CheckRemoval<'a>(pub(in crate::pipeline) &'a Member);

/// Takes the join lock, and removes the member.
pub(in crate::pipeline) struct Remove<'a> {
    pub(in crate::pipeline) member: &'a Member,
    pub(in crate::pipeline) condition: RemovalCondition,
    pub(in crate::pipeline) interrupt: &'a Interrupt,
}

#[async_trait]
impl Action for CheckRemoval<'_> {
    fn name(&self) -> Step {
        Step::Check
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let member = self.0;
        // Each look waits seconds for a member that hangs, and the removal itself looks again.
        let view = match run.view.clone() {
            Some(view) => view,
            None => observed(run, Step::Check).await?,
        };
        if view.get(member.id).is_none() {
            return Err(Failure::new(Outcome::Overtaken, format!("{} was removed by somebody else", member.label())));
        }
        findings::tell_all(run, &find_untested(&view, None), &mut Counts::default());
        // During an election nobody can tell. The removal itself waits for the leader, and looks again.
        if view.leader_view().is_some() {
            check_removal(&view, member.id).map_err(|refusal| findings::report(run, refusal))?;
        }

        if member.voter() && !run.workflow.is_leaving_as_down() {
            departure::check(run, &view, member).await?;
        }
        backup::preflight(run, &view).await?;

        // Which plugins are asked depends on this.
        let is_urgent = repair::is_urgent(run, &view).await;
        update_facts(run, Some(&view));
        policy::admit(run, &view).await?;
        describe_change(run, &view).await?;
        let asked = plugin_checks::ask(run, &view);
        let answers = run.unless_interrupted(asked).await?;
        let answers = plugin_checks::require_usable(run, answers)?;
        let concluded = plugin_checks::conclude(run, &view, answers, None, &mut Counts::default()).await;
        let is_lost_voter = member.voter() && run.workflow.is_leaving_as_down();
        concluded.map_err(|failure| match failure.outcome {
            Outcome::PluginRefused if is_lost_voter => failure.hint(message!(
                "the policy may still allow the replacement of a dead voter, as {} shows: run {} on a new node",
                runner!(Status).mentioned(),
                runner!(Replace, member.id).on_new_node()
            )),
            Outcome::PluginFailed if !is_urgent => {
                failure.hint("if that plugin is not meant for removals, give it `operations: [join, replace, promote]`")
            }
            _ => failure,
        })?;
        notices::send(run, Notice::ChangeStarted);
        Ok(String::new())
    }
}

#[async_trait]
impl Action for Remove<'_> {
    fn name(&self) -> Step {
        Step::Remove
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let Self { member, condition, interrupt } = *self;
        let Services { cluster, lock, .. } = run.services.clone();
        let endpoints = run.plan.endpoints.clone();
        let condition = match condition {
            RemovalCondition::Always => While::Chosen,
            RemovalCondition::StillDown => While::Down { successor: None },
            RemovalCondition::StillAbsent => While::Absent,
        };
        let removal =
            locked(&*cluster, &*lock, &endpoints, Removal { chosen: member, condition, cancel: &interrupt.undo }, run);

        let Some(ended) = interrupt.leave.run_until_cancelled(removal).await else {
            let text = message!("interrupted; the member may have been removed: look at {}", runner!(Status));
            return Err(Failure::new(Outcome::Interrupted, text));
        };
        ended.map(|()| format!("member {}", member.id)).map_err(|error| findings::report(run, error))
    }
}
