//! Keeps the policy's decision fresh until the run's first change of the voters.
//!
//! After that change nothing here refuses any more: a replacement that stopped halfway would leave two or four voters.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::{Sync, check, plugin_checks, stored_policies};
use crate::Problem;
use crate::change::InitiatorKind;
use crate::cluster::{MemberId, View};
use crate::history::{MemberRequest, MemberRole};
use crate::pipeline::describe::{describe_change, publish};
use crate::pipeline::findings;
use crate::pipeline::plan::workflow::Role;
use crate::pipeline::ports::backups::chain_backups;
use crate::pipeline::removal::Decision;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action as _;
use crate::pipeline::{Failure, backup, history, recent_history};
use crate::refusal::Code;
use crate::summary::PolicySummary;

/// How long the health checks' answers count as fresh.
pub(super) const MAX_ANSWER_AGE: Duration = Duration::from_secs(1);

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

/// Fails unless today's policy allows the change now. Call it right before the proof. Returns whether the policy or the history has
/// only just changed, so that the gate, the promotion rules and the backup are still to come.
pub(super) async fn confirm(run: &mut Run, view: &View) -> Result<bool, Failure> {
    if !run.is_judged(view) {
        return Ok(false);
    }
    let is_amended = admit(run, view).await?;
    let has_new_history = recent_history::refresh(run, view).await?;

    let kind = run.workflow.change_kind();
    let is_fresh = run.checks.answered_at.is_some_and(|at| at.elapsed() <= MAX_ANSWER_AGE);
    if !is_fresh && run.judges().any(|engine| engine.is_asked_about(kind)) {
        describe_change(run, view).await?;
        plugin_checks::repeat(run, view).await?;
    }
    Ok(is_amended || has_new_history)
}

/// Reads the policy's files and the cluster's rules again, and fails unless the run can obey them. Returns whether they have changed.
pub(super) async fn admit(run: &mut Run, view: &View) -> Result<bool, Failure> {
    let is_judged = run.is_judged(view);
    // A run that is resumed after its first change still needs the cluster's gate and promotion rules, which no journal keeps.
    let lacks_stored = run.checks.stored.is_none() && !run.checks.is_redundant && !run.journal.state().promoted;
    if run.checks.is_for_worker || !(is_judged || lacks_stored) {
        return Ok(false);
    }
    let mut is_amended = match if is_judged { reload(run).await } else { Ok(false) } {
        Ok(is_amended) => is_amended,
        Err(problem) => refuse(run, Failure::refusal(Code::PolicyUnusable, problem)).map(|()| false)?,
    };

    let keys = match stored_policies::read_keys(run, view).await {
        Ok(keys) => keys,
        Err(refusal) if refusal.code().is_some() => return refuse(run, refusal).map(|()| is_amended),
        Err(failure) if is_overridden(run) => {
            return refuse(run, Failure::refusal(Code::PolicyRequired, failure.problem)).map(|()| is_amended);
        }
        Err(failure) => return Err(failure),
    };
    is_amended |= stored_policies::take_on(run, keys.list_stored());
    stored_policies::restore_marker(run, view, &keys).await;

    let applied: Vec<_> = run.judges().flat_map(|engine| engine.summarize().policies).collect();
    let unmet = keys.find_objection(&applied).filter(|_| is_judged);
    for refusal in run.stored.unusable.clone().into_iter().chain(unmet) {
        refuse(run, refusal)?;
    }
    Ok(is_amended)
}

/// Does the same during a wait for an approval, which a file that is being edited must not end.
pub(super) async fn follow(run: &mut Run, view: &View) -> bool {
    let reloaded = if run.is_judged(view) { reload(run).await } else { Ok(false) };
    let has_new_files = reloaded.unwrap_or_else(|problem| {
        let text = format!("{}; mend it before the approval, or the change is refused", problem.message);
        warn_once(run, "policy-unusable", &text);
        false
    });
    stored_policies::follow(run).await || has_new_files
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
        for gate in [&mut run.plan.gate, &mut run.own_gate] {
            *gate = added_gate.map_or(*gate, |added| added.tighten(*gate));
        }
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
    find_amendments_fault(run).await.map_or(Ok(amendment.is_some()), |problem| Err(explain(problem)))
}

/// Returns why a plugin that the files have got, and that has a say in this change, cannot be used.
pub(super) async fn find_amendments_fault(run: &Run) -> Option<Problem> {
    let unusable = run.amendment.as_ref()?.list_unusable(run.workflow.change_kind()).await;
    unusable.into_iter().find(|plugin| plugin.has_say).map(|plugin| plugin.problem)
}

pub(super) fn is_overridden(run: &Run) -> bool {
    run.services.policy.input().override_reason.is_some()
}

pub(super) fn warn_once(run: &mut Run, code: &str, message: &str) {
    if run.checks.warnings.insert(message.to_owned()) {
        findings::warn(run, code, message);
    }
}

/// Reports the problem, and fails unless the operator overrides the policy. A run that changes nothing fails only after the rules.
fn refuse(run: &mut Run, refusal: Failure) -> Result<(), Failure> {
    if is_overridden(run) {
        warn_once(run, refusal.name_code(), &refusal.message);
        return Ok(());
    }
    run.checks.is_unadmitted = true;

    let failure = findings::report(run, refusal);
    let failure = offer_override(run, failure);
    if run.checks.is_dry_run {
        run.checks.objection.get_or_insert(failure);
        return Ok(());
    }
    Err(failure)
}

pub(super) fn offer_override(run: &Run, failure: Failure) -> Failure {
    match run.workflow.initiator_kind() {
        InitiatorKind::Operator => failure.hint("in an emergency, give the reason with --override-policy"),
        InitiatorKind::Watcher => failure,
    }
}

#[async_trait]
impl Decision for Run {
    async fn renew(&mut self, view: &View) -> Result<(), Failure> {
        if self.is_judged(view) {
            self.view = Some(Arc::new(view.clone()));
            catch_up(self).await?;
        }
        if confirm(self, view).await? {
            // A standby's promotion rules must approve before its predecessor leaves.
            if self.workflow.is_promotion() {
                Sync(Role::Voter).run(self).await?;
            }
            catch_up(self).await?;
        }
        Ok(())
    }

    async fn record_removal(&mut self, view: &View, id: MemberId) -> bool {
        self.endpoints = view.endpoints();
        history::open(self, view.list(), MemberRequest { id, role: MemberRole::Absent }, self.is_judged(view)).await
    }
}
