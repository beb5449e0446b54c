//! Asks the plugins the pipeline's questions. All plugins of a role are asked concurrently, each in its own guarded
//! call.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::{BoxFuture, Shared, join_all};
use futures::{FutureExt, TryFutureExt};
use parking_lot::{Mutex, MutexGuard};
use tokio_util::task::AbortOnDropHandle;

use super::call::{Called, Trace};
use super::habits::Habits;
use super::load::{Plugin, PluginConfig};
use super::load_error;
use super::loading::{Failed, Loaded, Loading};
use super::mistakes;
use super::record::{Question, ToldEvent};
use super::role::Role;
use super::roles::{Exports, notifier_role};
use super::state::Subject;
use super::told::{News, Told};
use runner_config::grants::{Capability, Grants};
use runner_core::Problem;
use runner_core::change::{Change, ChangeContext, ChangeKind, Notice, Occasion, PolicyInput, Triggers};
use runner_core::cluster::{MemberId, View};
use runner_core::event::{Event, Usage};
use runner_core::metrics::{MetricQueries, MetricQuery, MetricsWindow};
use runner_core::pipeline::{Answer, FaultKind, Finding, Mode, Newcomer, PluginFault, PolicyEngine, Sample, Verdict};
use runner_core::summary::{PolicySummary, UnusablePlugin};

/// The least time between two questions to a plugin that has approved and may ask a server.
const SERVER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The plugins of a run. Loading starts at once, in the background. Dropping this ends loading and every call.
pub struct Plugins {
    /// The names and modes of the plugins that this asks.
    configured: Vec<(String, Mode)>,
    /// Which plugins this asks.
    asked: Asked,
    loaded: Shared<BoxFuture<'static, Loaded>>,
    settings: Arc<RunSettings>,
    /// What questions are about.
    subject: Mutex<Subject>,
    /// The context of each plugin that names metrics. A plugin sees only its own.
    contexts: Mutex<BTreeMap<String, Arc<ChangeContext>>>,
    habits: Arc<BTreeMap<String, Habits>>,
    history: Mutex<History>,
}

/// What the plugins were asked and told in this run, as far as their habits need it.
#[derive(Default)]
struct History {
    has_checked: bool,
    /// The notices, each with its notifier.
    notices: Vec<(String, ToldEvent)>,
}

/// What a run says about its plugins as a whole.
#[derive(Default)]
pub struct RunSettings {
    /// What they are given besides the cluster.
    pub input: PolicyInput,
    /// When each is asked and told, by its name, unless that is the default.
    pub triggers: BTreeMap<String, Triggers>,
    /// The metrics of each plugin that names some, by the plugin's name.
    pub metrics: BTreeMap<String, MetricQueries>,
    /// What the notifiers know from earlier runs.
    pub told: Arc<Told>,
    /// Where they come from.
    pub summary: PolicySummary,
}

/// Which plugins a question is put to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asked {
    Everybody,
    In(Mode),
    Nobody,
}

impl Asked {
    fn has(self, mode: Mode) -> bool {
        match self {
            Self::Everybody => true,
            Self::In(wanted) => mode == wanted,
            Self::Nobody => false,
        }
    }
}

impl Plugins {
    /// Starts to load these plugins.
    ///
    /// [`PolicyEngine::ready`] says whether the plugins can be used at all.
    ///
    /// # Panics
    ///
    /// Panics outside of a tokio runtime.
    pub fn load(configs: Vec<PluginConfig>, loading: Loading) -> Self {
        let configured = configs.iter().map(|c| (c.name.clone(), c.mode)).collect();
        let habits = Arc::new(configs.iter().map(|config| (config.name.clone(), Habits::of(config))).collect());
        let loaded = loading.start(configs).boxed().shared();
        Self {
            configured,
            asked: Asked::Everybody,
            loaded,
            settings: Arc::default(),
            subject: Mutex::default(),
            contexts: Mutex::default(),
            habits,
            history: Mutex::default(),
        }
    }

    /// Waits until the plugins are loaded, and returns the names of those that were left out because they would have to be compiled.
    pub async fn list_uncompiled(&self) -> Vec<String> {
        self.loaded.clone().await.uncompiled.to_vec()
    }

    /// Returns the same plugins with these settings.
    #[must_use]
    pub fn with_settings(self, settings: RunSettings) -> Self {
        Self { settings: Arc::new(settings), ..self }
    }

    /// Returns the same plugins (they are not loaded again), but asks only those in this mode. Returns `None` if no
    /// plugin has this mode.
    pub fn only(&self, mode: Mode) -> Option<Self> {
        let configured: Vec<_> = self.configured.iter().filter(|(.., m)| *m == mode).cloned().collect();
        (!configured.is_empty()).then(|| Self { configured, asked: Asked::In(mode), ..self.nobody() })
    }

