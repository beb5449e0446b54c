//! Asks a plugin to judge a change, on the terms of its entry in the policy. Runs and tests of a policy share this.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use runner_config::capabilities::HostResponse;
use runner_core::cluster::metrics::{Measurement, MetricQueries};
use runner_core::cluster::{MemberId, View};
use runner_core::code::Code;
use runner_core::event::Event;
use runner_core::policy::change::{Change, ChangeKind, Triggers};
use runner_core::policy::{Newcomer, Sample, Verdict};
use runner_core::terms::{FaultKind, Severity};
use runner_core::{Finding, PluginFinding};

use super::bindings::exports::runner::plugin::{health_check, promotion};
use super::call::Called;
use super::description::Removals;
use super::load::Plugin;
use super::record::{Exchange, Question};
use super::role::Role;
use super::roles::{health_check_role, promotion_role};
use super::state::Subject;

/// runner reads the metrics this often.
const METRIC_INTERVAL: Duration = Duration::from_secs(1);

/// What a policy's entry says about its plugin's answers.
#[derive(Clone, Debug, Default)]
pub struct EntryTerms {
    /// Whether the plugin may judge removals although the entry has no `operations`. Its author may have thought only of joins.
    pub is_guard: bool,
    /// The metrics that the entry names.
    pub metrics: MetricQueries,
}

impl EntryTerms {
    /// Says what these readings lack of the numbers that the entry asks for.
    fn find_gap(&self, read: &[(String, Measurement)]) -> Option<String> {
        read.iter().find_map(|(name, measured)| {
            let query = self.metrics.get(name).filter(|query| query.is_awaited)?;
            let window = query.window.as_secs_f64();
            match (measured.rate, query.quantile, measured.quantile) {
                (_, Some(_), None) => Some(format!("the metric `{name}` has no quantile over {window} s yet")),
                (None, None, _) => Some(format!("the metric `{name}` has no rate over {window} s yet")),
                _ => None,
            }
        })
    }
}

impl Plugin {
    /// Returns a note if the entry lets the health check judge this removal, and the plugin says that it does not.
    pub(super) fn explain_skipped_removal(&self, triggers: &Triggers, operation: ChangeKind) -> Option<Finding> {
        if operation != ChangeKind::Remove || self.exports.health_check.is_none() {
            return None;
        }
        let has_promotion_rules = self.exports.promotion.is_some() && !self.description.is_idle(Role::Promotion);
        let has_checks = !self.description.is_idle(Role::HealthCheck);
        if !has_checks && !has_promotion_rules {
            return None;
        }
        let (severity, why) = if triggers.is_asked_about(operation) && !has_checks {
            (Severity::Warning, "it judges only a promotion")
        } else if triggers.guards_working_voters && !self.description.narrow(triggers).guards_working_voters {
            (Severity::Info, "it judges only a member that joins")
        } else {
            return None;
        };
        Some(Finding::new(severity, Code::NotJudged, format!("{} is not asked about this change: {why}", self.callee.name)))
    }

    /// Asks the health check.
    pub(super) async fn check(
        &self,
        role: health_check::GuestIndices,
        subject: Subject,
        mut view: Arc<View>,
        newcomer: Arc<Newcomer>,
    ) -> Called<Vec<PluginFinding>> {
        let removal = subject.change.clone().filter(|change| self.terms.is_guard && change.operation == ChangeKind::Remove);
        let leaving = removal.as_ref().and_then(|change| change.leaving.as_ref()?.id);
        if let (Some(Removals::WithoutLeavingMember), Some(id)) = (self.description.removals, leaving) {
            view = Arc::new(leave_out(&view, id));
        }
        let mut called = self.call_check(role.clone(), subject.clone(), view.clone(), newcomer).await;

        // A plugin that does not say how it judges removals is asked once more, with the member that leaves as the newcomer.
        if let (None, Some(change), Err(fault)) = (self.description.removals, removal, &called.result)
            && matches!(fault.kind, FaultKind::Error | FaultKind::Trap)
            && !called.trace.asked.iter().any(may_pass_next_time)
            && let Some(newcomer) = leaving.and_then(|id| describe_as_newcomer(&view, id))
        {
            let change = Change { joining: change.leaving.clone(), ..Change::clone(&change) };
            let subject = Subject { change: Some(Arc::new(change)), ..subject };
            if self.call_check(role, subject, view, Arc::new(newcomer)).await.result.is_ok() {
                let message = format!("it needs a newcomer, so it does not judge this removal: {}", fault.message);
                let remedy = "give it `operations: [join, replace, promote]`, or make it work without a newcomer";
                let (code, remedy) = (Code::NotJudged.name().to_owned(), Some(remedy.to_owned()));
                called.result = Ok(vec![PluginFinding { severity: Severity::Warning, code, message, remedy, member: None }]);
            }
        }
        called
    }

    /// Asks the promotion rules. In most languages a comparison with a missing number is false, so such an approval proves nothing.
    pub(super) async fn evaluate(
        &self,
        role: promotion::GuestIndices,
        subject: Subject,
        view: Arc<View>,
        candidate: MemberId,
        window: Arc<[Sample]>,
    ) -> Called<Verdict> {
        let is_urgent = subject.change.as_ref().is_some_and(|change| change.is_urgent);
        let question = Question::Promotion { view: view.clone(), candidate, window: window.clone() };
        let mut called = self
            .callee
            .put(question, subject, move |guest| promotion_role::evaluate(guest, role, view, candidate, window).boxed())
            .await;

        let gap = self.terms.find_gap(&called.trace.metrics).filter(|_| called.result == Ok(Verdict::Approve));
        match gap {
            Some(gap) if is_urgent => {
                let message = format!("{} approves although {gap}; a repair does not wait for that", self.callee.name);
                self.callee.sink.emit(Event::now(Finding::warning(Code::MetricIncomplete, message).to_event()));
            }
            Some(reason) => called.result = Ok(Verdict::Wait { reason, retry_after: Some(METRIC_INTERVAL) }),
            None => {}
        }
        called
    }

    async fn call_check(
        &self,
        role: health_check::GuestIndices,
        subject: Subject,
        view: Arc<View>,
        newcomer: Arc<Newcomer>,
    ) -> Called<Vec<PluginFinding>> {
        let question = Question::HealthCheck { view: view.clone(), newcomer: newcomer.clone() };
        self.callee.put(question, subject, |guest| health_check_role::check(guest, role, view, newcomer).boxed()).await
    }
}

/// Returns the cluster as it will be. A leader hands over before it leaves.
fn leave_out(view: &View, id: MemberId) -> View {
    let mut view = view.clone();
    view.members.retain(|seen| seen.member.id != id);
    if view.leader == Some(id) {
        let successor = view.voters().find(|seen| seen.healthy()).map(|seen| seen.member.id);
        view.leader = successor;
    }
    view
}

fn describe_as_newcomer(view: &View, id: MemberId) -> Option<Newcomer> {
    let seen = view.get(id)?;
    let version = seen.status.as_ref().ok().map(|status| status.version.clone());
    let member = seen.member.clone();
    Some(Newcomer { name: member.name, peer_urls: member.peer_urls, client_urls: member.client_urls, version })
}

/// Whether a request has failed for a passing reason, so that a second call proves nothing.
fn may_pass_next_time(exchange: &Exchange) -> bool {
    match &exchange.answer {
        Ok(HostResponse::Http(response)) => response.status == 429 || response.status >= 500,
        Ok(_) => false,
        Err(error) => error.kind != "invalid",
    }
}
