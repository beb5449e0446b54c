//! The change of the members that the call is about. It needs no grant.

use std::collections::BTreeMap;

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

/// Returns the change, or `None` if the call is about none, like the news of a lost voter. On targets other than
/// WebAssembly it is what [`fake::set_change`](crate::fake::set_change) has set.
pub fn current() -> Option<Change> {
    #[cfg(target_family = "wasm")]
    return crate::guest::change::read();
    #[cfg(not(target_family = "wasm"))]
    return crate::fake::read_change();
}
