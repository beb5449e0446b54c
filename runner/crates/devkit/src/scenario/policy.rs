//! Runs a scenario against all plugins of a policy, and decides as a run does. Notifiers have no say, and are not asked.

use std::sync::Arc;
use std::time::Instant;

use super::expect::{Decision, Expect};
use super::file::Scenario;
use super::host_calls::HostCalls;
use super::report::{Difference, Report};
use super::run::Heard;
use super::situation::{Mistake, Situation};
use runner_core::cluster::metrics::MetricQueries;
use runner_core::message::Renderer;
use runner_core::policy::Answer;
use runner_core::policy::change::{ChangeContext, Triggers};
use runner_core::policy::decision::{Round, Ruling, conclude_checks, conclude_round};
use runner_core::terms::{FailurePolicy, Mode, Outcome, Severity, VerdictKind};
use runner_host::{Answered, CallContext, PluginConfig, Question, Role, StandalonePlugin};

/// A plugin of a policy, or one that a profile adds to it.
pub struct PolicyPlugin {
    component: StandalonePlugin,
    config: PluginConfig,
    triggers: Triggers,
    is_mandatory: bool,
}

/// One run of a scenario.
struct Trial<'a> {
    scenario: &'a Scenario,
    plugins: &'a [PolicyPlugin],
    renderer: &'a dyn Renderer,
    calls: Arc<HostCalls>,
    rulings: Vec<Ruling>,
    log: Vec<String>,
}

/// Something that a plugin has said.
struct Remark<'a> {
    plugin: &'a str,
    code: Option<&'a str>,
    message: &'a str,
    /// The decision that follows from this remark alone.
    decision: Decision,
    /// What kind of remark it is, for the report.
    kind: String,
}

/// Runs a scenario of this file against these plugins, which are in the order of reports.
pub async fn play_policy(scenario: &Scenario, file: &str, plugins: &[PolicyPlugin], renderer: &dyn Renderer) -> Report {
    let started = Instant::now();
    let calls = Arc::new(HostCalls::new(&scenario.host_calls, scenario.host_calls_in_order));
    let mut trial = Trial { scenario, plugins, renderer, calls, rulings: Vec::new(), log: Vec::new() };
    let mut differences = match trial.decide().await {
        Ok(decision) => compare(&scenario.expect, decision, &trial.rulings, renderer).into_iter().collect(),
        Err(what) => vec![Difference::said(what)],
    };
    differences.extend(trial.calls.differences().into_iter().map(Difference::said));
    differences.extend(super::compare::find_unlogged(&scenario.expect, &trial.log));
    Report {
        file: file.to_owned(),
        name: scenario.name.clone(),
        passed: differences.is_empty(),
        differences,
        log: trial.log,
        usage: None,
        took: started.elapsed(),
    }
}

impl PolicyPlugin {
    /// Combines a component with what the policy says about it. An override does not apply to a mandatory plugin.
    pub fn new(component: StandalonePlugin, config: PluginConfig, triggers: Triggers, is_mandatory: bool) -> Self {
        Self { component, config, triggers, is_mandatory }
    }
}

/// Leaves out what a run would not read for an entry with these queries.
fn select_metrics(context: &ChangeContext, queries: &MetricQueries) -> ChangeContext {
    let mut own = context.clone();
    own.metrics.clear();
    for (name, query) in queries {
        let mut members = context.metrics.get(name).cloned().unwrap_or_default();
        if query.quantile.is_none() {
            members.values_mut().flatten().for_each(|measured| measured.quantile = None);
        }
        own.metrics.insert(name.clone(), members);
    }
    own
}

impl Trial<'_> {
    /// Asks the health checks, and then the promotion plugins if a run would get that far.
    async fn decide(&mut self) -> Result<Decision, String> {
        let situation = Situation::new(self.scenario, Role::HealthCheck).map_err(Mistake::describe)?;
        let is_named = |name: &&String| self.plugins.iter().any(|plugin| plugin.config.terms.metrics.contains_key(*name));
        if let Some(name) = situation.context.metrics.keys().find(|name| !is_named(name)) {
            return Err(format!("change.metrics: no entry of the policy has the metric `{name}`"));
        }
        let list = situation.view.list();
        let read_findings = |answered| if let Answered::Findings(findings) = answered { Some(findings) } else { None };
        for (answer, mode) in self.ask_all(&situation, situation.to_health_check(), read_findings).await? {
            self.rulings.push(Ruling::of_check(answer, mode, &list, self.scenario.now));
        }
        if conclude_checks(&self.rulings, None).is_some() {
            return Ok(Decision::Refused);
        }
        if self.scenario.change.as_ref().is_some_and(|change| !change.has_promotion()) {
            return Ok(Decision::Allowed);
        }

        let situation = Situation::new(self.scenario, Role::Promotion).map_err(Mistake::describe)?;
        let question = situation.to_promotion().ok_or("the cluster has no learner to promote")?;
        let read_verdict = |answered| if let Answered::Verdict(verdict) = answered { Some(verdict) } else { None };
        let answers = self.ask_all(&situation, question, read_verdict).await?;
        let rulings: Vec<Ruling> = answers.into_iter().map(|(answer, mode)| Ruling::of_promotion(answer, mode)).collect();
        let round = conclude_round(&rulings);
        self.rulings.extend(rulings);
        Ok(match round {
            Round::Approved => Decision::Allowed,
            Round::Waiting { .. } => Decision::Waiting,
            Round::Refused(_) => Decision::Refused,
        })
    }

    /// Asks the plugins that have the question's role and are selected for the change. They are asked one after the
    /// other, so that each takes the same entries of `hostCalls` every time.
    async fn ask_all<T>(
        &mut self,
        situation: &Situation,
        question: Question,
        read: impl Fn(Answered) -> Option<T>,
    ) -> Result<Vec<(Answer<T>, Mode)>, String> {
        let change = &situation.change;
        let mut answers = Vec::new();
        for PolicyPlugin { component, config, triggers, is_mandatory } in self.plugins {
            let has_role = question.role().is_some_and(|role| component.has_rules(role));
            if !has_role || !(triggers.is_asked_about(change.operation) || triggers.guards(change)) {
                continue;
            }
            let name = &config.name;
            let heard = Arc::new(Heard::default());
            let context = CallContext {
                settings: config.settings.clone(),
                grants: Some(config.grants.clone()),
                answered_already: false,
                limits: config.limits.clone(),
                now: self.scenario.now,
                wasi_clock: Vec::new(),
                wasi_seed: None,
                provider: self.calls.clone(),
                sink: heard.clone(),
            };
            let call = component
                .ask(
                    Some(Arc::clone(change)),
                    Arc::new(select_metrics(&situation.context, &config.terms.metrics)),
                    context,
                    question.clone(),
                )
                .await;
            self.log.extend(heard.lines().into_iter().map(|line| format!("{name}: {line}")));
            let call = call.map_err(|problem| self.renderer.render(&problem.message))?;

            let result = call.result.map(&read).transpose().ok_or_else(|| format!("{name} answered another question"))?;
            let answer = Answer {
                plugin: name.clone(),
                result,
                failure_policy: config.failure_policy.unwrap_or(FailurePolicy::Fail),
                waivers: Arc::clone(&config.waivers),
                usage: call.usage,
            };
            let is_overridden = change.override_reason.is_some() && !is_mandatory;
            answers.push((answer, if is_overridden { Mode::Monitor } else { config.mode }));
        }
        Ok(answers)
    }
}

