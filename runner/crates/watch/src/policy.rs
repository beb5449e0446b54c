//! Keeps the watcher's policy up to date, and reports when that policy keeps the watcher from its changes.

use std::sync::Arc;
use std::time::Duration;

use runner_core::cluster::Cluster;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::code::Code;
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem};
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::{Instant, sleep_until, timeout};

use crate::observers::Observer;
use crate::{CurrentPolicy, WatchEvent, WatchHost};

/// How often the policy's files are looked at, and the cluster's policies.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// How often the policies of a cluster without a learner or a policy are read.
const QUIET_READ_INTERVAL: Duration = Duration::from_secs(14);

/// How often a policy that blocks the watcher is read although its files look the same. A plugin may have been updated.
const FORCED_READ_INTERVAL: Duration = Duration::from_secs(10);

/// How long a new watcher waits for the cluster's policies before it begins to look.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(1);

const LIST_HINT: &str =
    "this node's policy does not apply to a list: name the file as this cluster's `policy` there, and restart the watcher";

/// The last policy that could be used, and the cluster's keys.
pub(crate) struct Current<R> {
    pub(crate) policy: Arc<CurrentPolicy<R>>,
    pub(crate) keys: Arc<PolicyKeys>,
    /// Why today's files cannot be used.
    pub(crate) error: Option<Failure>,
}

/// The observers' ends of the keeper's channels.
pub(crate) struct SharedPolicy<R> {
    pub(crate) current: Receiver<Current<R>>,
    /// What keeps the watcher from every change.
    pub(crate) trouble: Receiver<Option<Problem>>,
    /// Takes why the last rehearsal could not load the plugins.
    pub(crate) unusable: Sender<Option<Problem>>,
}

pub(crate) struct PolicyKeeper<'a, H: WatchHost> {
    host: &'a H,
    observer: &'a Observer<'a>,
    current: Sender<Current<H::Rules>>,
    trouble: Sender<Option<Problem>>,
    unusable: Sender<Option<Problem>>,
    /// Why the keys could not be read for the next run.
    read_error: Option<Failure>,
    has_changed: bool,
    pub(crate) next_poll: Instant,
    keys_read_at: Instant,
    forced_at: Instant,
}

impl<'a, H: WatchHost> PolicyKeeper<'a, H> {
    pub(crate) fn new(host: &'a H, observer: &'a Observer<'a>, policy: CurrentPolicy<H::Rules>) -> Self {
        let now = Instant::now();
        Self {
            host,
            observer,
            current: Sender::new(Current { policy: Arc::new(policy), keys: Arc::default(), error: None }),
            trouble: Sender::default(),
            unusable: Sender::default(),
            read_error: None,
            has_changed: false,
            next_poll: now + POLL_INTERVAL,
            keys_read_at: now,
            forced_at: now,
        }
    }

    pub(crate) fn share(&self) -> SharedPolicy<H::Rules> {
        SharedPolicy {
            current: self.current.subscribe(),
            trouble: self.trouble.subscribe(),
            unusable: self.unusable.clone(),
        }
    }

    /// Returns the last policy that could be used.
    pub(crate) fn get(&self) -> Arc<CurrentPolicy<H::Rules>> {
        Arc::clone(&self.current.borrow().policy)
    }

    /// Returns why no run can start after [`Self::prepare_run`].
    pub(crate) fn get_error(&self) -> Option<Failure> {
        self.read_error.clone().or_else(|| self.current.borrow().error.clone())
    }

    /// Whether the policy has changed since the last call, so that a learner that was refused need not wait.
    pub(crate) fn take_change(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }

    /// Reads the cluster's policies before the first look, if the cluster answers soon.
    pub(crate) async fn start(&mut self, cluster: &dyn Cluster, endpoints: &[String]) {
        let keys = timeout(FIRST_READ_TIMEOUT, read_keys(cluster, endpoints)).await;
        self.refresh(keys.ok().and_then(Result::ok), false).await;
    }

    /// Reads everything again. Returns whether the policy has changed.
    pub(crate) async fn prepare_run(&mut self) -> bool {
        let sighting = self.observer.get_sighting();
        let keys = read_keys(&*sighting.connection.cluster, &sighting.voter_endpoints).await;
        self.read_error = keys.as_ref().err().cloned();
        self.refresh(keys.ok(), true).await
    }

