//! The steps check and remove of a run that only removes a member.

use async_trait::async_trait;

use crate::cluster::Member;
use crate::pipeline::backoff::observed;
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::plan::workflow::RemovalCondition;
use crate::pipeline::removal::remove_down;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::pipeline::versions::find_untested;
use crate::pipeline::{Failure, Finding, Interrupt, backup, removable, remove, remove_absent};
use crate::terms::{Outcome, Severity, Step};

/// Checks that this member can leave.
///
/// Health checks are not asked. They say whether a node may join, and would refuse the very removal
/// that makes a cluster healthy again.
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
        // No plugin has a say in a removal, which may be urgent.
        if let Err(problem) = run.unless_interrupted(run.services.policy.ready()).await? {
            let finding = Finding {
                severity: Severity::Warning,
                code: "plugins-unusable".to_owned(),
                message: format!("no notifier is told: {}", problem.message),
                remedy: problem.hints.into_iter().next(),
                member: None,
            };
            findings::tell_all(run, &[finding], &mut Counts::default());
        }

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
            removable(&view, member.id)?;
        }

        backup::preflight(run, &view).await?;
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
        let cluster = &*run.services.cluster;
        let lock = &*run.services.lock;
        let endpoints = &run.plan.endpoints;
        let removal = async {
            match condition {
                RemovalCondition::Always => remove(cluster, lock, endpoints, member, &interrupt.undo).await,
                RemovalCondition::StillDown => remove_down(cluster, lock, endpoints, member, &interrupt.undo).await,
                RemovalCondition::StillAbsent => remove_absent(cluster, lock, endpoints, member, &interrupt.undo).await,
            }
        };

        let Some(ended) = interrupt.leave.run_until_cancelled(removal).await else {
            let text = "interrupted; the member may have been removed: look at `runner status`";
            return Err(Failure::new(Outcome::Interrupted, text));
        };
        ended.map(|()| format!("member {}", member.id))
    }
}
