//! The step discover: finds the cluster through the given endpoints, and observes all of it.

use async_trait::async_trait;

use crate::cluster::{Class, Reason};
use crate::code::Code;
use crate::human::count_noun;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::terms::{Outcome, Step};
use crate::{Failure, Finding};

/// Finds the cluster. Changes nothing, so there is nothing to undo.
pub(in crate::pipeline) struct Discover;

#[async_trait]
impl Action for Discover {
    fn name(&self) -> Step {
        Step::Discover
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let mut backoff = Backoff::new(self.name(), run.plan.limits.timeouts.discover);
        let view = loop {
            run.check_interrupt()?;
            match run.observe().await {
                Ok(view) => break view,
                Err(error) => {
                    let two_clusters = error.reason == Reason::ClusterIdMismatch && run.cluster.is_none();
                    let problem = Failure::cluster("cannot read the cluster", &error).problem;
                    if two_clusters {
                        return Err(findings::report(run, Failure::refusal(Code::EndpointsOfTwoClusters, problem)));
                    }
                    let failure = problem.into_failure(Outcome::Unreachable);
                    if error.class() == Class::Fatal {
                        return Err(failure);
                    }
                    match backoff.wait(run, &failure.message).await {
                        Err(timed_out) if timed_out.outcome == Outcome::TimedOut => return Err(failure),
                        waited => waited?,
                    }
                }
            }
        };
        let unusable = view.silent.iter().map(|error| Finding {
            remedy: error.advise(),
            ..Finding::warning(Code::EndpointSilent, format!("a given endpoint cannot be used: {error}"))
        });
        findings::tell_all(run, &unusable.collect::<Vec<_>>(), &mut Counts::default());
        let leader = view.leader_view().map_or_else(|| "none".to_owned(), |m| m.member.label());
        let learners = view.list().learners().count();
        let learners = if learners == 0 { String::new() } else { format!(", {}", count_noun(learners, "learner")) };
        let voters = count_noun(view.voters().count(), "voter");
        Ok(format!("cluster {:x}: {voters}{learners}, leader {leader}", view.cluster_id))
    }
}
