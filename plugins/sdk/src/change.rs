//! The change of the members that the call is about. It needs no grant.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;

#[cfg(not(target_family = "wasm"))]
use crate::fake::history as source;
#[cfg(target_family = "wasm")]
use crate::guest::change as source;
use crate::{Error, Result};

/// The labels of a Node or of a run.
pub type Labels = BTreeMap<String, String>;

/// A change of the members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// `join`, `replace`, `promote` or `remove`. New ones may appear in any release.
    pub operation: String,
    /// The run's id.
    pub run: String,
    /// Who began the run: `operator` or `watcher`.
    pub initiator: String,
    /// The run's labels, from `--label`.
    pub labels: Labels,
    /// The member that joins or is promoted, or `None` in a removal.
    pub joining: Option<Participant>,
    /// The member that is removed or replaced.
    pub leaving: Option<Participant>,
    /// Whether that member leaves because it is down.
    pub leaving_is_lost: bool,
    /// The voters as they will be if the run succeeds.
    pub voters_after: Vec<Participant>,
    /// Why the operator overrides the policy, or `None` if it is obeyed.
    pub override_reason: Option<String>,
}

/// A member that is in the cluster before or after the change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Participant {
    /// Its member id, or `None` before it has been added.
    pub id: Option<String>,
    /// Its name; empty if it has never been started.
    pub name: String,
    /// The labels of its Node. Those of the member that joins include the run's labels.
    pub labels: Labels,
}

/// A user on a machine, as that machine has said. It proves nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Author {
    /// The user's name.
    pub user: String,
    /// Who has called `sudo`.
    pub sudo_user: Option<String>,
    /// The host name.
    pub host: String,
}

/// A policy, by its name and its digest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Policy {
    /// The name in its metadata.
    pub name: String,
    /// `sha256:…`.
    pub digest: String,
}

/// An entry of the cluster's history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HistoryEntry {
    /// As in [`Change`], or `recover`, `policy` or `unrecorded`.
    pub operation: String,
    /// When the change was made or noticed, in milliseconds since 1970 (UTC).
    pub at_ms: u64,
    /// The run's id.
    pub run: Option<String>,
    /// The name of the member that the run was about.
    pub member: Option<String>,
    /// Who ran the command, or `None` for an unrecorded change.
    pub author: Option<Author>,
    /// `operator` or `watcher`, or `None` for an unrecorded change.
    pub initiator: Option<String>,
    /// The run's labels.
    pub labels: Labels,
    /// The policies of the run. For a change of policies: the new ones.
    pub policies: Vec<Policy>,
    /// Why the operator has overridden the policy.
    pub override_reason: Option<String>,
    /// How the run ended, or `None` if it is unfinished or unrecorded.
    pub outcome: Option<String>,
    /// Whether a member has got or lost a vote.
    pub has_changed_voters: bool,
}

/// One of a member's metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Measurement {
    /// The latest value. For a histogram, the number of its observations.
    pub value: f64,
    /// How much the value has grown per second in the window, or `None` until the readings span the window.
    pub rate: Option<f64>,
    /// The quantile of a histogram's observations in the window, or `None` until there are enough of them. In Rust, `None` is
    /// less than every `Some`, so compare with `is_some_and`.
    pub quantile: Option<f64>,
}

/// Returns the change, or `None` if the call is about none, like the news of a lost voter. On targets other than
/// WebAssembly it is what [`fake::set_change`](crate::fake::set_change) has set.
pub fn current() -> Option<Change> {
    #[cfg(target_family = "wasm")]
    return crate::guest::change::read();
    #[cfg(not(target_family = "wasm"))]
    return crate::fake::read_change();
}

/// Returns who runs the command, or `None` while the settings are checked.
pub fn author() -> Option<Author> {
    source::read_author()
}

/// Returns the policies of the run. For a change of policies: those that have come, or else those that have gone.
pub fn policies() -> Vec<Policy> {
    source::read_policies()
}

/// Returns the newest 20 entries that have changed the voters and the newest 20 others, with the oldest first.
///
/// # Errors
///
/// Fails if the history could not be read. Decide about a repair before you call this.
pub fn history() -> Result<Vec<HistoryEntry>> {
    source::read_history().map_err(Error::new)
}

/// Returns the metric that the plugin's entry in the policy calls `name`, of the member with this id.
///
/// # Errors
///
/// Fails if the entry has no such metric, or if the metric could not be read. Decide about a repair before you call this.
pub fn member_metric(id: &str, name: &str) -> Result<Measurement> {
    source::read_metric(id, name).map_err(Error::new)
}

/// Returns the fact that rules know as `change.NAME`. Read a fact that can be absent as an `Option`.
///
/// # Errors
///
/// Fails if this runner has no such fact, if the call is about no change, or if the fact is not a `T`.
pub fn fact<T: DeserializeOwned>(name: &str) -> Result<T> {
    let json = source::read_fact(name).map_err(Error::new)?;
    serde_json::from_str(&json).map_err(|error| Error::new(format!("the fact `{name}` cannot be read: {error}")))
}
