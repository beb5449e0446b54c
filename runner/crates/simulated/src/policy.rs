//! A policy whose plugins give the answers that a test sets.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use runner_core::PluginFinding;
use runner_core::cluster::history::RecentHistory;
use runner_core::cluster::metrics::MetricQueries;
use runner_core::cluster::policy_keys::StoredEntry;
use runner_core::cluster::{MemberId, View};
use runner_core::event::{Event, EventKind};
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::change::{Change, ChangeContext, Notice, PolicyInput, Triggers};
use runner_core::policy::summary::{PluginEntry, PolicySummary};
use runner_core::policy::{Answer, Gate, Newcomer, PluginFault, Sample, Verdict, Waiver};
use runner_core::ports::{PolicyEngine, PolicyUpdate, Readiness, Refreshed};
use runner_core::terms::{FailurePolicy, Mode, Outcome};

use crate::world::closed;

type HistoryRule = fn(&RecentHistory) -> bool;

/// Plugins that give the answers that the test sets: its verdicts in order, then approval.
#[derive(Default)]
pub struct Verdicts {
    /// The findings of every health check.
    pub findings: Mutex<Vec<PluginFinding>>,
    /// The verdicts on the promotion, in order; after the last one every promotion is approved.
    pub promotion: Mutex<Vec<Verdict>>,
    /// The policy's waivers.
    pub waivers: Mutex<Vec<Waiver>>,
    /// The fault that every plugin answers with, if any.
    pub fault: Mutex<Option<PluginFault>>,
    /// How long each answer takes.
    pub takes: Mutex<Duration>,
    /// How often the promotion criterion was asked.
    pub asked: AtomicUsize,
    /// When the plugins are asked and told.
    pub triggers: Mutex<Triggers>,
    /// What they are given besides the cluster.
    pub input: Mutex<PolicyInput>,
    /// The change as they last saw it.
    pub change: Mutex<Change>,
    /// Its author and the history, as they last saw them.
    pub context: Mutex<ChangeContext>,
    /// The metrics that the plugins name.
    pub metrics: Mutex<MetricQueries>,
    /// Says for which history the health check refuses.
    pub history_rule: Mutex<Option<HistoryRule>>,
    /// The notices that the notifier has begun to deliver.
    pub notices: Mutex<Vec<Notice>>,
    /// The member and the outcome of each run whose end the notifier was told.
    pub endings: Mutex<Vec<(String, Outcome)>>,
    /// How long the delivery of a notice takes.
    pub delivery_time: Mutex<Duration>,
    /// The plugins that the policy's file has got.
    pub of_later_file: Mutex<Option<Arc<Self>>>,
    /// What a stored policy adds to a run.
    pub stored: Mutex<StoredRules>,
    /// What they are as a whole.
    pub summary: Mutex<PolicySummary>,
}

/// What the cluster's stored policies hold.
#[derive(Clone, Default)]
pub struct StoredRules {
    /// The enforced plugins.
    pub judges: Vec<Arc<Verdicts>>,
    /// The plugins in monitor mode.
    pub monitors: Vec<Arc<Verdicts>>,
    /// The gate.
    pub gate: Option<Gate>,
}

/// The policy of a simulated run.
#[derive(Clone)]
pub(crate) struct SimulatedPolicy {
    /// The plugins that the run began with. They also hold what the test adds later.
    own: Arc<Verdicts>,
    monitors: Option<Arc<Verdicts>>,
    /// The gate that the run began with.
    gate: Gate,
    /// The stored policies that the run knows.
    stored: Vec<StoredEntry>,
    /// The plugins that the policy's file has gained.
    of_later_file: Option<Arc<Verdicts>>,
    /// The plugins of all layers.
    plugins: Vec<(Mode, Arc<Verdicts>)>,
    summary: PolicySummary,
}

impl Verdicts {
    fn see(&self, facts: &CallFacts) {
        if let Some(change) = &facts.change {
            self.change.lock().unwrap().clone_from(change);
        }
        let metrics = facts.measure(&self.metrics.lock().unwrap());
        *self.context.lock().unwrap() = ChangeContext { metrics, ..facts.to_context() };
    }

    async fn check(&self, facts: &CallFacts) -> Option<Answer<Vec<PluginFinding>>> {
        if !self.triggers.lock().unwrap().judges(&facts.change_or_join()) {
            return None;
        }
        self.see(facts);
        self.think().await;
        let refuses = self.history_rule.lock().unwrap().is_some_and(|rule| rule(&facts.to_context().history));
        Some(self.answer(self.findings.lock().unwrap().iter().cloned().chain(refuses.then(closed)).collect()))
    }

    async fn evaluate(&self, facts: &CallFacts) -> Answer<Verdict> {
        self.see(facts);
        self.asked.fetch_add(1, Ordering::Relaxed);
        self.think().await;
        let mut verdicts = self.promotion.lock().unwrap();
        self.answer(if verdicts.is_empty() { Verdict::Approve } else { verdicts.remove(0) })
    }

    async fn take_notice(&self, facts: &CallFacts, notice: &Notice) -> Option<Answer<()>> {
        if !self.triggers.lock().unwrap().is_told(notice.occasion(), None) {
            return None;
        }
        self.see(facts);
        self.notices.lock().unwrap().push(notice.clone());
        let delivery_time = *self.delivery_time.lock().unwrap();
        tokio::time::sleep(delivery_time).await;
        Some(self.answer(()))
    }

