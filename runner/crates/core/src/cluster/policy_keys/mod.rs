//! The keys in which a cluster keeps its rules: the stored policies, the requirement, and the digests that were retired.
//!
//! Anybody who can write to etcd can write these keys. So a stored policy is only text here, and the node that reads it decides
//! what it may have.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::cluster::requirement::{AppliedPolicy, PolicyId, Requirement};
use crate::cluster::stored_key;
use crate::cluster::stored_key::KeyError;
use crate::code::Code;
use crate::message::Message;
use crate::policy::summary::Author;
use crate::text::quote_for_shell;
use crate::user_file::describe_excess;
use crate::{Failure, clock, message, runner};

mod edit;
mod marker;
#[cfg(test)]
mod tests;

/// The most bytes of a stored policy with its rule files, as JSON.
pub(crate) const MAX_POLICY_BYTES: u64 = 256 << 10;

/// The most policies that a cluster stores.
pub(crate) const MAX_POLICIES: usize = 16;

/// The version of a signed policy's key. Earlier releases refuse every change because of that key, and never rewrite it.
const SIGNED_VERSION: u64 = 2;

const STORED_PREFIX: &str = "/runner.dev/policies/";
const RETIRED_KEY: &str = "/runner.dev/policies-retired";

/// The keys in which a cluster keeps its policies, as one member has them: [`Requirement::KEY`], and those that begin with
/// [`PolicyKeys::PREFIX`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PolicyKeys {
    /// The values by their keys.
    pub values: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The revision of each key's last change.
    pub revisions: BTreeMap<Vec<u8>, i64>,
}

/// A policy as the cluster stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredPolicy {
    /// Its name and its digest. A node that obeys the policy computes the digest again.
    #[serde(flatten)]
    pub id: PolicyId,
    /// The policy's file.
    pub text: String,
    /// Its rule files, by the paths that the policy gives them.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// For a signed policy: its artifact, as `oci://…@sha256:…`. The text and the rule files are then copies for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artifact: Option<String>,
    /// When it was stored.
    #[serde(default)]
    pub set_at: Option<Timestamp>,
    /// Who stored it.
    #[serde(default)]
    pub set_by: Option<Author>,
}

/// A stored policy, or why its key cannot be used.
pub type StoredEntry = Result<StoredPolicy, Failure>;

/// A change of one key. `None` deletes the key.
pub type KeyChange<'a> = (&'a [u8], Option<&'a [u8]>);

impl PolicyKeys {
    /// All keys but the requirement's begin with this.
    pub const PREFIX: &str = "/runner.dev/policies";

    /// How many keys with that prefix are read: the policies, the retired digests, and one that shows an excess.
    pub const MAX_KEYS: usize = MAX_POLICIES + 2;
}

impl PolicyKeys {
    /// Returns the key of the policy with this name.
    pub fn name_key(name: &str) -> String {
        format!("{STORED_PREFIX}{name}")
    }

    /// Returns the stored policies in the order of their names.
    pub fn list_stored(&self) -> Vec<StoredEntry> {
        let mut stored: Vec<_> = self.list_stored_keys().map(|(key, value)| decode_policy(key, value)).collect();
        if stored.len() > MAX_POLICIES || self.values.keys().filter(|key| is_below_prefix(key)).count() >= Self::MAX_KEYS {
            let text = format!("there are too many keys that begin with {}", Self::PREFIX);
            let hint = message!("a cluster stores at most {MAX_POLICIES} policies; {} lists them", runner!(PolicyGet));
            stored.push(Err(Failure::refusal(Code::PolicyUnusable, text).hint(hint)));
        }
        stored
    }

    /// Returns the policy of this name, if the cluster has its key.
    pub fn find_stored(&self, name: &str) -> Option<StoredEntry> {
        self.find_key(name).map(|key| decode_policy(key, &self.values[key]))
    }

    /// Returns the names of the stored policies, also of those that cannot be used.
    pub fn list_names(&self) -> Vec<String> {
        self.list_stored_keys().map(|(key, _)| read_name(key)).collect()
    }

    /// Lists the stored policies. One that cannot be read has only its name.
    pub fn list_stored_ids(&self) -> Vec<PolicyId> {
        let read_id = |(key, value): (&Vec<u8>, &Vec<u8>)| {
            decode_policy(key, value).map_or_else(|_| describe_unreadable(read_name(key)), |policy| policy.id)
        };
        self.list_stored_keys().map(read_id).collect()
    }

    /// Lists the policies that the requirement accepts. A damaged requirement counts as one policy.
    pub fn list_required_ids(&self) -> Vec<PolicyId> {
        match self.read_requirement() {
            Ok(requirement) => requirement.map(|requirement| requirement.policies).unwrap_or_default(),
            Err(_) => vec![describe_unreadable(Requirement::KEY.to_owned())],
        }
    }

    /// Whether the cluster stores or requires a policy, or may do so.
    pub fn has_policy(&self) -> bool {
        self.list_stored_keys().next().is_some() || !matches!(self.read_requirement(), Ok(None))
    }

