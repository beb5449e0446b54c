//! What `policy apply`, `policy delete` and `policy require` make of the keys. No stale file may replace a newer rule.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{MAX_POLICIES, PolicyKeys, RETIRED_KEY, StoredPolicy};
use crate::cluster::requirement::{PolicyId, Requirement};
use crate::cluster::stored_key;
use crate::cluster::stored_key::KeyError;
use crate::code::Code;
use crate::{Failure, message, runner};

/// How many digests the cluster remembers for each name.
const MAX_RETIRED_PER_NAME: usize = 20;

/// How many digests it remembers in all. Deleted policies leave their names behind, and the key must stay small.
const MAX_RETIRED: usize = 1000;

/// The policies that were replaced or deleted, the oldest first.
#[derive(Serialize, Deserialize)]
struct Retired {
    policies: Vec<PolicyId>,
}

impl PolicyKeys {
    /// Returns the keys with this policy in the place of the one of its name. `goes_back` allows a digest that was retired.
    pub fn with_stored(&self, policy: &StoredPolicy, goes_back: bool) -> Result<Self, Failure> {
        let before = self.find_replaceable(&policy.id.name)?;
        if before.as_ref().is_some_and(|before| before.has_same_content(policy)) {
            return Ok(self.clone());
        }
        if self.find_key(&policy.id.name).is_none() && self.list_names().len() >= MAX_POLICIES {
            return Err(Failure::refusal(
                Code::TooManyPolicies,
                format!("the cluster stores {MAX_POLICIES} policies already"),
            )
            .hint(message!("put the plugins into one of those that {} lists", runner!(PolicyGet))));
        }

        let before = before.map(|before| before.id);
        let mut after = self.with_succession(before.as_slice(), std::slice::from_ref(&policy.id), goes_back)?;
        after.values.insert(Self::name_key(&policy.id.name).into_bytes(), policy.encode().into_bytes());
        Ok(after)
    }

    /// Returns the keys without the policy of this name. No other key stands in the way of that.
    pub fn without_stored(&self, name: &str) -> Result<Self, Failure> {
        let before = self.find_replaceable(name)?.map(|before| before.id);
        let mut after = self.with_succession(before.as_slice(), &[], true).unwrap_or_else(|_| self.clone());
        after.values.retain(|key, _| Some(key) != self.find_key(name));
        Ok(after)
    }

    /// Returns the keys with a requirement of these policies, beside the accepted ones if `adds`.
    ///
    /// An added policy may be a retired one: that is the first step of a return to an earlier policy, and ends no other rule.
    pub fn with_required(&self, policies: &[PolicyId], adds: bool, goes_back: bool) -> Result<Self, Failure> {
        let before = self.read_replaceable_requirement()?;
        if adds {
            self.read_requirement()?;
        }
        let accepted = before.map(|requirement| requirement.policies).unwrap_or_default();
        let requirement = Requirement::new(accepted.iter().filter(|_| adds).chain(policies).cloned());
        if accepted == requirement.policies {
            return Ok(self.clone());
        }
        Ok(self.with_succession(&accepted, &requirement.policies, goes_back || adds)?.with_requirement(Some(requirement)))
    }

    /// Returns the keys without a requirement. Its digests are not retired: the same policy may be stored next.
    pub fn without_required(&self) -> Result<Self, Failure> {
        self.read_replaceable_requirement()?;
        Ok(self.with_requirement(None))
    }

    /// Whether the cluster remembers a policy of this name that was replaced or deleted.
    pub fn has_retired(&self, name: &str) -> bool {
        self.read_retired().is_ok_and(|retired| retired.iter().any(|policy| policy.name == name))
    }

    /// Returns the accepted policies that `after` drops, if it also accepts one that no node may have yet.
    pub fn list_displaced(&self, after: &Self) -> Vec<PolicyId> {
        let list = |keys: &Self| keys.read_requirement().ok().flatten().map(|it| it.policies).unwrap_or_default();
        let (mut before, after) = (list(self), list(after));
        let has_unknown = after.iter().any(|policy| !before.contains(policy));
        before.retain(|policy| has_unknown && !after.contains(policy));
        before
    }

    fn with_requirement(&self, requirement: Option<Requirement>) -> Self {
        let (mut after, key) = (self.clone(), Requirement::KEY.as_bytes());
        match requirement {
            Some(requirement) => after.values.insert(key.to_vec(), stored_key::encode(&requirement).into_bytes()),
            None => after.values.remove(key),
        };
        after
    }

    fn read_retired(&self) -> Result<Vec<PolicyId>, KeyError> {
        let key = RETIRED_KEY.as_bytes();
        self.values.get(key).map_or(Ok(Vec::new()), |value| Ok(stored_key::decode::<Retired>(key, value)?.policies))
    }

    /// Returns the policy of this name, unless its key is damaged. Refuses if a later release has written the key.
    fn find_replaceable(&self, name: &str) -> Result<Option<StoredPolicy>, Failure> {
        match self.find_stored(name) {
            Some(Err(refusal)) if refusal.code() == Some(Code::UpgradeNeeded) => Err(refusal),
            entry => Ok(entry.and_then(Result::ok)),
        }
    }

    /// Does the same for the requirement.
    fn read_replaceable_requirement(&self) -> Result<Option<Requirement>, Failure> {
        match self.read_requirement().unwrap_or_default() {
            Some(Requirement { later_key: Some(key), .. }) => Err(key.refuse()),
            requirement => Ok(requirement),
        }
    }

    /// Retires the policies that go, and refuses those that come back.
    fn with_succession(&self, before: &[PolicyId], after: &[PolicyId], goes_back: bool) -> Result<Self, Failure> {
        let has = |policies: &[PolicyId], wanted: &PolicyId| policies.iter().any(|policy| policy.digest == wanted.digest);
        let key = RETIRED_KEY.as_bytes();
        let mut retired = match self.read_retired() {
            Ok(retired) => retired,
            Err(KeyError::Later(key)) => return Err(key.refuse()),
            Err(KeyError::Damaged) if goes_back => Vec::new(),
            Err(KeyError::Damaged) => {
                return Err(refuse_outdated(format!(
                    "the key {RETIRED_KEY} is damaged, so this file may be an earlier one"
                )));
            }
        };
        if let Some(policy) = after.iter().find(|policy| !goes_back && !has(before, policy) && has(&retired, policy)) {
            return Err(refuse_outdated(format!("the cluster has had the policy {policy}, and it was replaced or deleted")));
        }

        retired.retain(|policy| !has(before, policy) && !has(after, policy));
        retired.extend(before.iter().filter(|policy| !has(after, policy)).cloned());
        forget_oldest(&mut retired);
        let mut keys = self.clone();
        if !retired.is_empty() || self.values.contains_key(key) {
            keys.values.insert(key.to_vec(), stored_key::encode(&Retired { policies: retired }).into_bytes());
        }
        Ok(keys)
    }
}

fn forget_oldest(retired: &mut Vec<PolicyId>) {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    retired.reverse();
    retired.retain(|policy| {
        let count = counts.entry(policy.name.clone()).or_default();
        *count += 1;
        *count <= MAX_RETIRED_PER_NAME
    });
    retired.truncate(MAX_RETIRED);
    retired.reverse();
}

fn refuse_outdated(message: String) -> Failure {
    Failure::refusal(Code::PolicyOutdated, message)
        .hint(message!("this file may be stale: {} shows what the cluster has now", runner!(PolicyGet)))
        .hint("only if exactly this policy is to apply again for all nodes, add --go-back")
        .hint("a pipeline that applies the head of a Git branch should always pass --go-back, so that a revert works")
}
