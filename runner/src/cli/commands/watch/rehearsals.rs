//! Rehearses a repair from time to time, so that a watcher's metrics show a policy that would stop one before a voter dies.

use std::sync::Arc;
use std::time::Duration;

use runner_core::Problem;
use runner_core::change::InitiatorKind;
use runner_core::cluster::View;
use runner_etcd::EtcdCluster;
use runner_node::distribution::Distribution;
use runner_node::setup::rehearsal::Rehearsal;
use tokio::time::Instant;

use super::policy::WatchedPolicy;
use crate::cli::wiring::policy_status::describe_repairs;

/// A rehearsal loads every plugin, so the clusters of a list have theirs less often.
const INTERVAL: Duration = Duration::from_secs(60);
const INTERVAL_IN_LIST: Duration = Duration::from_secs(10 * 60);

/// How soon a plugin that could not be loaded is tried again, and a cluster that could not be read.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// One cluster at a time, so that a long list does not load all of its plugins at once.
static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// The last rehearsal of one cluster.
pub(super) struct Rehearsals {
    interval: Duration,
    last: Option<Rehearsal>,
    /// When the next one is due, and the version of the policy with which it need not come sooner.
    next: Option<(Instant, usize)>,
}

impl Rehearsals {
    pub(super) fn new(is_in_list: bool) -> Self {
        Self { interval: if is_in_list { INTERVAL_IN_LIST } else { INTERVAL }, last: None, next: None }
    }

    /// Rehearses if that is due, and tells `say` of new obstacles.
    pub(super) async fn renew(
        &mut self,
        policy: &WatchedPolicy,
        client: Arc<EtcdCluster>,
        endpoints: &[String],
        program: &Distribution,
        say: impl Fn(&str),
    ) {
        let (version, current, rules) = (policy.get_version(), policy.current(), policy.get_rules());
        if !current.0.has_policy() && rules.0.list_names().is_empty() {
            self.last = None;
            return;
        }
        if self.next.is_some_and(|(at, known)| known == version && Instant::now() < at) || TURN.try_lock().is_err() {
            return;
        }
        self.next = Some((Instant::now() + RETRY_DELAY, version));
        let Ok(view) = View::read(&*client, endpoints).await else {
            // An old answer is no answer.
            self.last.iter_mut().for_each(|last| last.repairs.clear());
            return;
        };
        let Ok(_turn) = TURN.try_lock() else { return };
        let rehearsal = current.0.rehearse(client, &view, &rules.0, program).await;

        let told = self.last.as_ref().map(list_obstacles).unwrap_or_default();
        list_obstacles(&rehearsal).iter().filter(|text| !told.contains(text)).for_each(|text| say(text));
        if rehearsal.unusable.is_empty() {
            self.next = Some((Instant::now() + self.interval, version));
        }
        self.last = Some(rehearsal);
    }

    /// Returns whether each initiator could replace a dead voter, as far as that is known.
    pub(super) fn list_answers(&self) -> Vec<(InitiatorKind, bool)> {
        let answer = |initiator| Some((initiator, self.last.as_ref()?.is_allowed(initiator)?));
        [InitiatorKind::Operator, InitiatorKind::Watcher].into_iter().filter_map(answer).collect()
    }

    pub(super) fn find_unusable(&self) -> Option<Problem> {
        self.last.as_ref()?.unusable.first().cloned()
    }
}

fn list_obstacles(rehearsal: &Rehearsal) -> Vec<String> {
    let refusals = describe_repairs(rehearsal).into_iter().filter_map(|(text, is_refused)| is_refused.then_some(text));
    refusals.chain(rehearsal.left_out.iter().map(|problem| format!("a plugin is left out: {}", problem.message))).collect()
}