    /// Returns which policy the nodes must have as a file, if any.
    pub fn read_requirement(&self) -> Result<Option<Requirement>, Failure> {
        Ok(self.decode_requirement()?.and_then(marker::strip))
    }

    /// Returns why the requirement refuses a change under these policies, if it does.
    pub fn find_objection(&self, applied: &[AppliedPolicy]) -> Option<Failure> {
        match self.read_requirement() {
            Ok(requirement) => requirement?.find_objection(applied),
            Err(damaged) => Some(Failure::refusal(
                Code::PolicyRequired,
                message!("cannot read which policy the cluster requires: {}", damaged.message),
            )),
        }
    }

    /// Returns what must be written so that these keys become those of `after`.
    pub fn list_changes<'a>(&'a self, after: &'a Self) -> Vec<KeyChange<'a>> {
        let written = after.values.iter().filter(|(key, value)| self.values.get(*key) != Some(value));
        let deleted = self.values.keys().filter(|key| !after.values.contains_key(*key));
        written.map(|(key, value)| (&key[..], Some(&value[..]))).chain(deleted.map(|key| (&key[..], None))).collect()
    }

    /// Returns the key of the policy with this name. A key that was written by hand need not be text.
    pub fn find_key(&self, name: &str) -> Option<&Vec<u8>> {
        self.list_stored_keys().map(|(key, _)| key).find(|key| read_name(key) == name)
    }

    fn list_stored_keys(&self) -> impl Iterator<Item = (&Vec<u8>, &Vec<u8>)> {
        self.values.iter().filter(|(key, _)| key.starts_with(STORED_PREFIX.as_bytes()))
    }

    fn decode_requirement(&self) -> Result<Option<Requirement>, Failure> {
        let key = Requirement::KEY.as_bytes();
        match self.values.get(key).map(|value| stored_key::decode(key, value)).transpose() {
            Ok(requirement) => Ok(requirement),
            Err(KeyError::Later(key)) => Ok(Some(Requirement::of_later_release(key))),
            Err(KeyError::Damaged) => {
                let (replace, lift) = (runner!(PolicyRequire, "FILE"), runner!(PolicyRequire, "--lift"));
                let text =
                    message!("the key {} is damaged; {} replaces it, and {} lifts it", Requirement::KEY, replace, lift);
                Err(Failure::refusal(Code::PolicyRequired, text))
            }
        }
    }
}

impl StoredPolicy {
    /// Creates a policy that this user stores now.
    pub fn new(id: PolicyId, text: String, files: BTreeMap<String, String>) -> Self {
        Self { id, text, files, artifact: None, set_at: Some(clock::now()), set_by: Some(Author::current()) }
    }

    /// Whether both have the same files, whoever has stored them.
    pub fn has_same_content(&self, other: &Self) -> bool {
        (&self.id, &self.text, &self.files, &self.artifact) == (&other.id, &other.text, &other.files, &other.artifact)
    }

    /// Returns by how much the policy is too large for a cluster, if it is.
    pub fn find_excess(&self) -> Option<String> {
        find_excess(self.encode().as_bytes())
    }

    fn encode(&self) -> String {
        stored_key::encode_as(if self.artifact.is_some() { SIGNED_VERSION } else { stored_key::VERSION }, self)
    }
}

/// Returns the refusal of a change because the stored policy of this name cannot be used.
pub fn refuse_stored(name: &str, cause: impl Into<Message>) -> Failure {
    let name = stored_key::show_key(name.as_bytes());
    Failure::refusal(Code::PolicyUnusable, message!("the cluster's policy {name} cannot be used: {}", cause.into())).hint(
        message!(
            "ask its owner to store it again with {}, or to run {}",
            runner!(PolicyApply, "FILE"),
            runner!(PolicyDelete, quote_for_shell(&name))
        ),
    )
}

fn decode_policy(key: &[u8], value: &[u8]) -> StoredEntry {
    let name = read_name(key);
    if let Some(excess) = find_excess(value) {
        return Err(refuse_stored(&name, format!("it has {excess}")));
    }
    match stored_key::decode_up_to::<StoredPolicy>(SIGNED_VERSION, key, value) {
        Ok(policy) if policy.id.name == name => Ok(policy),
        Ok(_) => Err(refuse_stored(&name, "its key has a policy of another name")),
        Err(KeyError::Later(key)) => Err(key.refuse()),
        Err(KeyError::Damaged) => Err(refuse_stored(&name, "its key is damaged, or another program has written it")),
    }
}

fn describe_unreadable(name: String) -> PolicyId {
    PolicyId::new(name, "unreadable".to_owned())
}

fn find_excess(value: &[u8]) -> Option<String> {
    let size = value.len() as u64;
    (size > MAX_POLICY_BYTES).then(|| describe_excess(size, MAX_POLICY_BYTES))
}

fn read_name(key: &[u8]) -> String {
    String::from_utf8_lossy(&key[STORED_PREFIX.len()..]).into_owned()
}

fn is_below_prefix(key: &[u8]) -> bool {
    key.starts_with(PolicyKeys::PREFIX.as_bytes())
}
