//! Keeps the policy's decision fresh until the run's first change of the voters.
//!
//! After that change nothing here refuses any more: a replacement that stopped halfway would leave two or four voters.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::{Sync, check, plugin_checks, standing_policy, stored_policies};
use crate::cluster::history::{MemberRequest, MemberRole};
use crate::cluster::{MemberId, View};
use crate::code::Code;
use crate::event::describe_warning;
use crate::message::Message;
use crate::pipeline::describe::{describe_change, update_facts};
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::removal::Decision;
use crate::pipeline::run::Run;
use crate::pipeline::run::state::Due;
use crate::pipeline::step::Action as _;
use crate::pipeline::{backup, history, recent_history, repair};
use crate::policy::change::InitiatorKind;
use crate::ports::Refreshed;
use crate::terms::Mode;
use crate::{Failure, Problem, message};

/// How long the health checks' answers count as fresh.
pub(super) const MAX_ANSWER_AGE: Duration = Duration::from_secs(1);

/// Repeats what a wait may have outdated, apart from the policy's checks. A second call does nothing unless the run has waited
/// for an approval again, so that a long backup cannot keep a run from its change.
pub(super) async fn catch_up(run: &mut Run) -> Result<(), Failure> {
    if run.journal.state().replace_intended {
        return Ok(());
    }
    // The confirmation refuses a file that cannot be used.
    refresh(run, true).await;
    let due = std::mem::replace(&mut run.checks.due, Due::Nothing);
    if due >= Due::Backup {
        backup::ensure(run).await?;
    }
    if due == Due::Checks {
        run.checks.node_labels.clear();
        check::again(run).await?;
    }
    Ok(())
}

/// Fails unless today's policy allows the change now. Call it right before the proof. Returns whether the policy or the history has
/// only just changed, so that the gate, the promotion rules and the backup are still to come.
pub(super) async fn confirm(run: &mut Run, view: &View) -> Result<bool, Failure> {
    if !run.is_judged(view) {
        return Ok(false);
    }
    let has_new_rules = admit(run, view).await?;
    let has_new_history = recent_history::refresh(run, view).await?;

    let is_fresh = run.checks.answered_at.is_some_and(|at| at.elapsed() <= MAX_ANSWER_AGE);
    if !is_fresh && run.policy().asks(Mode::Enforce, &run.change()) {
        describe_change(run, view).await?;
        plugin_checks::repeat(run, view).await?;
    }
    Ok(has_new_rules || has_new_history)
}

/// Reads the policy's files and the cluster's rules again, and fails unless the run can obey them. Returns whether they have changed.
pub(super) async fn admit(run: &mut Run, view: &View) -> Result<bool, Failure> {
    let is_judged = run.is_judged(view);
    // A run that is resumed after its first change still needs the cluster's gate and promotion rules, which no journal keeps.
    let lacks_stored = run.checks.stored.is_none() && !run.checks.is_redundant && !run.journal.state().promoted;
    if run.checks.is_for_worker || !(is_judged || lacks_stored) {
        return Ok(false);
    }
    let keys = match stored_policies::read_keys(run, view).await {
        Err(failure) if failure.code().is_none() && !is_overridden(run) => return Err(failure),
        keys => keys,
    };
    if let Ok(keys) = &keys {
        stored_policies::remember(run, keys.list_stored());
    }
    let (has_changed, file_error) = refresh(run, is_judged).await;

    let mut refusals = Vec::from_iter(file_error.map(|problem| Failure::refusal(Code::PolicyUnusable, problem)));
    refusals.extend(run.policy().unusable.clone());
    match keys {
        Ok(keys) if is_judged => refusals.extend(keys.find_objection(&run.policy().policies)),
        Ok(_) => {}
        Err(failure) => refusals.push(Failure::refusal(Code::PolicyRequired, failure.problem)),
    }
    // A node that lacks parts of several policies gets one list.
    refusals.dedup_by(|later, earlier| {
        let is_same_kind = later.code() == Some(Code::PolicyUnusable) && earlier.code() == later.code();
        if is_same_kind {
            *earlier = earlier.clone().and_problem(later.problem.clone());
        }
        is_same_kind
    });
    for refusal in refusals {
        refuse(run, refusal)?;
    }
    if is_judged && let Some(refusal) = standing_policy::find_objection(run, view).await? {
        refuse_unless_urgent(run, view, refusal).await?;
    }
    Ok(has_changed)
}

/// Does the same during a wait, which a file that is being edited must not end.
pub(super) async fn follow(run: &mut Run, reads_files: bool) -> bool {
    stored_policies::poll(run).await;
    let (has_changed, file_error) = refresh(run, reads_files).await;
    if let Some(problem) = file_error {
        let text = message!("{}; mend it before the approval, or the change is refused", problem.message);
        warn_once(run, Code::PolicyUnusable.name(), &text);
    }
    has_changed
}

/// Puts the run under today's policies. Returns whether they have changed, and why the files cannot be used.
async fn refresh(run: &mut Run, reads_files: bool) -> (bool, Option<Problem>) {
    let stored = run.checks.stored.as_ref().map_or(&[][..], |(stored, _)| stored);
    let Refreshed { policy, update, mut file_error } =
        Arc::clone(&run.services.policy).refresh(&run.change(), stored, reads_files).await;
    run.services.policy = policy;
    if let Some(problem) = &mut file_error {
        problem.message.prepend("the policy has changed since the run began, and cannot be used: ");
    }
    let Some(update) = update else { return (false, file_error) };

    run.plan.limits.gate = update.gate.unwrap_or(run.plan.limits.gate);
    run.plan.limits.timeouts.approval = update.approval_timeout.unwrap_or(run.plan.limits.timeouts.approval);
    if update.backups.is_some() {
        run.services.backups = update.backups;
        run.backed_up = None;
        run.checks.due = run.checks.due.max(Due::Backup);
    }
    findings::tell_all(run, &update.notes, &mut Counts::default());
    run.checks.answered_at = None;
    let view = run.view.clone();
    update_facts(run, view.as_deref());
    (true, file_error)
}

pub(super) fn is_overridden(run: &Run) -> bool {
    run.policy().input.override_reason.is_some()
}

/// `name` is that of a code, or of a failure's outcome.
pub(super) fn warn_once(run: &mut Run, name: &'static str, message: &Message) {
    if run.checks.warnings.insert(message.clone()) {
        run.emit(describe_warning(name, message.clone()));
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

/// Does the same, but lets a repair go on with a warning.
pub(super) async fn refuse_unless_urgent(run: &mut Run, view: &View, refusal: Failure) -> Result<(), Failure> {
    if repair::is_urgent(run, view).await {
        warn_once(run, refusal.name_code(), &message!("{}; that alone stops no repair and no resumed run", refusal.message));
        return Ok(());
    }
    refuse(run, refusal)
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
                Sync(JoinRole::Voter).run(self).await?;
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