impl Remark<'_> {
    fn is_expected(&self, expect: &Expect) -> bool {
        expect.plugin.as_ref().is_none_or(|pattern| pattern.fits(self.plugin))
            && expect.code.as_ref().is_none_or(|pattern| self.code.is_some_and(|code| pattern.fits(code)))
            && expect.message.as_ref().is_none_or(|pattern| pattern.fits(self.message))
    }

    fn describe(&self) -> String {
        let code = self.code.map(|code| format!(" [{code}]")).unwrap_or_default();
        format!("{}{code} ({}): {}", self.plugin, self.kind, self.message)
    }
}

/// Returns how the decision differs from the expected one. A named plugin, code and message must fit one remark that
/// leads to this decision: a waived error does not explain a refusal.
fn compare(expect: &Expect, decision: Decision, rulings: &[Ruling], renderer: &dyn Renderer) -> Option<Difference> {
    let remarks: Vec<Remark<'_>> = rulings.iter().flat_map(list_remarks).collect();
    let named = [("plugin", &expect.plugin), ("code", &expect.code), ("message", &expect.message)];
    let named: Vec<String> = named.iter().filter_map(|(key, text)| Some(format!("{key}: {}", text.as_ref()?))).collect();
    let is_explained = named.is_empty() || remarks.iter().any(|it| it.decision == decision && it.is_expected(expect));
    let what = match (expect.decision == Some(decision), is_explained) {
        (true, true) => return None,
        (true, false) => "the decision has another reason than the expected one",
        (false, _) => "the decision differs from the expected one",
    };
    let describe = |decision: Decision| format!("decision: {decision}");
    let unasked = rulings.is_empty().then(|| "no plugin is asked about this change".to_owned());
    let waivers = rulings.iter().flat_map(|ruling| &ruling.idle_waivers).map(|finding| renderer.render(&finding.message));
    Some(Difference {
        what: what.to_owned(),
        expected: expect.decision.map(describe).into_iter().chain(named).collect(),
        got: [describe(decision)]
            .into_iter()
            .chain(unasked)
            .chain(remarks.iter().map(Remark::describe))
            .chain(waivers)
            .collect(),
    })
}

fn list_remarks<'a>(ruling: &'a Ruling) -> Vec<Remark<'a>> {
    let remark = |code: Option<&'a str>, message: &'a str, decision: Decision, kind: &str| match ruling.mode {
        Mode::Enforce => Remark { plugin: &ruling.plugin, code, message, decision, kind: kind.to_owned() },
        Mode::Monitor => {
            Remark { plugin: &ruling.plugin, code, message, decision: Decision::Allowed, kind: format!("{kind}, monitored") }
        }
    };
    let findings = ruling.findings.iter().map(|(finding, waived)| {
        let is_refusal = finding.severity == Severity::Error && waived.is_none();
        let decision = if is_refusal { Decision::Refused } else { Decision::Allowed };
        remark(
            Some(&finding.code),
            &finding.message,
            decision,
            if waived.is_some() { "waived" } else { finding.severity.name() },
        )
    });
    let failed = Some(Outcome::PluginFailed.name());
    let verdict = match ruling.verdict {
        VerdictKind::Failed => Some((failed, Decision::Refused)),
        VerdictKind::Ignored => Some((failed, Decision::Allowed)),
        VerdictKind::Wait => Some((None, Decision::Waiting)),
        // A health check's findings say why it refuses.
        VerdictKind::Reject if ruling.findings.is_empty() => Some((None, Decision::Refused)),
        _ => None,
    };
    findings.chain(verdict.map(|(code, decision)| remark(code, &ruling.reason, decision, ruling.verdict.name()))).collect()
}