    fn take_end(&self, facts: &CallFacts, events: &[Event]) -> Answer<()> {
        self.see(facts);
        let Some(EventKind::RunFinished { outcome, .. }) = events.last().map(|e| &e.kind) else {
            panic!("the run has not ended")
        };
        if let EventKind::RunStarted { member, .. } = &events[0].kind {
            self.endings.lock().unwrap().push((member.clone(), *outcome));
        }
        self.answer(())
    }

    async fn think(&self) {
        let takes = *self.takes.lock().unwrap();
        tokio::time::sleep(takes).await;
    }

    fn answer<T>(&self, value: T) -> Answer<T> {
        let fault = self.fault.lock().unwrap().clone();
        Answer {
            plugin: "test".to_owned(),
            result: fault.map_or(Ok(value), Err),
            failure_policy: FailurePolicy::Fail,
            waivers: self.waivers.lock().unwrap().clone().into(),
            usage: Default::default(),
        }
    }
}

impl SimulatedPolicy {
    pub(crate) fn start(own: &Arc<Verdicts>, monitors: Option<&Arc<Verdicts>>, gate: Gate) -> Arc<dyn PolicyEngine> {
        let policy = Self {
            own: Arc::clone(own),
            monitors: monitors.cloned(),
            gate,
            stored: Vec::new(),
            of_later_file: None,
            plugins: Vec::new(),
            summary: PolicySummary::default(),
        };
        Arc::new(policy.with_added(&StoredRules::default()))
    }

    fn with_added(self, added: &StoredRules) -> Self {
        let judges = [&self.own].into_iter().chain(&added.judges).chain(&self.of_later_file);
        let monitors = self.monitors.iter().chain(&added.monitors);
        let mut plugins = Vec::from_iter(judges.map(|plugin| (Mode::Enforce, Arc::clone(plugin))));
        plugins.extend(monitors.map(|plugin| (Mode::Monitor, Arc::clone(plugin))));

        let describe = |(mode, plugin): &(Mode, Arc<Verdicts>)| PluginEntry {
            name: "test".to_owned(),
            mode: *mode,
            triggers: plugin.triggers.lock().unwrap().clone(),
            metrics: plugin.metrics.lock().unwrap().clone(),
        };
        let summary = PolicySummary {
            plugins: plugins.iter().map(describe).collect(),
            input: self.own.input.lock().unwrap().clone(),
            has_added_rules: !self.stored.is_empty() || self.of_later_file.is_some(),
            ..self.own.summary.lock().unwrap().clone()
        };
        Self { plugins, summary, ..self }
    }

    fn select(&self, mode: Mode) -> impl Iterator<Item = &Arc<Verdicts>> {
        self.plugins.iter().filter(move |(own, _)| *own == mode).map(|(_, plugin)| plugin)
    }
}

#[async_trait]
impl PolicyEngine for SimulatedPolicy {
    fn summary(&self) -> &PolicySummary {
        &self.summary
    }

    async fn refresh(self: Arc<Self>, change: &Change, stored: &[StoredEntry], reads_files: bool) -> Refreshed {
        self.own.change.lock().unwrap().clone_from(change);
        let mut of_later_file = self.of_later_file.clone();
        if reads_files && of_later_file.is_none() {
            of_later_file.clone_from(&self.own.of_later_file.lock().unwrap());
        }
        if self.stored == stored && self.of_later_file.is_some() == of_later_file.is_some() {
            return Refreshed { policy: self, update: None, file_error: None };
        }

        let mut added = StoredRules::default();
        if !stored.is_empty() {
            added = self.own.stored.lock().unwrap().clone();
        }
        let gate = added.gate.map_or(self.gate, |gate| gate.tighten(self.gate));
        let policy = Self { stored: stored.to_vec(), of_later_file, ..Self::clone(&self) }.with_added(&added);
        let update = PolicyUpdate { gate: Some(gate), ..PolicyUpdate::default() };
        Refreshed { policy: Arc::new(policy), update: Some(update), file_error: None }
    }

    async fn wait_until_loaded(&self, _change: &Change) -> Readiness {
        let has_notifier = self.summary.plugins.iter().any(|plugin| plugin.triggers.notify_on.is_some());
        Readiness { has_notifier, ..Readiness::default() }
    }

    async fn check(
        &self,
        mode: Mode,
        facts: &CallFacts,
        _view: &Arc<View>,
        _newcomer: &Newcomer,
    ) -> Vec<Answer<Vec<PluginFinding>>> {
        let mut answers = Vec::new();
        for plugin in self.select(mode) {
            answers.extend(plugin.check(facts).await);
        }
        answers
    }

    async fn evaluate(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        candidate: MemberId,
        window: &Arc<[Sample]>,
    ) -> Vec<Answer<Verdict>> {
        assert!(view.get(candidate).is_some() && !window.is_empty());
        let mut answers = Vec::new();
        for plugin in self.select(mode) {
            answers.push(plugin.evaluate(facts).await);
        }
        answers
    }

    async fn notify(&self, facts: &CallFacts, events: &[Event], notice: Option<&Notice>) -> Vec<Answer<()>> {
        let mut answers = Vec::new();
        for (_, plugin) in &self.plugins {
            match notice {
                Some(notice) => answers.extend(plugin.take_notice(facts, notice).await),
                None => answers.push(plugin.take_end(facts, events)),
            }
        }
        answers
    }
}