    /// Returns the same plugins, but asks none of them. [`PolicyEngine::ready`] still says whether they can be used.
    pub fn nobody(&self) -> Self {
        Self {
            configured: Vec::new(),
            asked: Asked::Nobody,
            loaded: self.loaded.clone(),
            settings: Arc::clone(&self.settings),
            subject: Mutex::new(self.lock_subject().clone()),
            contexts: Mutex::new(self.contexts.lock().clone()),
            habits: Arc::clone(&self.habits),
            history: Mutex::default(),
        }
    }

    fn lock_subject(&self) -> MutexGuard<'_, Subject> {
        self.subject.lock()
    }

    fn choose_subject(&self, plugin: &Plugin, subject: &Subject) -> Subject {
        let context = Arc::clone(self.contexts.lock().get(&*plugin.callee.name).unwrap_or(&subject.context));
        Subject { change: subject.change.clone(), context }
    }

    /// Lists the plugins that this asks and that name metrics.
    fn list_measuring(&self) -> impl Iterator<Item = (&String, &MetricQueries)> {
        self.configured.iter().filter_map(|(name, _)| self.settings.metrics.get_key_value(name))
    }

    fn has_habit(&self, plugin: &str, habit: impl Fn(&Habits) -> bool) -> bool {
        self.habits.get(plugin).is_some_and(habit)
    }

    fn lock_history(&self) -> MutexGuard<'_, History> {
        self.history.lock()
    }

    /// Returns the events for one notifier. One that raises alerts learns at the end which notices it was sent, so that it resolves
    /// those and no others.
    fn choose_events(&self, plugin: &str, events: &Arc<[ToldEvent]>, occasion: Occasion) -> Arc<[ToldEvent]> {
        let Some((last, earlier)) = events.split_last().filter(|_| self.has_habit(plugin, |it| it.repeats_alerts)) else {
            return events.clone();
        };
        let notices = &mut self.lock_history().notices;
        if occasion != Occasion::End {
            notices.push((plugin.to_owned(), last.clone()));
            return events.clone();
        }
        let sent = notices.iter().filter(|(name, _)| name == plugin).map(|(_, notice)| notice);
        earlier.iter().chain(sent).chain([last]).cloned().collect()
    }

    fn find_triggers(&self, plugin: &str) -> &Triggers {
        const DEFAULT: &Triggers = &Triggers { operations: None, notify_on: None, guards_working_voters: false };
        self.settings.triggers.get(plugin).unwrap_or(DEFAULT)
    }

    /// Whether the plugin is asked about this change. A question without one is about a join.
    fn is_judge(&self, plugin: &str, change: Option<&Change>) -> bool {
        let triggers = self.find_triggers(plugin);
        triggers.is_asked_about(change.map(|change| change.operation).unwrap_or_default())
            || change.is_some_and(|change| triggers.guards(change))
    }

    /// Whether the plugin's health check is asked only because the present change removes a working voter.
    fn is_guard(&self, plugin: &str) -> bool {
        self.lock_subject().change.as_ref().is_some_and(|change| self.find_triggers(plugin).guards(change))
    }

    /// Whether the plugin can refuse a change of this kind.
    fn has_say(&self, plugin: &str, mode: Mode, change: ChangeKind, may_have: impl Fn(Role) -> bool) -> bool {
        let is_judge = may_have(Role::HealthCheck) || may_have(Role::Promotion);
        let is_asked = (is_judge && self.find_triggers(plugin).is_asked_about(change))
            || (may_have(Role::HealthCheck) && self.is_guard(plugin));
        is_asked && self.asked.has(mode) && mode == Mode::Enforce
    }

    /// Passes the events to the notifiers that want this news, and do not have it yet.
    async fn tell(&self, events: Arc<[ToldEvent]>, news: News, subject: Subject) -> Vec<Answer<()>> {
        let events = notifier_role::add_author(&events, &subject.context);
        let kind = subject.change.as_ref().map(|change| change.operation);
        let told = &self.settings.told;
        let is_news = |plugin: &str| self.has_habit(plugin, |it| it.repeats_alerts) || !told.has(plugin, &news);
        let is_chosen = |plugin: &str| self.find_triggers(plugin).is_told(news.occasion, kind) && is_news(plugin);
        let question = |plugin: Arc<Plugin>, role| {
            let events = self.choose_events(&plugin.callee.name, &events, news.occasion);
            let subject = self.choose_subject(&plugin, &subject);
            let asked = Question::Notifier { events: events.clone() };
            async move { plugin.callee.put(asked, subject, |guest| notifier_role::notify(guest, role, events).boxed()).await }
                .boxed()
        };

        let answers = self.ask(Role::Notifier, is_chosen, |exports| exports.notifier.clone(), question).await;
        answers.iter().filter(|answer| answer.result.is_ok()).for_each(|answer| told.add(&answer.plugin, &news));
        answers
    }

    /// Asks every chosen plugin that has `role`, concurrently. The answers are in the order of the configuration.
    async fn ask<I, T>(
        &self,
        role: Role,
        is_chosen: impl Fn(&str) -> bool,
        find: impl Fn(&Exports) -> Option<I>,
        question: impl Fn(Arc<Plugin>, I) -> BoxFuture<'static, Called<T>>,
    ) -> Vec<Answer<T>>
    where
        T: Send + 'static,
    {
        let Loaded { usable, failed, .. } = self.loaded.clone().await;
        let asked = usable.iter().filter(|plugin| self.asked.has(plugin.mode) && is_chosen(&plugin.callee.name));
        let having: Vec<_> = asked.filter_map(|plugin| find(&plugin.exports).map(|indices| (plugin, indices))).collect();
        // Handing a call over to another thread and back takes longer than a short call itself. A guest lets the other
        // futures of this task run, too (see `Callee::store`), but the host's answer to a granted question may not.
        let here = matches!(having.as_slice(), [(alone, _)] if alone.callee.identity.grants == Grants::default());
        let asked = having.into_iter().map(|(plugin, indices)| {
            let call = question(plugin.clone(), indices);
            let call = if here {
                // As in a task of its own, a panic ends the call and not the run.
                AssertUnwindSafe(call).catch_unwind().map_err(|_| "a bug in runner (please report it)".to_owned()).boxed()
            } else {
                AbortOnDropHandle::new(tokio::spawn(call)).map_err(|error| error.to_string()).boxed()
            };
            async move {
                let Called { result, usage, .. } = call.await.unwrap_or_else(|why| lost(&why));
                Answer {
                    plugin: plugin.callee.name.to_string(),
                    result,
                    failure_policy: plugin.failure_policy(role),
                    waivers: plugin.waivers.clone(),
                    usage,
                }
            }
        });
        let mut answers = join_all(asked).await;
        let failed = failed.iter().filter(|it| self.asked.has(it.mode) && is_chosen(&it.name) && it.may_have(role));
        answers.extend(failed.map(|plugin| plugin.answer(role)));
        answers
    }
}

