//! Asks the plugins the pipeline's questions. All plugins of a role are asked concurrently, each in its own guarded
//! call.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, Shared, join_all};
use futures::{FutureExt, TryFutureExt};
use parking_lot::Mutex;
use tokio_util::task::AbortOnDropHandle;

use super::call::{Called, Trace};
use super::config::PluginConfig;
use super::description::Description;
use super::load::Plugin;
use super::loading::{Loaded, Loading};
use super::record::{Question, ToldEvent};
use super::role::Role;
use super::roles::{Exports, notifier_role};
use super::state::Subject;
use super::told::{News, Told};
use super::{load_error, mistakes};
use runner_config::grants::{Capability, Grants};
use runner_core::cluster::{MemberId, View};
use runner_core::event::{Event, Usage};
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::change::{Change, ChangeContext, Notice, Occasion, Participant, Triggers};
use runner_core::policy::summary::{PluginEntry, UnusablePlugin};
use runner_core::policy::{Answer, Newcomer, PluginFault, Sample, Verdict};
use runner_core::ports::Readiness;
use runner_core::terms::{FaultKind, Mode};
use runner_core::{PluginFinding, Problem};

/// The least time between two questions to a plugin that has approved and may ask a server.
const SERVER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Plugins that are loaded together. Loading starts at once, in the background. Dropping this ends loading and every call.
pub struct Plugins {
    loaded: Shared<BoxFuture<'static, Loaded>>,
    /// When each plugin is called, by its name. A plugin without an entry has the default triggers, and no metrics.
    entries: BTreeMap<String, PluginEntry>,
    /// What the notifiers know from earlier runs.
    told: Arc<Told>,
    history: Mutex<History>,
}

/// What the plugins were asked and told in this run, as far as their descriptions need it.
#[derive(Default)]
struct History {
    /// What the health checks were asked about. A rehearsal asks about many changes.
    checked: Vec<Checked>,
    /// The notices, each with its notifier.
    notices: Vec<(String, ToldEvent)>,
}

#[derive(PartialEq)]
struct Checked {
    mode: Mode,
    joining: Option<String>,
    leaving: Option<String>,
}

impl Plugins {
    /// Starts to load these plugins.
    ///
    /// [`Self::ready`] says whether the plugins can be used at all.
    ///
    /// # Panics
    ///
    /// Panics outside of a tokio runtime.
    pub fn load(configs: Vec<PluginConfig>, loading: Loading) -> Self {
        let loaded = loading.start(configs).boxed().shared();
        Self { loaded, entries: BTreeMap::new(), told: Arc::default(), history: Mutex::default() }
    }

    /// Returns the same plugins, called as these entries say. A notifier is not called again with news that is in `told`.
    #[must_use]
    pub fn with_entries(self, entries: &[PluginEntry], told: Arc<Told>) -> Self {
        let entries = entries.iter().map(|entry| (entry.name.clone(), entry.clone())).collect();
        Self { entries, told, ..self }
    }

    /// Waits until the plugins are loaded.
    ///
    /// # Errors
    ///
    /// Fails unless every plugin is loaded and has accepted its settings.
    pub async fn ready(&self) -> Result<(), Problem> {
        let mut problems: Vec<_> = self.loaded.clone().await.failed.iter().map(|plugin| plugin.problem.clone()).collect();
        problems.dedup();
        load_error::join(problems).map_or(Ok(()), Err)
    }

    /// Waits until the plugins are loaded, and returns what that means for this change. Every plugin counts as required.
    pub async fn wait_until_loaded(&self, change: &Change) -> Readiness {
        let Loaded { usable, failed, .. } = self.loaded.clone().await;
        let mut readiness = Readiness::default();
        for plugin in failed.iter() {
            readiness.repeats_alerts |= plugin.may_repeat_alerts;
            let triggers = plugin.description.narrow(self.find_triggers(&plugin.name));
            let has_say = has_say(&triggers, plugin.mode, change, |role| plugin.may_have(role));
            readiness.unusable.push(UnusablePlugin { problem: plugin.problem.clone(), has_say, is_required: true });
        }
        for plugin in usable.iter() {
            let (name, description) = (&plugin.callee.name, &plugin.description);
            let triggers = self.find_triggers(name);
            if plugin.exports.notifier.is_some() {
                readiness.has_notifier = true;
                readiness.repeats_alerts |= description.repeats_alerts;
            }
            if triggers.is_asked_about(change.operation) {
                readiness.notes.extend(plugin.disk_note.clone());
            }
            if let Some(note) = plugin.explain_skipped_removal(triggers, change.operation) {
                readiness.skipped_plugins.push(name.to_string());
                readiness.notes.push(note);
            }
            let Some(problem) = plugin.mistake.clone() else { continue };
            // Any role can leak a Secret.
            let may_leak = mistakes::find_secrets_grant(&plugin.callee.identity.grants).is_some();
            let has_say = may_leak || has_say(&description.narrow(triggers), plugin.mode, change, |_| true);
            readiness.mistakes.push(UnusablePlugin { problem, has_say, is_required: false });
        }
        readiness
    }