    /// Waits for the next poll, and reads what is due. Returns whether the policy has changed.
    pub(crate) async fn poll(&mut self) -> bool {
        sleep_until(self.next_poll).await;
        self.next_poll = Instant::now() + POLL_INTERVAL;
        let sighting = self.observer.get_sighting();
        let is_blocked = self.trouble.borrow().is_some();
        let is_quiet = !is_blocked && sighting.list.learners().next().is_none() && !self.current.borrow().keys.has_policy();

        // If the keys cannot be read, the previous ones stay in force. Each run reads them for itself.
        let mut keys = None;
        if let Some(endpoint) = sighting.voter_endpoints.first()
            && (!is_quiet || self.keys_read_at.elapsed() >= QUIET_READ_INTERVAL)
        {
            self.keys_read_at = Instant::now();
            keys = sighting.connection.cluster.read_policy_keys(endpoint).await.ok();
        }
        let is_forced = is_blocked && self.forced_at.elapsed() >= FORCED_READ_INTERVAL;
        let has_changed = self.refresh(keys, is_forced).await;
        self.report_trouble();
        has_changed
    }

    /// Takes the keys if they were read, and the files if they have changed. Returns whether anything has changed.
    async fn refresh(&mut self, keys: Option<PolicyKeys>, is_forced: bool) -> bool {
        let before = self.current.borrow().clone();
        if is_forced {
            self.forced_at = Instant::now();
        }
        let mut after = Current { keys: keys.map_or(Arc::clone(&before.keys), Arc::new), error: None, ..before.clone() };
        let is_forced = is_forced || before.error.is_some();
        match self.host.refresh_policy(&before.policy.rules, &after.keys.list_stored(), is_forced).await {
            Ok(Some(policy)) => after.policy = Arc::new(policy),
            Ok(None) => {}
            Err(mut failure) => {
                failure.message.prepend("the policy cannot be used: ");
                after.error = Some(failure);
            }
        }

        let (old, new) = (&before.policy, &after.policy);
        // A policy that cannot be used is still stored, and has a message of its own.
        if new.stored != old.stored && new.unusable.is_empty() {
            let names = if new.stored.is_empty() { "no policy any more".to_owned() } else { list_names(&new.stored) };
            self.observer.say(format!("the cluster stores {names}"));
        }
        if new.own != old.own {
            self.observer.say(format!("the policy has changed, and is now {}", list_names(&new.own)));
        }
        let has_other_stored = new.stored != old.stored || new.unusable != old.unusable;
        let has_changed = new.own != old.own || has_other_stored || after.keys != before.keys || after.error != before.error;
        self.has_changed |= has_changed;
        self.current.send_if_modified(|current| {
            *current = after;
            has_changed
        });
        has_changed
    }

    fn report_trouble(&self) {
        let mut trouble = self.find_objection().or_else(|| self.unusable.borrow().clone());
        if let Some(problem) = &mut trouble {
            problem.message.prepend("the watcher changes nothing: ");
        }
        if *self.trouble.borrow() == trouble {
            return;
        }
        match trouble.clone() {
            Some(problem) => self.host.report(WatchEvent::Error(problem)),
            None => self.observer.say("the policy can be used again".to_owned()),
        }
        self.host.report(WatchEvent::BlockedByPolicy(trouble.is_some()));
        self.trouble.send_replace(trouble);
    }

    /// Returns why the watcher's changes are refused before any plugin is asked.
    fn find_objection(&self) -> Option<Problem> {
        let Current { policy, keys, error } = self.current.borrow().clone();
        let unmet = || keys.find_objection(&[&policy.own[..], &policy.stored].concat());
        let mut refusal = error.or(policy.unusable.first().cloned()).or_else(unmet)?;
        if self.host.get_name().is_some() && refusal.code() == Some(Code::PolicyRequired) {
            refusal = refusal.hint(LIST_HINT);
        }
        Some(refusal.problem)
    }
}

impl<R> Clone for Current<R> {
    fn clone(&self) -> Self {
        Self { policy: Arc::clone(&self.policy), keys: Arc::clone(&self.keys), error: self.error.clone() }
    }
}

/// Returns the keys at the first endpoint that answers.
async fn read_keys(cluster: &dyn Cluster, endpoints: &[String]) -> Result<PolicyKeys, Failure> {
    let mut failure = Failure::new(Outcome::Unreachable, "the cluster has no endpoint");
    for endpoint in endpoints {
        match cluster.read_policy_keys(endpoint).await {
            Ok(keys) => return Ok(keys),
            Err(error) => failure = Failure::cluster("cannot read the cluster's policies", &error),
        }
    }
    Err(failure)
}

fn list_names(policies: &[AppliedPolicy]) -> String {
    Vec::from_iter(policies.iter().map(|policy| policy.id.to_string())).join(" and ")
}
