//! The policies that a cluster requires, and whether a run has one of them.
//!
//! The requirement has only names and digests. No component and no grant comes from etcd.

use std::fmt;
use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::cluster::stored_key::LaterKey;
use crate::code::Code;
use crate::policy::summary::Author;
use crate::text::one_line;
use crate::{Failure, clock, message, runner};

/// How much of a digest a message shows: `sha256:` and twelve digits.
const SHORT_DIGEST_CHARS: usize = 19;

/// The longest name of a policy. Anybody who can write to etcd can store a longer one.
const MAX_NAME_CHARS: usize = 80;

/// A policy, by its name and the digest of all that it is made of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyId {
    /// The name in its metadata.
    pub name: String,
    /// `sha256:…`.
    pub digest: String,
}

/// A policy that a run has read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AppliedPolicy {
    /// Which policy it is.
    #[serde(flatten)]
    pub id: PolicyId,
    /// Where it was read: a file, or a key in etcd.
    pub file: PathBuf,
    /// What loosens the policy, such as a flag. Such a policy meets no requirement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub altered_by: Option<String>,
}

/// What a cluster requires of every change of its members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Requirement {
    /// The accepted policies, of which one must apply.
    pub policies: Vec<PolicyId>,
    /// When it was stored.
    #[serde(default)]
    pub set_at: Option<Timestamp>,
    /// Who stored it.
    #[serde(default)]
    pub set_by: Option<Author>,
    /// Set if a later release has stored the requirement. No policy meets such a requirement.
    #[serde(skip)]
    pub later_key: Option<LaterKey>,
}

impl PolicyId {
    /// Creates the id of the policy with this name and digest.
    pub fn new(name: String, digest: String) -> Self {
        Self { name, digest }
    }
}

impl AppliedPolicy {
    /// Describes a policy that applies as it is written.
    pub fn new(id: PolicyId, file: PathBuf) -> Self {
        Self { id, file, altered_by: None }
    }
}

impl Requirement {
    /// The key in etcd.
    pub const KEY: &str = "/runner.dev/required-policy";

    /// Creates a requirement that this user stores now.
    pub fn new(policies: impl IntoIterator<Item = PolicyId>) -> Self {
        let mut distinct = Vec::new();
        for policy in policies {
            if !distinct.contains(&policy) {
                distinct.push(policy);
            }
        }
        Self { policies: distinct, set_at: Some(clock::now()), set_by: Some(Author::current()), later_key: None }
    }

    /// Stands for a requirement that this release cannot read.
    pub(crate) fn of_later_release(key: LaterKey) -> Self {
        Self { policies: Vec::new(), set_at: None, set_by: None, later_key: Some(key) }
    }

    /// Returns why a change under these policies is refused, or `None` if one of them is accepted.
    pub fn find_objection(&self, applied: &[AppliedPolicy]) -> Option<Failure> {
        if let Some(key) = &self.later_key {
            return Some(key.refuse());
        }
        let accepted = || applied.iter().filter(|policy| self.policies.iter().any(|it| it.digest == policy.id.digest));
        if accepted().any(|policy| policy.altered_by.is_none()) {
            return None;
        }
        if let Some(flag) = accepted().find_map(|policy| policy.altered_by.as_ref()) {
            let message = format!("the cluster requires {self}, and {flag} alters it");
            return Some(Failure::refusal(Code::PolicyRequired, message).hint(format!("omit {flag}")));
        }

        let own: Vec<_> = applied.iter().map(|policy| format!("{} from {}", policy.id, policy.file.display())).collect();
        let own = if own.is_empty() { "no policy".to_owned() } else { own.join(" and ") };
        Some(Failure::refusal(Code::PolicyRequired, format!("the cluster requires {self}, and this node has {own}")).hint(
            message!("copy the required policy and its plugins from a node that has them, and make it this node's policy or pass it as \
             --policy; {} prints a file's digest", runner!(PolicyCheck, "FILE")),
        ))
    }
}

impl fmt::Display for PolicyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digest: String = one_line(&self.digest, MAX_NAME_CHARS).chars().take(SHORT_DIGEST_CHARS).collect();
        write!(f, "{} ({digest})", one_line(&self.name, MAX_NAME_CHARS))
    }
}

impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.later_key.is_some() {
            return f.write_str("a policy that only a later runner can read");
        }
        let policies: Vec<_> = self.policies.iter().map(ToString::to_string).collect();
        write!(f, "the policy {}", policies.join(" or "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::testing::Plain as _;

    fn apply(digest: &str) -> AppliedPolicy {
        AppliedPolicy::new(PolicyId::new("prod".to_owned(), digest.to_owned()), "policy.yaml".into())
    }

    #[test]
    fn one_unaltered_policy_with_an_accepted_digest_is_enough() {
        let requirement = Requirement::new([apply("old").id, apply("new").id, apply("old").id]);
        let altered = AppliedPolicy { altered_by: Some("--max-lag".to_owned()), ..apply("old") };

        assert_eq!(requirement.find_objection(&[apply("other"), apply("new")]), None);
        assert_eq!(requirement.find_objection(&[altered.clone(), apply("new")]), None);
        let refusals = [&[altered][..], &[apply("other")], &[]].map(|applied| requirement.find_objection(applied).unwrap());
        insta::assert_snapshot!(refusals.map(|refusal| refusal.plain()).join("\n\n"), @r"
        the cluster requires the policy prod (old) or prod (new), and --max-lag alters it [policy-required]
        hint: omit --max-lag

        the cluster requires the policy prod (old) or prod (new), and this node has prod (other) from policy.yaml [policy-required]
        hint: copy the required policy and its plugins from a node that has them, and make it this node's policy or pass it as --policy; `runner policy check FILE` prints a file's digest

        the cluster requires the policy prod (old) or prod (new), and this node has no policy [policy-required]
        hint: copy the required policy and its plugins from a node that has them, and make it this node's policy or pass it as --policy; `runner policy check FILE` prints a file's digest
        ");
    }
}