    /// Waits until the plugins are loaded, and returns what this one says about itself. Returns `None` if it has not loaded.
    pub async fn find_description(&self, name: &str) -> Option<Description> {
        let usable = self.loaded.clone().await.usable;
        usable.iter().find(|plugin| *plugin.callee.name == *name).map(|plugin| plugin.description.clone())
    }

    /// Waits until the plugins are loaded, and returns whether any of them can be called.
    pub async fn is_partly_ready(&self) -> bool {
        !self.loaded.clone().await.usable.is_empty()
    }

    /// Waits until the plugins are loaded, and returns the names of those that were left out because they would have to be compiled.
    pub async fn list_uncompiled(&self) -> Vec<String> {
        self.loaded.clone().await.uncompiled.to_vec()
    }

    /// Calls the health checks of this mode.
    pub async fn check(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        newcomer: &Newcomer,
    ) -> Vec<Answer<Vec<PluginFinding>>> {
        let newcomer = Arc::new(newcomer.clone());
        let (change, context) = (facts.change_or_join(), Arc::new(facts.to_context()));
        let is_repeated = self.note_check(mode, &change);
        let is_chosen = |plugin: &str, description: &Description| {
            description.narrow(self.find_triggers(plugin)).judges(&change) && !(is_repeated && description.checks_once)
        };
        let question = |plugin: Arc<Plugin>, role| {
            let (view, newcomer) = (view.clone(), newcomer.clone());
            let subject = self.choose_subject(&plugin, facts, &context);
            async move { plugin.check(role, subject, view, newcomer).await }.boxed()
        };
        self.ask(Role::HealthCheck, mode, is_chosen, |exports| exports.health_check.clone(), question).await
    }

    /// Calls the promotion plugins of this mode. `window` is oldest first and never empty.
    pub async fn evaluate(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        candidate: MemberId,
        window: &Arc<[Sample]>,
    ) -> Vec<Answer<Verdict>> {
        let (change, context) = (facts.change_or_join(), Arc::new(facts.to_context()));
        let is_chosen = |plugin: &str, _: &Description| self.find_triggers(plugin).judges(&change);
        let question = |plugin: Arc<Plugin>, role| {
            let (view, window) = (view.clone(), window.clone());
            let subject = self.choose_subject(&plugin, facts, &context);
            async move { plugin.evaluate(role, subject, view, candidate, window).await }.boxed()
        };
        let mut answers = self.ask(Role::Promotion, mode, is_chosen, |exports| exports.promotion.clone(), question).await;
        slow_down_for_servers(&mut answers, &self.loaded.clone().await.usable);
        answers
    }

    /// Passes the events and then the notice to the notifiers of this mode that want the news, and do not have it yet.
    /// Without a notice, the last event ends a run.
    pub async fn notify(&self, mode: Mode, facts: &CallFacts, events: &[Event], notice: Option<&Notice>) -> Vec<Answer<()>> {
        let change = facts.change.as_deref();
        let (events, news) = match notice {
            Some(notice) => (notifier_role::append_notice(events, notice), News::of_notice(notice, change)),
            None => (notifier_role::events(events), News::of_end(events, change)),
        };
        let context = Arc::new(facts.to_context());
        let events = notifier_role::add_author(&events, &context);
        let kind = change.map(|change| change.operation);
        let is_chosen = |plugin: &str, description: &Description| {
            let is_news = description.repeats_alerts || !self.told.has(plugin, &news);
            self.find_triggers(plugin).is_told(news.occasion, kind) && is_news
        };
        let question = |plugin: Arc<Plugin>, role| {
            let events = self.choose_events(&plugin, &events, news.occasion);
            let subject = self.choose_subject(&plugin, facts, &context);
            let asked = Question::Notifier { events: events.clone() };
            async move { plugin.callee.put(asked, subject, |guest| notifier_role::notify(guest, role, events).boxed()).await }
                .boxed()
        };

        let answers = self.ask(Role::Notifier, mode, is_chosen, |exports| exports.notifier.clone(), question).await;
        answers.iter().filter(|answer| answer.result.is_ok()).for_each(|answer| self.told.add(&answer.plugin, &news));
        answers
    }

