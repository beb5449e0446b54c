//! Shows each policy that a cluster stores, and whether this node is ready to obey it. Fetches nothing.

use jiff::Timestamp;
use runner_core::cluster::policy_keys::{PolicyKeys, StoredEntry};
use runner_core::cluster::requirement::PolicyId;
use runner_core::message::{Message, Renderer};
use runner_core::policy::summary::Author;
use runner_core::text::{one_line, quote_for_shell};
use runner_core::{message, runner};
use serde::Serialize;

use crate::MAX_LINE_CHARS;
use crate::signed::PolicySupply;

/// A policy that the cluster stores.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredStatus {
    name: String,
    digest: Option<String>,
    set_at: Option<Timestamp>,
    set_by: Option<Author>,
    /// Why it refuses every change.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// The artifact of a signed policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    artifact: Option<String>,
    /// Whether this node has all that a signed policy needs, so that a change needs no registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    is_ready: Option<bool>,
    /// What the node still lacks, if the policy is not refused as a whole.
    #[serde(skip_serializing_if = "Option::is_none")]
    lacks: Option<String>,
    #[serde(skip)]
    is_unfetched: bool,
}

impl StoredStatus {
    pub fn list(keys: &PolicyKeys, supply: &PolicySupply, renderer: &dyn Renderer) -> Vec<Self> {
        let entries = keys.list_names().into_iter().zip(keys.list_stored());
        entries.map(|(name, entry)| Self::read(name, entry, supply, renderer)).collect()
    }

    fn read(name: String, entry: StoredEntry, supply: &PolicySupply, renderer: &dyn Renderer) -> Self {
        let mut status = Self { name, ..Self::default() };
        let stored = match entry {
            Ok(stored) => stored,
            Err(refusal) => return Self { error: Some(renderer.render(&refusal.message)), ..status },
        };
        match supply.read_stored(&stored) {
            Ok((policy, missing_secrets)) => {
                status.digest = Some(policy.applied.id.digest);
                status.lacks = missing_secrets;
            }
            Err(unusable) if unusable.is_unfetched => {
                status.digest = Some(stored.id.digest);
                status.lacks = Some("a verified copy of the policy".to_owned());
                status.is_unfetched = true;
            }
            Err(unusable) => status.error = Some(renderer.render(&unusable.refusal.message)),
        }
        let is_ready = stored.artifact.as_ref().map(|_| status.error.is_none() && status.lacks.is_none());
        Self { set_at: stored.set_at, set_by: stored.set_by, artifact: stored.artifact, is_ready, ..status }
    }

    /// Takes back the answer that the node is ready, because the rehearsal could not load every plugin.
    pub fn note_unusable_plugin(&mut self) {
        if self.is_ready == Some(true) {
            self.is_ready = Some(false);
            self.lacks = Some("what the warning about its policies or plugins names".to_owned());
        }
    }

    pub fn get_name(&self) -> &str {
        &self.name
    }

    pub fn describe(&self) -> Message {
        let Some(digest) = &self.digest else {
            return one_line(self.error.as_deref().unwrap_or_default(), MAX_LINE_CHARS).into();
        };
        let since =
            self.set_at.zip(self.set_by.as_ref()).map(|(at, by)| format!(", since {at:.0}, by {by}")).unwrap_or_default();
        let first = format!("the cluster stores the policy {}{since}", PolicyId::new(self.name.clone(), digest.clone()));
        let first = one_line(&first, MAX_LINE_CHARS);
        let Some(artifact) = &self.artifact else { return first.into() };
        let second = match &self.lacks {
            Some(_) if self.is_unfetched => message!(
                "this node is not ready: its next change needs the registry, unless you run {}",
                runner!(PolicyPull, quote_for_shell(artifact))
            ),
            Some(lacks) => message!("this node has {artifact}, but is not ready: it lacks {lacks}"),
            None => message!("this node is ready: it has verified {artifact}"),
        };
        message!("{first}\n  {}", second)
    }
}
