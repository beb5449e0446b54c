//! What a policy says about `runner watch`.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::quantity::HumanDuration;
use runner_core::cluster::Selector;

/// How long a node may take to start its member.
const SLOW_START: Duration = Duration::from_secs(10 * 60);

/// What `runner watch` does. Its own arguments override this. Joins ignore it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Watch {
    /// Whether every learner gets a vote as soon as it is ready. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub all: Option<bool>,
    /// The learners that get a vote, if not all do: by name, by id, or by their Nodes as `label:KEY[=VALUE]` or
    /// `annotation:KEY[=VALUE]`. Default: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>")]
    pub members: Vec<Selector>,
    /// Members that are left alone, written like `members`: a learner gets no vote, and a voter that is down keeps its
    /// place. Default: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>")]
    pub except: Vec<Selector>,
    /// The number of voters with which no other learner gets a vote. An odd number survives the most losses for its
    /// size. Default: 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<u16>,
    /// Removes a learner that was added and not started for this long, at least `10m`. Default: never.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remove_unstarted: Option<HumanDuration>,
    /// Removes a voter that has been down for this long, at least `10m`, once a learner is ready to take its place.
    /// Default: never.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace_lost: Option<HumanDuration>,
}

impl Watch {
    /// The default of `voters`.
    pub const USUAL_VOTERS: u16 = 3;

    /// Returns the key of an invalid value and what is wrong with it, or `None` if all are valid.
    pub fn trouble(&self) -> Option<(&'static str, &'static str)> {
        let short = |time: Option<HumanDuration>| time.is_some_and(|time| time.0 < SLOW_START);
        if self.voters == Some(0) {
            return Some(("voters", "there must be at least one voter"));
        }
        if !self.members.is_empty() && self.all == Some(true) {
            return Some(("members", "give either `members` or `all: true`"));
        }
        if !self.members.is_empty() && self.remove_unstarted.is_some() {
            return Some(("removeUnstarted", "this needs all learners to be watched: one that has not started has no name"));
        }
        if short(self.remove_unstarted) {
            return Some(("removeUnstarted", "the time must be at least 10m: a node may have to pull etcd's image first"));
        }
        short(self.replace_lost).then_some(("replaceLost", "the time must be at least 10m: a node may only be rebooting"))
    }
}
