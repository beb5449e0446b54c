//! Changes a cluster's rules. Each change is one transaction, which fails if somebody else was faster.

use std::sync::Arc;

use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryEntry, HistoryWrite};
use runner_core::cluster::policy_keys::{PolicyKeys, StoredPolicy};
use runner_core::cluster::requirement::{PolicyId, Requirement};
use runner_core::cluster::{Cluster as _, ClusterError, MemberList, Reason, View};
use runner_core::event::run_log::RunLog;
use runner_core::pipeline::observe_led;
use runner_core::terms::{Outcome, RunKind};
use runner_core::{Failure, Problem, message, runner};
use runner_etcd::EtcdCluster;

/// How often the keys are read and written while others change them, too, as a playbook does from all of its nodes. An attempt fails
/// only because another node's has succeeded, so this many nodes all get their turn.
const MAX_ATTEMPTS: usize = 100;

/// A cluster, and its rules as they were last read or written.
pub struct PolicyEditor {
    pub view: View,
    pub keys: PolicyKeys,
    /// The change that this editor has made, whether the history has taken it or not.
    change: Option<PolicyChange>,
    client: Arc<EtcdCluster>,
    endpoint: String,
    warn: Box<dyn Fn(&str) + Send + Sync>,
}

/// Which policies have come and gone.
struct PolicyChange {
    outcome: Outcome,
    added: Vec<PolicyId>,
    ended: Vec<PolicyId>,
}

impl PolicyChange {
    fn between(before: &PolicyKeys, after: &PolicyKeys) -> Option<Self> {
        let [stored, required] =
            [PolicyKeys::list_stored_ids, PolicyKeys::list_required_ids].map(|list| (list(before), list(after)));
        let (outcome, (old, new)) = match stored.0 != stored.1 {
            true => (if stored.1.len() < stored.0.len() { Outcome::Deleted } else { Outcome::Stored }, stored),
            false if required.0 == required.1 => return None,
            false => (if required.1.is_empty() { Outcome::Lifted } else { Outcome::Required }, required),
        };
        let subtract =
            |all: &[PolicyId], others: &[PolicyId]| all.iter().filter(|it| !others.contains(it)).cloned().collect();
        Some(Self { outcome, added: subtract(&new, &old), ended: subtract(&old, &new) })
    }

    fn to_entry(&self, list: &MemberList) -> HistoryEntry {
        let mut entry = HistoryEntry::of_command(EntryKind::Policy, self.outcome.name(), list);
        (entry.policies, entry.ended_policies) = (self.added.clone(), self.ended.clone());
        entry
    }
}

impl PolicyEditor {
    pub async fn open(
        client: Arc<EtcdCluster>,
        endpoints: &[String],
        warn: impl Fn(&str) + Send + Sync + 'static,
    ) -> Result<Self, Failure> {
        let view = observe_led(&*client, endpoints).await?;
        let endpoint =
            view.membership_endpoint().map_err(|error| Failure::cluster("cannot read the cluster", &error))?.to_owned();
        let mut editor = Self { view, keys: PolicyKeys::default(), change: None, client, endpoint, warn: Box::new(warn) };
        editor.read().await?;
        Ok(editor)
    }

    /// Stores the policy in the place of the one that [`Self::keys`] has.
    pub async fn apply(&mut self, policy: &StoredPolicy, goes_back: bool) -> Result<(), Failure> {
        let (name, shown) = (&policy.id.name, self.keys.find_stored(&policy.id.name));
        self.commit(None, |keys| match keys.find_stored(name) {
            now if now == shown || matches!(&now, Some(Ok(now)) if now.has_same_content(policy)) => {
                Ok(keys.with_stored(policy, goes_back)?)
            }
            _ => Err(describe_race(name)),
        })
        .await
    }

    /// Deletes the policy that [`Self::keys`] has under this name.
    pub async fn delete(&mut self, name: &str) -> Result<(), Failure> {
        let (shown, key) = (self.keys.find_stored(name), self.keys.find_key(name).cloned().unwrap_or_default());
        let edit = |keys: &PolicyKeys| match keys.find_stored(name) {
            now if now == shown || now.is_none() => Ok(keys.without_stored(name)?),
            _ => Err(describe_race(name)),
        };
        self.commit(Some(&key), edit).await
    }

