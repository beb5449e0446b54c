//! The Lease that shows in Kubernetes which node is joining: taken, renewed in the background, released.
//!
//! Like any lock that expires, it is no fence: a join relies on etcd's own lock. So no trouble with the Lease fails a
//! join; it is only reported.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::ApiError;
use super::warnings::WarningLog;
pub use holder::Holder;
use record::{Decision, Identity, Observer};
use runner_core::clock;
use runner_core::pipeline::Queue;
use runner_core::runner;
pub use store::{ApiLease, LeaseStore};

mod holder;
#[cfg(test)]
pub mod memory;
mod record;
mod store;

/// How often the Lease is renewed: three tries fit into its duration.
const RENEW_EVERY: Duration = Duration::from_secs(4);
/// How soon a failed renewal is tried again.
const RENEW_AGAIN: Duration = Duration::from_millis(1500);
/// How many times in a row another client may be quicker.
const TRIES: usize = 3;

/// The result of a try to take the Lease.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Tried {
    /// This run holds the Lease, and renews it from now on.
    Ours,
    /// Another run holds the Lease.
    Held(Queue),
}

/// The Lease of one run.
pub(super) struct JoinLease {
    store: Arc<dyn LeaseStore>,
    place: (String, String),
    us: Identity,
    warnings: WarningLog,
    state: tokio::sync::Mutex<State>,
}

#[derive(Default)]
struct State {
    observer: Observer,
    /// Whether this run may hold the Lease: it does, or one of its writes had no answer, or an earlier runner of this
    /// run may have left it.
    maybe_ours: bool,
    keeper: Option<Keeper>,
}

/// The background task that renews the Lease. It ends when this is dropped.
struct Keeper(JoinHandle<()>);

impl JoinLease {
    /// The Lease of this namespace and name, for this run and node. Sends no request yet. `resumed`: an earlier runner
    /// of this run may have left the Lease.
    pub(super) fn new(
        store: Arc<dyn LeaseStore>,
        place: (String, String),
        run: String,
        node: String,
        resumed: bool,
        warnings: WarningLog,
    ) -> Self {
        let state = State { maybe_ours: resumed, ..State::default() };
        Self { store, place, us: Identity { run, node }, warnings, state: tokio::sync::Mutex::new(state) }
    }

