//! Keeps a watcher's policy up to date, and finds out when the watcher cannot obey it.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use runner_core::Problem;
use runner_core::change::Occasion;
use runner_core::pipeline::Failure;
use runner_core::policy_keys::PolicyKeys;
use runner_core::refusal::Code;
use runner_core::requirement::AppliedPolicy;
use runner_core::watch::{LoadNotifiers, WatchSettings};
use runner_node::policy::cluster_policies::ClusterPolicies;
use runner_node::policy::policy_source::Stamp;
use tokio::time::Instant;

use crate::cli::invocation::context::Context;
use crate::cli::wiring::promotions::Promotions;

/// How soon a policy that could not be used is tried again although its text is the same. A plugin or a secret may be there now.
const RETRY_DELAY: Duration = Duration::from_secs(10);

const CHANGE_POLL_INTERVAL: Duration = Duration::from_secs(1);

const LIST_HINT: &str =
    "this node's policy does not apply to a list: name the file as this cluster's `policy` there, and restart the watcher";

/// Reads the arguments' files, and combines them with the cluster's policies. Sends no request.
pub(super) type Prepare = Box<dyn Fn(ClusterPolicies) -> Result<(Promotions, WatchSettings), Failure> + Send + Sync>;

/// The last policy that could be used, and why today's cannot.
pub(super) struct WatchedPolicy {
    prepare: Prepare,
    current: Arc<Mutex<Arc<(Promotions, WatchSettings)>>>,
    reading: tokio::sync::Mutex<Reading>,
    /// The cluster's rules as they were last read.
    rules: Mutex<Arc<(PolicyKeys, ClusterPolicies)>>,
    /// Rises whenever the files or the cluster's rules change.
    version: AtomicUsize,
}

struct Reading {
    stamp: Option<Stamp>,
    /// The cluster's policies that the settings were made with.
    stored: Vec<AppliedPolicy>,
    failure: Option<(Failure, Instant)>,
}

impl WatchedPolicy {
    pub(super) fn new(prepare: Prepare) -> Result<Self, Failure> {
        let current = prepare(ClusterPolicies::default())?;
        let reading = Reading { stamp: current.0.policy_stamp().cloned(), stored: Vec::new(), failure: None };
        let current = Arc::new(Mutex::new(Arc::new(current)));
        Ok(Self { prepare, current, reading: reading.into(), rules: Mutex::default(), version: AtomicUsize::default() })
    }

    pub(super) fn get_version(&self) -> usize {
        self.version.load(Ordering::Relaxed)
    }

    pub(super) fn get_rules(&self) -> Arc<(PolicyKeys, ClusterPolicies)> {
        Arc::clone(&self.rules.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Takes the cluster's rules, and tells `say` if its policies have changed.
    pub(super) fn set_keys(&self, keys: PolicyKeys, say: impl Fn(&str)) {
        let before = self.get_rules();
        if keys == before.0 {
            return;
        }
        let stored = ClusterPolicies::read(&keys.list_stored());
        if stored.list_applied() != before.1.list_applied() {
            let names: Vec<_> = stored.list_applied().iter().map(|policy| policy.id.to_string()).collect();
            say(&format!(
                "the cluster stores {}",
                if names.is_empty() { "no policy any more".to_owned() } else { names.join(" and ") }
            ));
        }
        *self.rules.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new((keys, stored));
        self.version.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn current(&self) -> Arc<(Promotions, WatchSettings)> {
        Arc::clone(&self.current.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(super) fn set_current(&self, promotions: Promotions, settings: WatchSettings) {
        *self.current.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new((promotions, settings));
    }

    /// Returns the way to the current policy's notifiers for this occasion.
    pub(super) fn notifiers(&self, occasion: Occasion, context: &Context) -> LoadNotifiers {
        let (current, program) = (Arc::clone(&self.current), context.defaults.distribution.clone());
        Box::new(move || {
            let current = Arc::clone(&current.lock().unwrap_or_else(PoisonError::into_inner));
            Ok(Arc::new(current.0.load_notifiers(occasion, &program).map_err(|failure| failure.problem)?))
        })
    }

    /// Takes on the policy if its files have changed, and tells `say` so. Fails for as long as they cannot be used.
    /// `is_forced` reads them even if they look the same: a plugin in the store may have been updated.
    pub(super) async fn refresh(&self, is_forced: bool, context: &Context, say: impl Fn(&str)) -> Result<(), Failure> {
        let mut reading = self.reading.lock().await;
        let before = self.current();
        let stamp = before.0.take_policy_stamp();
        let is_due = reading.failure.as_ref().is_some_and(|(_, at)| at.elapsed() >= RETRY_DELAY);
        let stored = self.get_rules().1.list_applied();
        if is_forced || is_due || stamp != reading.stamp || stored != reading.stored {
            reading.failure = self
                .read(&before.0, reading.failure.is_some(), context)
                .await
                .err()
                .map(|failure| (failure, Instant::now()));
            (reading.stamp, reading.stored) = (stamp, stored);
            let now = self.current();
            if now.0.policies() != before.0.policies() {
                let names: Vec<_> = now.0.policies().iter().map(|policy| policy.id.to_string()).collect();
                say(&format!("the policy has changed, and is now {}", names.join(" and ")));
                self.version.fetch_add(1, Ordering::Relaxed);
            }
        }
        reading.failure.as_ref().map_or(Ok(()), |(failure, _)| Err(failure.clone()))
    }

    /// Returns when the policy is no longer that of these promotions.
    pub(super) async fn wait_for_change(&self, promotions: &Promotions) {
        while self.current().0.policies() == promotions.policies() {
            tokio::time::sleep(CHANGE_POLL_INTERVAL).await;
        }
    }

    /// Returns why the cluster's rules refuse the watcher's changes before any plugin is asked.
    pub(super) fn find_objection(&self, is_in_list: bool) -> Option<Problem> {
        let (keys, stored) = &*self.get_rules();
        let unmet = keys.find_objection(&[self.current().0.policies(), &stored.list_applied()].concat());
        let refusal = stored.unusable.first().cloned().or(unmet)?;
        let is_about_own_file = refusal.code() == Some(Code::PolicyRequired);
        let problem = refusal.problem;
        Some(if is_in_list && is_about_own_file { problem.hint(LIST_HINT) } else { problem })
    }

    async fn read(&self, before: &Promotions, has_failed: bool, context: &Context) -> Result<(), Failure> {
        let read = async {
            let (promotions, settings) = (self.prepare)(self.get_rules().1.clone())?;
            // An editor or a deployment may have moved the file away for a moment.
            if let Some(gone) = before.policies().first().filter(|_| promotions.policies().is_empty()) {
                return Err(Failure::bad_input(format!("{} is gone", gone.file.display()))
                    .hint("put it back; or restart the watcher, which then runs without a policy"));
            }
            let promotions = promotions.succeeding(before);
            if has_failed || promotions.policies() != before.policies() {
                promotions.try_plugins(&context.defaults.distribution).await?;
            }
            self.set_current(promotions, settings);
            Ok(())
        };
        read.await.map_err(|mut failure: Failure| {
            failure.message = format!("the policy cannot be used: {}", failure.message);
            failure
        })
    }
}
