//! The released trait [`PolicyEngine`].

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::Mutex;

use crate::change::{Change, ChangeContext, ChangeKind, Notice, Occasion, PolicyInput};
use crate::cluster::{MemberId, View};
use crate::event::Event;
use crate::metrics::{MetricQuery, MetricsWindow};
use crate::pipeline::{self, AddedRules, Answer, Finding, Newcomer, PolicyFeed, Refreshed, Sample, Verdict};
use crate::policy_keys::{StoredEntry, refuse_stored};
use crate::summary::{PolicySummary, UnusablePlugin};
use crate::{Problem, unchecked};

/// The plugins, asked by role. Implementations report loading, logs and notes through their own event sink; the caller
/// reports the verdicts.
#[async_trait]
pub trait PolicyEngine: Send + Sync {
    /// Waits until every plugin is loaded and has accepted its settings. May be called again; later calls are free.
    async fn ready(&self) -> Result<(), Problem>;

    /// Asks all health checks concurrently.
    async fn check(&self, view: &Arc<View>, newcomer: &Newcomer) -> Vec<Answer<Vec<Finding>>>;

    /// Asks all promotion criteria concurrently. `window` is oldest first and never empty.
    async fn evaluate(&self, view: &Arc<View>, candidate: MemberId, window: &Arc<[Sample]>) -> Vec<Answer<Verdict>>;

    /// Passes the events to all notifiers concurrently.
    async fn notify(&self, events: &[Event]) -> Vec<Answer<()>>;

    /// Returns what the plugins are given besides the cluster.
    fn input(&self) -> PolicyInput {
        PolicyInput::default()
    }

    /// Says which change the following questions are about.
    fn set_change(&self, _change: &Arc<Change>) {}

    /// Whether some plugin may be asked about a change of this kind.
    fn is_asked_about(&self, change: ChangeKind) -> bool {
        if change == ChangeKind::Remove {
            unchecked::note("PolicyEngine::is_asked_about", "whether the policy allows this removal");
        }
        change != ChangeKind::Remove
    }

    /// Whether some notifier may want to be told on this occasion.
    fn is_told(&self, occasion: Occasion) -> bool {
        occasion == Occasion::End
    }

    /// Passes the events so far, and then the notice, to the notifiers that want it.
    async fn send_notice(&self, _events: &[Event], _notice: &Notice) -> Vec<Answer<()>> {
        Vec::new()
    }

    /// Returns which policies the plugins come from. By default none, which meets no cluster's requirement.
    #[doc(hidden)]
    fn summarize(&self) -> PolicySummary {
        PolicySummary::default()
    }

    /// If the policy's files have changed since the last call, returns the plugins that they have now and this engine lacks.
    #[doc(hidden)]
    fn reload(&self) -> Result<Option<Arc<dyn PolicyEngine>>, Problem> {
        Ok(None)
    }

    /// Waits until the plugins are loaded, and returns whether any of them can be called.
    #[doc(hidden)]
    async fn is_partly_ready(&self) -> bool {
        self.ready().await.is_ok()
    }

    /// Returns the pipeline's own implementation, which has further methods, if this is one.
    #[doc(hidden)]
    fn as_builtin(&self) -> Option<&dyn pipeline::PolicyEngine> {
        None
    }
}

connect_traits! {
    PolicyEngine, pipeline::PolicyEngine;
    async {
        fn ready() -> Result<(), Problem>;
        fn check(view: &Arc<View>, newcomer: &Newcomer) -> Vec<Answer<Vec<Finding>>>;
        fn evaluate(view: &Arc<View>, candidate: MemberId, window: &Arc<[Sample]>) -> Vec<Answer<Verdict>>;
        fn notify(events: &[Event]) -> Vec<Answer<()>>;
        fn send_notice(events: &[Event], notice: &Notice) -> Vec<Answer<()>>;
        fn is_partly_ready() -> bool;
    }
    sync {
        fn summarize() -> PolicySummary;
        fn input() -> PolicyInput;
        fn set_change(change: &Arc<Change>);
        fn is_asked_about(change: ChangeKind) -> bool;
        fn is_told(occasion: Occasion) -> bool;
    }
    only_released {}
    only_private {
        fn set_context(&self, context: &Arc<ChangeContext>, metrics: &MetricsWindow) {
            if let Some(engine) = self.0.as_builtin() {
                engine.set_context(context, metrics);
            }
        }

        fn list_metrics(&self) -> Vec<MetricQuery> {
            self.0.as_builtin().map(pipeline::PolicyEngine::list_metrics).unwrap_or_default()
        }

        async fn has_notifier(&self) -> bool {
            match self.0.as_builtin() {
                Some(engine) => engine.has_notifier().await,
                None => false,
            }
        }

        async fn list_mistakes(&self, change: ChangeKind) -> Vec<UnusablePlugin> {
            match self.0.as_builtin() {
                Some(engine) => engine.list_mistakes(change).await,
                None => Vec::new(),
            }
        }

        async fn list_unusable(&self, change: ChangeKind) -> Vec<UnusablePlugin> {
            if let Some(engine) = self.0.as_builtin() {
                return engine.list_unusable(change).await;
            }
            match self.0.ready().await {
                Ok(()) => Vec::new(),
                Err(problem) => vec![UnusablePlugin { problem, has_say: self.0.is_asked_about(change) }],
            }
        }
    }
}

/// Follows [`PolicyEngine::reload`]. Another program cannot ask a stored policy, so each one refuses the change.
pub(super) struct Feed {
    pub(super) engine: Arc<dyn PolicyEngine>,
    pub(super) known: Mutex<AddedRules>,
}

#[async_trait]
impl PolicyFeed for Feed {
    async fn refresh(&self, stored: &[StoredEntry], reads_files: bool) -> Refreshed {
        let refuse = |entry: &StoredEntry| match entry {
            Ok(policy) => refuse_stored(&policy.id.name, "this program cannot ask a stored policy"),
            Err(refusal) => refusal.clone(),
        };
        let mut known = self.known.lock().await;
        let unusable: Vec<_> = stored.iter().map(refuse).collect();
        let mut has_changed = unusable != known.unusable;
        known.unusable = unusable;

        let reloaded = if reads_files { self.engine.reload() } else { Ok(None) };
        if let Ok(Some(added)) = &reloaded {
            known.judges = vec![Arc::new(super::Adapter(Arc::clone(added)))];
            has_changed = true;
        }
        Refreshed { rules: has_changed.then(|| known.clone()), file_error: reloaded.err() }
    }
}