    /// Notes that the health checks of this mode are asked about this change. Returns whether they were asked about it before.
    fn note_check(&self, mode: Mode, change: &Change) -> bool {
        let name = |member: &Participant| member.name.clone();
        let question =
            Checked { mode, joining: change.joining.as_ref().map(name), leaving: change.leaving.as_ref().map(name) };
        let checked = &mut self.history.lock().checked;
        if checked.contains(&question) {
            return true;
        }
        checked.push(question);
        false
    }

    /// Adds a plugin's own metrics to the context that all plugins share.
    fn choose_subject(&self, plugin: &Plugin, facts: &CallFacts, shared: &Arc<ChangeContext>) -> Subject {
        let context = match self.entries.get(&*plugin.callee.name) {
            Some(entry) if !entry.metrics.is_empty() => {
                Arc::new(ChangeContext { metrics: facts.measure(&entry.metrics), ..ChangeContext::clone(shared) })
            }
            _ => Arc::clone(shared),
        };
        Subject { change: facts.change.clone(), context }
    }

    /// Returns the events for one notifier. One that raises alerts learns at the end which notices it was sent, so that it resolves
    /// those and no others.
    fn choose_events(&self, notifier: &Plugin, events: &Arc<[ToldEvent]>, occasion: Occasion) -> Arc<[ToldEvent]> {
        if !notifier.description.repeats_alerts {
            return events.clone();
        }
        let Some((last, earlier)) = events.split_last() else { return events.clone() };
        let plugin = &*notifier.callee.name;
        let notices = &mut self.history.lock().notices;
        if occasion != Occasion::End {
            notices.push((plugin.to_owned(), last.clone()));
            return events.clone();
        }
        let sent = notices.iter().filter(|(name, _)| name == plugin).map(|(_, notice)| notice);
        earlier.iter().chain(sent).chain([last]).cloned().collect()
    }

    fn find_triggers(&self, plugin: &str) -> &Triggers {
        const DEFAULT: &Triggers = &Triggers { operations: None, notify_on: None, guards_working_voters: false };
        self.entries.get(plugin).map_or(DEFAULT, |entry| &entry.triggers)
    }

    /// Asks every chosen plugin that has `role`, concurrently. The answers are in the order of the configuration.
    async fn ask<I, T>(
        &self,
        role: Role,
        mode: Mode,
        is_chosen: impl Fn(&str, &Description) -> bool,
        find: impl Fn(&Exports) -> Option<I>,
        question: impl Fn(Arc<Plugin>, I) -> BoxFuture<'static, Called<T>>,
    ) -> Vec<Answer<T>>
    where
        T: Send + 'static,
    {
        let Loaded { usable, failed, .. } = self.loaded.clone().await;
        let asked = usable.iter().filter(|plugin| {
            plugin.mode == mode && !plugin.description.is_idle(role) && is_chosen(&plugin.callee.name, &plugin.description)
        });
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
        let failed = failed.iter().filter(|it| it.mode == mode && is_chosen(&it.name, &it.description) && it.may_have(role));
        answers.extend(failed.map(|plugin| plugin.answer(role)));
        answers
    }
}

/// Whether a plugin with these triggers can refuse the change.
fn has_say(triggers: &Triggers, mode: Mode, change: &Change, may_have: impl Fn(Role) -> bool) -> bool {
    let is_judge = may_have(Role::HealthCheck) || may_have(Role::Promotion);
    let is_guard = may_have(Role::HealthCheck) && triggers.guards(change);
    mode == Mode::Enforce && (is_guard || (is_judge && triggers.is_asked_about(change.operation)))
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
