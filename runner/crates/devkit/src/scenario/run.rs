//! Runs a scenario against a component.

use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use runner_core::message::{Message, Renderer};
use serde_json::Value;

use super::compare;
use super::file::Scenario;
use super::host_calls::HostCalls;
use super::report::{Difference, Report};
use super::situation::{Mistake, Situation};
use runner_core::Problem;
use runner_core::cluster::{MemberId, View};
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::policy::change::{Change, ChangeContext};
use runner_host::{Answered, CallContext, CallRecord, Limits, Question, Role, StandalonePlugin, ToldEvent};

/// Runs a scenario of this file against a component: in a fresh instance, without a cluster or a network, at the
/// scenario's own time, and with the same random bytes each time.
pub async fn play(scenario: &Scenario, file: &str, plugin: &StandalonePlugin, renderer: &dyn Renderer) -> Report {
    let started = Instant::now();
    let heard = Arc::new(Heard::default());
    let mut play = Play {
        scenario,
        plugin,
        renderer,
        heard: heard.clone(),
        change: None,
        change_context: Arc::default(),
        differences: Vec::new(),
        usage: None,
    };
    if let Err(what) = play.play().await {
        play.differences.push(Difference::said(what));
    }
    let log = heard.lines();
    play.differences.extend(compare::find_unlogged(&scenario.expect, &log));
    let Play { differences, usage, .. } = play;
    let (file, name) = (file.to_owned(), scenario.name.clone());
    Report { file, name, passed: differences.is_empty(), differences, log, usage, took: started.elapsed() }
}

struct Play<'a> {
    scenario: &'a Scenario,
    plugin: &'a StandalonePlugin,
    renderer: &'a dyn Renderer,
    heard: Arc<Heard>,
    /// The change that the scenario's question is about.
    change: Option<Arc<Change>>,
    change_context: Arc<ChangeContext>,
    differences: Vec<Difference>,
    usage: Option<runner_core::event::Usage>,
}

impl Play<'_> {
    /// Asks the plugin and collects the differences. Fails with the reason if it is pointless to go on.
    async fn play(&mut self) -> Result<(), String> {
        let (question, view) = self.question()?;
        let settings_only = matches!(question, Question::Settings);
        if settings_only && !self.plugin.checks_settings() {
            return Err("it does not check its settings".to_owned());
        }
        if self.plugin.checks_settings() && !settings_only && !self.accepts_settings().await? {
            return Ok(());
        }
        let calls = Arc::new(HostCalls::new(&self.scenario.host_calls, self.scenario.host_calls_in_order));
        let call = match self.ask(question, calls.clone()).await {
            Ok(call) => call,
            Err(refused) => return self.refused(&refused),
        };
        self.usage = Some(call.usage);
        let member = |id: &str| {
            let id: MemberId = id.parse().ok()?;
            view.as_ref()?.get(id).map(|m| m.member.name.clone())
        };
        self.differences.extend(compare::answer(&self.scenario.expect, &call.result, &member));
        self.differences.extend(calls.differences().into_iter().map(Difference::said));
        if !self.differences.is_empty() {
            self.differences.extend(describe_denials(&call));
        }
        Ok(())
    }

    async fn ask(&self, question: Question, calls: Arc<HostCalls>) -> Result<CallRecord, Problem> {
        let context = CallContext {
            settings: Value::Object(self.scenario.settings.clone()),
            grants: self.scenario.grants.clone(),
            answered_already: false,
            limits: Limits::default(),
            now: self.scenario.now,
            wasi_clock: Vec::new(),
            wasi_seed: None,
            provider: calls,
            sink: self.heard.clone(),
        };
        self.plugin.ask(self.change.clone(), Arc::clone(&self.change_context), context, question).await
    }

    /// Whether the plugin accepts the scenario's settings. In a run, a plugin that does not is asked nothing else.
    async fn accepts_settings(&mut self) -> Result<bool, String> {
        let nothing = Arc::new(HostCalls::new(&[], false));
        let call = match self.ask(Question::Settings, nothing).await {
            Ok(call) => call,
            Err(refused) => return self.refused(&refused).map(|()| false),
        };
        if matches!(&call.result, Ok(Answered::Problems(problems)) if problems.iter().all(|it| it.is_doubt())) {
            return Ok(true);
        }
        let got = compare::lines(&call.result);
        self.differences.push(Difference { what: "it refuses its settings".to_owned(), expected: Vec::new(), got });
        Ok(false)
    }

    fn refused(&self, refused: &Problem) -> Result<(), String> {
        match &self.scenario.expect.refused {
            Some(pattern) if pattern.fits(&self.renderer.render(&refused.message)) => Ok(()),
            _ => Err(self.renderer.render(&Message::join([&refused.message].into_iter().chain(&refused.hints), "; "))),
        }
    }

    /// Returns the question that the scenario asks, and the cluster that it is about, if any. Notes its change.
    fn question(&mut self) -> Result<(Question, Option<Arc<View>>), String> {
        let scenario = self.scenario;
        if scenario.expect.decision.is_some() {
            return Err("only a whole policy makes a decision".to_owned());
        }
        if scenario.expect.problems.is_some() {
            return Ok((Question::Settings, None));
        }
        let role = self.role()?;
        let situation = Situation::new(scenario, role).map_err(Mistake::describe)?;
        let is_voter_news = role == Role::Notifier && scenario.is_voter_news();
        if !is_voter_news && !scenario.is_command_news() {
            self.change = Some(Arc::clone(&situation.change));
        }
        self.change_context = Arc::clone(&situation.context);
        let question = match role {
            Role::HealthCheck => situation.to_health_check(),
            Role::Promotion => situation.to_promotion().ok_or("no member is promoted in a removal")?,
            Role::Notifier => {
                let events = scenario.events.iter().flatten().map(|fields| {
                    let (kind, at, json) = super::facts::event(fields, scenario.now)?;
                    Ok(ToldEvent { kind, at_ms: u64::try_from(at.as_millisecond()).unwrap_or(0), json })
                });
                Question::Notifier { events: events.collect::<Result<_, String>>()? }
            }
        };
        Ok((question, Some(situation.view)))
    }

    /// Returns the role that is asked: the scenario's, or else the plugin's only role.
    fn role(&self) -> Result<Role, String> {
        match (self.scenario.find_role(), self.plugin.roles()) {
            (Some(role), _) => Ok(role),
            (None, [only]) => Ok(*only),
            (None, roles) => {
                let names: Vec<&str> = roles.iter().map(|role| role.name()).collect();
                Err(format!("the scenario does not say which role is asked; write `role:` with one of {}", names.join(", ")))
            }
        }
    }
}

/// Names the requests that were denied. A request that the grants deny looks like one that the plugin has not made.
fn describe_denials(call: &CallRecord) -> Vec<Difference> {
    let refusals = call.asked.iter().filter_map(|exchange| exchange.answer.as_ref().err());
    let mut messages: Vec<&str> =
        refusals.filter(|refusal| refusal.kind == "denied").map(|refusal| refusal.message.as_str()).collect();
    messages.dedup();
    messages.into_iter().map(|message| Difference::said(format!("a request was denied: {message}"))).collect()
}

/// Keeps what a plugin logs.
#[derive(Default)]
pub(super) struct Heard(Mutex<Vec<String>>);

impl Heard {
    pub(super) fn lines(&self) -> Vec<String> {
        self.0.lock().clone()
    }
}

impl EventSink<Message> for Heard {
    fn emit(&self, event: Event<Message>) {
        if let EventKind::PluginLog { level, message, .. } = event.kind {
            self.0.lock().push(format!("{level}: {message}"));
        }
    }
}