#[async_trait]
impl PolicyEngine for Plugins {
    async fn ready(&self) -> Result<(), Problem> {
        let mut problems: Vec<_> = self.loaded.clone().await.failed.iter().map(|plugin| plugin.problem.clone()).collect();
        problems.dedup();
        load_error::join(problems).map_or(Ok(()), Err)
    }

    async fn list_unusable(&self, change: ChangeKind) -> Vec<UnusablePlugin> {
        let describe = |plugin: &Failed| {
            let has_say = self.has_say(&plugin.name, plugin.mode, change, |role| plugin.may_have(role));
            UnusablePlugin { problem: plugin.problem.clone(), has_say }
        };
        self.loaded.clone().await.failed.iter().map(describe).collect()
    }

    async fn list_mistakes(&self, change: ChangeKind) -> Vec<UnusablePlugin> {
        let describe = |plugin: &Arc<Plugin>| {
            let name = &plugin.callee.name;
            let has_rules = |role| !self.has_habit(name, |habits| habits.idle_roles.contains(&role));
            // Any role can leak a Secret.
            let may_leak = mistakes::find_secrets_grant(&plugin.callee.identity.grants).is_some();
            let has_say = may_leak || self.has_say(name, plugin.mode, change, has_rules);
            Some(UnusablePlugin { problem: plugin.mistake.clone()?, has_say })
        };
        self.loaded.clone().await.usable.iter().filter(|plugin| self.asked.has(plugin.mode)).filter_map(describe).collect()
    }

    async fn is_partly_ready(&self) -> bool {
        !self.loaded.clone().await.usable.is_empty()
    }

    async fn check(&self, view: &Arc<View>, newcomer: &Newcomer) -> Vec<Answer<Vec<Finding>>> {
        let newcomer = Arc::new(newcomer.clone());
        let subject = self.lock_subject().clone();
        let is_repeated = std::mem::replace(&mut self.lock_history().has_checked, true);
        let is_chosen = |plugin: &str| {
            self.is_judge(plugin, subject.change.as_deref()) && !self.has_habit(plugin, |it| is_repeated && it.is_asked_once)
        };
        let question = |plugin: Arc<Plugin>, role| {
            let (view, newcomer) = (view.clone(), newcomer.clone());
            let subject = self.choose_subject(&plugin, &subject);
            async move { plugin.check(role, subject, view, newcomer).await }.boxed()
        };
        let mut answers = self.ask(Role::HealthCheck, is_chosen, |exports| exports.health_check.clone(), question).await;
        let is_idle = |plugin: &str| self.has_habit(plugin, |it| it.idle_roles.contains(&Role::HealthCheck));
        answers.retain(|answer| {
            !(answer.result.as_ref().is_ok_and(|findings| findings.iter().all(|it| it.code == "promotion-not-asked"))
                && is_idle(&answer.plugin))
        });
        answers
    }

