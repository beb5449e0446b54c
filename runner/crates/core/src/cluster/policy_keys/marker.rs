//! Reads a requirement that runner 0.2.0 or 0.3.0 has marked.
//!
//! While the cluster stores a policy, those releases add an entry that no file has, and put a prefix before the other digests.

use crate::cluster::requirement::{PolicyId, Requirement};

const MARKER_DIGEST: &str = "stored";
const HELD_PREFIX: &str = "held:";

/// Returns the requirement as its author has meant it, or `None` if the key has only the marker.
pub(super) fn strip(mut requirement: Requirement) -> Option<Requirement> {
    let is_marked = requirement.policies.iter().any(is_marker);
    requirement.policies.retain(|policy| !is_marker(policy));
    for policy in &mut requirement.policies {
        policy.digest = policy.digest.trim_start_matches(HELD_PREFIX).to_owned();
    }
    (!is_marked || !requirement.policies.is_empty()).then_some(requirement)
}

fn is_marker(policy: &PolicyId) -> bool {
    policy.digest == MARKER_DIGEST
}
