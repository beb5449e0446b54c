//! Keeps the policy's decision fresh until the run's first change of the voters.
//!
//! After that change nothing here refuses any more: a replacement that stopped halfway would leave two or four voters.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::{check, plugin_checks};
use crate::Problem;
use crate::change::InitiatorKind;
use crate::cluster::{Reason, View};
use crate::pipeline::backoff::{Backoff, observed};
use crate::pipeline::describe::{describe_change, publish};
use crate::pipeline::findings;
use crate::pipeline::ports::backups::chain_backups;
use crate::pipeline::removal::Decision;
use crate::pipeline::run::Run;
use crate::pipeline::{Failure, backup};
use crate::refusal::{Code, CommandError, Refusal};
use crate::requirement::Requirement;
use crate::summary::PolicySummary;
use crate::terms::Step;

/// How long the health checks' answers count as fresh.
const MAX_ANSWER_AGE: Duration = Duration::from_secs(1);

/// Repeats what a wait may have outdated, apart from the policy's checks. A second call does nothing unless the run has waited
/// for an approval again, so that a long backup cannot keep a run from its change.
pub(super) async fn catch_up(run: &mut Run) -> Result<(), Failure> {
    if run.journal.state().replace_intended {
        return Ok(());
    }
    // The confirmation refuses a file that cannot be used.
    let _ = reload(run).await;
    let is_first_call = !std::mem::replace(&mut run.checks.has_caught_up, true);
    if std::mem::take(&mut run.checks.has_awaited_approval) {
        run.checks.node_labels.clear();
        check::again(run).await
    } else if is_first_call || run.checks.owes_backup {
        backup::refresh(run).await
    } else {
        Ok(())
    }
}

/// Fails unless today's policy allows the change now. Call it right before the proof. Returns whether the policy has only just
/// changed, so that its gate, its promotion rules and its backup are still to come.
pub(super) async fn confirm(run: &mut Run, view: &View) -> Result<bool, Failure> {
    if !run.is_judged(view) {
        return Ok(false);
    }
    let is_amended = admit(run, view).await?;

    let kind = run.workflow.change_kind();
    let is_fresh = run.checks.answered_at.is_some_and(|at| at.elapsed() <= MAX_ANSWER_AGE);
    if !is_fresh && run.judges().any(|engine| engine.is_asked_about(kind)) {
        describe_change(run, view).await?;
        plugin_checks::repeat(run, view).await?;
    }
    Ok(is_amended)
}

/// Reads the policy's files again, and fails unless the cluster accepts the run's policy. Returns whether the policy has changed.
pub(super) async fn admit(run: &mut Run, view: &View) -> Result<bool, Failure> {
    if !run.is_judged(view) || run.checks.is_for_worker {
        return Ok(false);
    }
    let is_amended = match reload(run).await {
        Ok(is_amended) => is_amended,
        Err(problem) => refuse(run, Refusal::new(Code::PolicyUnusable, problem)).map(|()| false)?,
    };

    let applied: Vec<_> = run.judges().flat_map(|engine| engine.summarize().policies).collect();
    let objection = match read_requirement(run, view).await {
        Ok(requirement) => requirement.and_then(|requirement| requirement.find_objection(&applied)),
        Err(CommandError::Refused(refusal)) => Some(refusal),
        Err(CommandError::Failed(failure)) if is_overridden(run) => {
            Some(Refusal::new(Code::PolicyRequired, failure.problem))
        }
        Err(CommandError::Failed(failure)) => return Err(failure),
    };
    objection.map_or(Ok(()), |refusal| refuse(run, refusal))?;
    Ok(is_amended)
}

/// Does the same during a wait for an approval, which a file that is being edited must not end.
pub(super) async fn follow_files(run: &mut Run, view: &View) -> bool {
    let reloaded = if run.is_judged(view) { reload(run).await } else { Ok(false) };
    reloaded.unwrap_or_else(|problem| {
        let text = format!("{}; mend it before the approval, or the change is refused", problem.message);
        warn_once(run, "policy-unusable", &text);
        false
    })
}

/// Takes on what the policy's files say now, beside what the run began with. Returns whether that is news.
async fn reload(run: &mut Run) -> Result<bool, Problem> {
    let explain = |problem: Problem| Problem {
        message: format!("the policy has changed since the run began, and cannot be used: {}", problem.message),
        ..problem
    };
    let amendment = run.services.policy.reload().map_err(explain)?;
    if let Some(amendment) = amendment.clone() {
        let PolicySummary { added_gate, added_backups, .. } = amendment.summarize();
        run.plan.gate = added_gate.map_or(run.plan.gate, |gate| gate.tighten(run.plan.gate));
        run.checks.owes_backup |= added_backups.is_some();
        run.services.backups = chain_backups(run.services.backups.take().into_iter().chain(added_backups));
        (run.amendment, run.checks.answered_at) = (Some(amendment), None);
        publish(run, run.view.as_deref());
        findings::warn(
            run,
            "policy-changed",
            "the policy may have changed since the run began: its old and its new rules both apply",
        );
    }
    if let Some(amendment) = run.amendment.as_ref().filter(|it| it.is_asked_about(run.workflow.change_kind())) {
        amendment.ready().await.map_err(explain)?;
    }
    Ok(amendment.is_some())
}

async fn read_requirement(run: &mut Run, view: &View) -> Result<Option<Requirement>, CommandError> {
    let doing = "cannot read which policy the cluster requires";
    let mut backoff = Backoff::new(Step::Check, run.plan.timeouts.discover);
    let mut endpoints = view.endpoints();
    loop {
        let endpoint = endpoints.first().or(run.endpoints.first()).cloned().unwrap_or_default();
        match run.services.cluster.read_requirement(&endpoint).await {
            Ok(requirement) => return Ok(requirement),
            Err(error) if matches!(error.reason, Reason::Other | Reason::PermissionDenied) => {
                return Err(Refusal::new(Code::PolicyRequired, format!("{doing}: {error}")).into());
            }
            Err(error) => backoff.wait_out(run, doing, &error).await?,
        }
        endpoints = observed(run, Step::Check).await?.endpoints();
    }
}

fn is_overridden(run: &Run) -> bool {
    run.services.policy.input().override_reason.is_some()
}

fn warn_once(run: &mut Run, code: &'static str, message: &str) {
    if run.checks.warned_codes.insert(code) {
        findings::warn(run, code, message);
    }
}

/// Reports the problem, and fails unless the operator overrides the policy.
fn refuse(run: &mut Run, refusal: Refusal) -> Result<(), Failure> {
    if is_overridden(run) {
        warn_once(run, refusal.code().name(), &refusal.message);
        return Ok(());
    }
    run.checks.is_unadmitted = true;

    let mut failure = findings::report(run, refusal);
    if run.workflow.initiator_kind() == InitiatorKind::Operator {
        failure.hints.push("in an emergency, give the reason with --override-policy".to_owned());
    }
    Err(failure)
}

#[async_trait]
impl Decision for Run {
    async fn renew(&mut self, view: &View) -> Result<(), Failure> {
        if self.is_judged(view) {
            self.view = Some(Arc::new(view.clone()));
            catch_up(self).await?;
        }
        if confirm(self, view).await? {
            catch_up(self).await?;
        }
        Ok(())
    }
}