    async fn evaluate(&self, view: &Arc<View>, candidate: MemberId, window: &Arc<[Sample]>) -> Vec<Answer<Verdict>> {
        let subject = self.lock_subject().clone();
        let is_chosen = |plugin: &str| self.is_judge(plugin, subject.change.as_deref());
        let question = |plugin: Arc<Plugin>, role| {
            let (view, window) = (view.clone(), window.clone());
            let subject = self.choose_subject(&plugin, &subject);
            async move { plugin.evaluate(role, subject, view, candidate, window).await }.boxed()
        };
        let mut answers = self.ask(Role::Promotion, is_chosen, |exports| exports.promotion.clone(), question).await;
        slow_down_for_servers(&mut answers, &self.loaded.clone().await.usable);
        let is_idle = |plugin: &str| self.has_habit(plugin, |it| it.idle_roles.contains(&Role::Promotion));
        answers.retain(|answer| !(answer.result == Ok(Verdict::Approve) && is_idle(&answer.plugin)));
        answers
    }

    async fn notify(&self, events: &[Event]) -> Vec<Answer<()>> {
        let subject = self.lock_subject().clone();
        self.tell(notifier_role::events(events), News::of_end(events, subject.change.as_deref()), subject).await
    }

    fn input(&self) -> PolicyInput {
        self.settings.input.clone()
    }

    fn set_change(&self, change: &Arc<Change>) {
        self.lock_subject().change = Some(Arc::clone(change));
    }

    fn set_context(&self, context: &Arc<ChangeContext>, metrics: &MetricsWindow) {
        self.lock_subject().context = Arc::clone(context);
        for (plugin, queries) in self.list_measuring() {
            let mut own = ChangeContext::clone(context);
            own.metrics = metrics.measure(queries);
            self.contexts.lock().insert(plugin.clone(), Arc::new(own));
        }
    }

    fn list_metrics(&self) -> Vec<MetricQuery> {
        self.list_measuring().flat_map(|(_, queries)| queries.values().cloned()).collect()
    }

    async fn has_notifier(&self) -> bool {
        let is_notifier = |plugin: &Arc<Plugin>| self.asked.has(plugin.mode) && plugin.exports.notifier.is_some();
        self.loaded.clone().await.usable.iter().any(is_notifier)
    }

    fn is_asked_about(&self, change: ChangeKind) -> bool {
        self.configured.iter().any(|(name, ..)| self.find_triggers(name).is_asked_about(change) || self.is_guard(name))
    }

    fn is_told(&self, occasion: Occasion) -> bool {
        self.configured.iter().any(|(name, ..)| self.find_triggers(name).is_told(occasion, None))
    }

    async fn send_notice(&self, events: &[Event], notice: &Notice) -> Vec<Answer<()>> {
        let subject = self.lock_subject().clone();
        self.tell(notifier_role::append_notice(events, notice), News::of_notice(notice, subject.change.as_deref()), subject)
            .await
    }

    fn summarize(&self) -> PolicySummary {
        let mut summary = self.settings.summary.clone();
        summary.repeats_alerts = self.habits.values().any(|habits| habits.repeats_alerts);
        summary
    }
}

/// Spaces the rounds out if a plugin that may ask a server has approved. It is asked again for as long as another one waits, and an
/// approval cannot say when.
fn slow_down_for_servers(answers: &mut [Answer<Verdict>], plugins: &[Arc<Plugin>]) {
    let may_ask_server = |name: &str| {
        let mut grants = plugins.iter().filter(|it| *it.callee.name == *name).map(|it| &it.callee.identity.grants);
        grants.any(|grants| grants.has(Capability::Http) || grants.has(Capability::Kubernetes))
    };
    if !answers.iter().any(|answer| answer.result == Ok(Verdict::Approve) && may_ask_server(&answer.plugin)) {
        return;
    }
    for answer in answers {
        if let Ok(Verdict::Wait { retry_after, .. }) = &mut answer.result {
            *retry_after = (*retry_after).max(Some(SERVER_POLL_INTERVAL));
        }
    }
}

/// The result of a call that could not even be made.
fn lost<T>(why: &str) -> Called<T> {
    let fault =
        PluginFault { kind: FaultKind::Instantiate, message: format!("could not be called: {why}"), log: Vec::new() };
    Called { result: Err(fault), usage: Usage::default(), trace: Trace::default() }
}
