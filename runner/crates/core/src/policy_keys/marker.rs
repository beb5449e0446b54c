//! Makes runner 0.1.0 refuse every change while the cluster stores a policy, which that release does not read.
//!
//! The release obeys the requirement, and accepts a node that has any of its digests. So the requirement gets an entry that no
//! file has, and its own digests get a prefix. They thus survive that release's `policy require --add`.

use super::PolicyKeys;
use crate::requirement::{PolicyId, Requirement};
use crate::stored_key;

/// The old release prints this after "the cluster requires the policy".
const MARKER_NAME: &str = "that it stores, which needs runner 0.2.0 or later";
const MARKER_DIGEST: &str = "stored";
const HELD_PREFIX: &str = "held:";

impl PolicyKeys {
    /// Whether the cluster stores a policy that runner 0.1.0 could get past.
    pub fn lacks_marker(&self) -> bool {
        !self.list_names().is_empty() && self.with_marker() != *self
    }

    /// Returns the keys with the marker if there is a stored policy, and without the marker otherwise. A requirement that this
    /// release cannot read stays as it is.
    #[must_use]
    pub fn with_marker(&self) -> Self {
        match self.decode_requirement() {
            Ok(before) if before.as_ref().is_none_or(|it| it.later_key.is_none()) => {
                self.with_requirement(before.and_then(strip))
            }
            _ => self.clone(),
        }
    }

    pub(super) fn with_requirement(&self, requirement: Option<Requirement>) -> Self {
        let wanted = if self.list_names().is_empty() { requirement } else { Some(mark(requirement)) };
        let (mut after, key) = (self.clone(), Requirement::KEY.as_bytes());
        match wanted {
            _ if self.decode_requirement().as_ref() == Ok(&wanted) => None,
            Some(wanted) => after.values.insert(key.to_vec(), stored_key::encode(&wanted).into_bytes()),
            None => after.values.remove(key),
        };
        after
    }
}

/// Returns the requirement as its author has meant it, or `None` if the key has only the marker.
pub(super) fn strip(mut requirement: Requirement) -> Option<Requirement> {
    let is_marked = requirement.policies.iter().any(is_marker);
    requirement.policies.retain(|policy| !is_marker(policy));
    for policy in &mut requirement.policies {
        policy.digest = policy.digest.trim_start_matches(HELD_PREFIX).to_owned();
    }
    (!is_marked || !requirement.policies.is_empty()).then_some(requirement)
}

fn mark(requirement: Option<Requirement>) -> Requirement {
    let mut marked =
        requirement.unwrap_or(Requirement { policies: Vec::new(), set_at: None, set_by: None, later_key: None });
    marked.policies.iter_mut().for_each(|policy| policy.digest.insert_str(0, HELD_PREFIX));
    marked.policies.insert(0, PolicyId::new(MARKER_NAME.to_owned(), MARKER_DIGEST.to_owned()));
    marked
}

fn is_marker(policy: &PolicyId) -> bool {
    policy.digest == MARKER_DIGEST
}