    /// Requires one of these policies. `confirm` gets the accepted ones that would go for one that no node may have yet.
    pub async fn require(
        &mut self,
        edit: impl Fn(&PolicyKeys) -> Result<PolicyKeys, Failure>,
        confirm: impl Fn(&[PolicyId]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut confirmed = Vec::new();
        self.commit(None, |keys| {
            let after = edit(keys)?;
            let displaced = keys.list_displaced(&after);
            if !displaced.is_empty() && displaced != confirmed {
                confirm(&displaced)?;
                confirmed = displaced;
            }
            Ok(after)
        })
        .await
    }

    /// Ends the requirement, and the need for a standing policy.
    pub async fn lift(&mut self) -> Result<(), Failure> {
        self.commit(Some(Requirement::KEY.as_bytes()), PolicyKeys::without_required).await?;
        if self.change.is_some() {
            return Ok(());
        }
        let explain = |error| Failure::cluster("cannot change the cluster's history", &error);
        for _ in 0..MAX_ATTEMPTS {
            let before = self.client.read_history(&self.endpoint, ClusterHistory::MAX_KEYS).await.map_err(explain)?;
            let change = PolicyChange { outcome: Outcome::Lifted, added: Vec::new(), ended: Vec::new() };
            let mut after = before.clone();
            if before.find_binding().is_some() {
                after.append(change.to_entry(&self.view.list()));
            }
            let Some(write) = before.plan_write(&after) else { return Ok(()) };
            if self.client.write_history(&self.endpoint, &write).await.map_err(explain)?.is_some() {
                self.change = Some(change);
                return Ok(());
            }
        }
        Err(Failure::new(Outcome::Overtaken, "others keep changing the cluster's history").hint("run the command again"))
    }

    /// Whether this editor has changed anything.
    pub fn has_changed(&self) -> bool {
        self.change.is_some()
    }

    /// Returns the change as a run for notifiers, with the policies that have come, or else with those that have gone.
    pub fn describe_change(&self) -> Option<(RunLog, Vec<PolicyId>)> {
        let change = self.change.as_ref()?;
        let policies = if change.added.is_empty() { &change.ended } else { &change.added };
        let message = change.to_entry(&self.view.list()).describe_change();
        let mut log = RunLog::start("policy".to_owned(), RunKind::Policy, "the cluster".to_owned());
        log.finish(change.outcome, 0, Problem::new(message), true);
        Some((log, policies.clone()))
    }

    async fn read(&mut self) -> Result<(), Failure> {
        let read = self.client.read_policy_keys(&self.endpoint).await;
        self.keys = read.map_err(|error| Failure::cluster("cannot read the cluster's policies", &error))?;
        Ok(())
    }

    /// Writes what `edit` makes of the keys. A full database takes no write, but a rule must still end there, so only `ended_key`
    /// is deleted then.
    async fn commit(
        &mut self,
        ended_key: Option<&[u8]>,
        mut edit: impl FnMut(&PolicyKeys) -> Result<PolicyKeys, Failure>,
    ) -> Result<(), Failure> {
        let explain = |error| Failure::cluster("cannot change the cluster's policies", &error);
        for _ in 0..MAX_ATTEMPTS {
            let mut after = edit(&self.keys)?;
            if after == self.keys {
                return Ok(());
            }
            match (self.write(&after).await, ended_key) {
                (Ok(true), _) => {}
                (Ok(false), _) => {
                    self.read().await?;
                    continue;
                }
                (Err(error), Some(key)) if error.reason == Reason::NoSpace => {
                    (self.warn)(
                        "the database is full, so the cluster does not remember this change, and cannot refuse the old file",
                    );
                    self.client.delete_policy_key(&self.endpoint, key).await.map_err(explain)?;
                    after = self.keys.clone();
                    after.values.remove(key);
                }
                (Err(error), _) => return Err(explain(error)),
            }
            self.change = PolicyChange::between(&self.keys, &after);
            self.keys = after;
            return Ok(());
        }
        Err(Failure::new(Outcome::Overtaken, "others keep changing the cluster's policies").hint("run the command again"))
    }

    /// Writes the keys together with their entry in the history, or else alone. Returns `false` if somebody else was faster.
    async fn write(&self, after: &PolicyKeys) -> Result<bool, ClusterError> {
        let error = match self.plan_entry(after).await {
            Ok(entry) => match self.client.write_policy_keys_with(&self.endpoint, &self.keys, after, entry.as_ref()).await {
                Err(error) if error.reason == Reason::PermissionDenied => error,
                written => return written,
            },
            Err(error) => error,
        };
        let is_written = self.client.write_policy_keys(&self.endpoint, &self.keys, after).await?;
        if is_written {
            (self.warn)(&format!("the cluster's history lacks this change: {error}"));
        }
        Ok(is_written)
    }

    async fn plan_entry(&self, after: &PolicyKeys) -> Result<Option<HistoryWrite>, ClusterError> {
        let Some(change) = PolicyChange::between(&self.keys, after) else { return Ok(None) };
        let before = self.client.read_history(&self.endpoint, ClusterHistory::MAX_KEYS).await?;
        let list = self.client.member_list(&self.endpoint).await?;
        let mut history = before.clone();
        // The transaction fails unless the keys are still these.
        history.notice_policies(&self.keys.list_stored_ids(), &list);
        history.append(change.to_entry(&list));
        Ok(before.plan_write(&history))
    }
}

fn describe_race(name: &str) -> Failure {
    Failure::new(Outcome::Overtaken, format!("somebody else has just changed the policy {name}; nothing was changed"))
        .hint(message!("{} shows what the cluster has now", runner!(PolicyGet, name)))
}