    /// Takes the Lease if it is free, if this run holds it already, or if its holder has not renewed it for its
    /// duration.
    pub(super) async fn try_acquire(&self) -> Result<Tried, ApiError> {
        let mut state = self.state.lock().await;
        for _ in 0..TRIES {
            let seen = self.store.get().await?;
            let wall = clock::now();
            let decision = match &seen {
                None => Decision::Free,
                Some(lease) => state.observer.decide(lease, &self.us, Instant::now(), wall),
            };
            if let Decision::Held(queue) = decision {
                return Ok(Tried::Held(queue));
            }
            // From here on this run may hold the Lease, even if the answer is lost.
            state.maybe_ours = true;
            let written = match seen {
                None => self.store.create(&record::made(&self.place.0, &self.place.1, &self.us, wall)).await,
                Some(lease) if decision == Decision::Ours => self.store.replace(&record::renewed(lease, wall)).await,
                Some(lease) => self.store.replace(&record::taken(lease, &self.us, wall)).await,
            };
            match written {
                Ok(lease) => {
                    if let Decision::Expired(before) = decision {
                        self.tell_taken_over(&before);
                    }
                    state.keeper = Some(self.keep(lease));
                    return Ok(Tried::Ours);
                }
                // Another client was quicker: look again.
                Err(ApiError::Conflict { .. } | ApiError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        let what = format!("the Lease {}/{}", self.place.0, self.place.1);
        Err(ApiError::Conflict { what, reason: "it changed during every attempt to take it".to_owned() })
    }

    /// Releases the Lease if this run holds it or may hold it: deletes a Lease that a runner created, and clears the
    /// holder of any other.
    ///
    /// Sends no request if this run cannot hold it. Succeeds if there is nothing to release, or if another run holds
    /// the Lease by now.
    pub(super) async fn release(&self) -> Result<(), ApiError> {
        let mut state = self.state.lock().await;
        // First, so that no renewal gets in between.
        state.keeper = None;
        if !state.maybe_ours {
            return Ok(());
        }
        self.store.try_anew();
        for _ in 0..TRIES {
            let Some(lease) = self.store.get().await? else { break };
            let holder = lease.spec.as_ref().and_then(|spec| spec.holder_identity.as_deref());
            if holder != Some(self.us.text().as_str()) {
                break;
            }
            let given_up = match record::made_by_a_runner(&lease) {
                true => match self.store.delete(&lease).await {
                    // A client that may not delete the Lease may still clear it.
                    Err(ApiError::Denied { .. }) => self.clear(lease).await,
                    other => other,
                },
                false => self.clear(lease).await,
            };
            match given_up {
                Ok(()) => break,
                // A renewal of this run was still under way, or another client changed the metadata.
                Err(ApiError::Conflict { .. } | ApiError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        state.maybe_ours = false;
        Ok(())
    }

    async fn clear(&self, lease: Lease) -> Result<(), ApiError> {
        self.store.replace(&record::cleared(lease, clock::now())).await.map(drop)
    }

    fn keep(&self, lease: Lease) -> Keeper {
        Keeper(tokio::spawn(renew(Arc::clone(&self.store), lease, self.us.clone(), self.warnings.clone())))
    }

    fn tell_taken_over(&self, before: &Queue) {
        let (namespace, name) = &self.place;
        let text = format!(
            "the Lease {namespace}/{name} of {} (run {}) was not renewed in time and has been taken over",
            before.node, before.run
        );
        let remedy = format!("if that run should continue: {} on its node", runner!("resume").elsewhere());
        self.warnings.warn("lease-taken-over", text, Some(&remedy));
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Renews the Lease until another run holds it, or until the task is aborted.
async fn renew(store: Arc<dyn LeaseStore>, mut lease: Lease, us: Identity, warnings: WarningLog) {
    let mut pause = RENEW_EVERY;
    loop {
        sleep(pause).await;
        // The API may count as silent because of other requests; that must not cost the Lease.
        store.try_anew();
        let renewed = match store.replace(&record::renewed(lease.clone(), clock::now())).await {
            // Another client has changed the Lease: what matters is who holds it now.
            Err(ApiError::Conflict { .. }) => match store.get().await {
                Ok(Some(now)) if holder(&now) == us.text() => {
                    (lease, pause) = (now, Duration::ZERO);
                    continue;
                }
                Ok(now) => return lost(&warnings, now.as_ref()),
                Err(error) => Err(error),
            },
            Err(ApiError::NotFound { .. }) => return lost(&warnings, None),
            other => other,
        };
        match renewed {
            Ok(now) => (lease, pause) = (now, RENEW_EVERY),
            Err(error) => {
                warnings.api_error(
                    "the join's Lease cannot be renewed; etcd's own lock still prevents concurrent joins",
                    &error,
                );
                pause = RENEW_AGAIN;
            }
        }
    }
}

fn holder(lease: &Lease) -> &str {
    lease.spec.as_ref().and_then(|spec| spec.holder_identity.as_deref()).unwrap_or_default()
}

fn lost(warnings: &WarningLog, lease: Option<&Lease>) {
    let whose = match lease.map(holder) {
        None => "was deleted by another client".to_owned(),
        Some("") => "no longer has a holder".to_owned(),
        Some(other) => format!("is now held by {}", runner_core::text::one_line(other, 100)),
    };
    let text =
        format!("the join's Lease {whose}; the join continues, because etcd's own lock still prevents concurrent joins");
    warnings.warn("lease-lost", text, Some("do not change the Lease while a join is under way"));
}

#[cfg(test)]
mod tests;
