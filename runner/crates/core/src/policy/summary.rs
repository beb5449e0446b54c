//! What a run knows about its policy, and what its record holds besides its events.

use serde::{Deserialize, Serialize};

use crate::cluster::MemberList;
use crate::cluster::metrics::{MetricQueries, MetricQuery};
use crate::cluster::requirement::{AppliedPolicy, PolicyId};
use crate::policy::Gate;
use crate::policy::change::{Change, ChangeKind, InitiatorKind, Labels, Occasion, PolicyInput, Triggers};
use crate::terms::Mode;
use crate::{Failure, Problem};

/// What a run was asked to do, and the members at its two ends.
#[derive(Clone, Debug)]
pub struct RunSummary {
    /// The kind of change.
    pub change: ChangeKind,
    /// Who began the run.
    pub initiator: InitiatorKind,
    /// The labels that the operator gave the run.
    pub labels: Labels,
    /// When a learner counts as caught up.
    pub gate: Gate,
    /// The members that the run found, or `None` if it never read the cluster.
    pub members_before: Option<MemberList>,
    /// The members at its end, or `None` if no voter could tell.
    pub members_after: Option<MemberList>,
    /// The name of the member that the run removes or replaces.
    pub leaving: Option<String>,
    /// Who ran the command, and where.
    pub author: Author,
    /// The policies that the run began with, and those that their files held later.
    pub policies: Vec<AppliedPolicy>,
    /// The plugins that judge other changes, but not this one.
    pub skipped_plugins: Vec<String>,
    /// The node's standing policy, if it has one.
    pub standing_policy: Option<StandingPolicy>,
    /// Why the operator has overridden the policy.
    pub override_reason: Option<String>,
}

/// What is known about a policy without a call to its plugins.
#[derive(Clone, Default)]
pub struct PolicySummary {
    /// The policies that it consists of.
    pub policies: Vec<AppliedPolicy>,
    /// Their plugins.
    pub plugins: Vec<PluginEntry>,
    /// What the plugins are given besides the cluster.
    pub input: PolicyInput,
    /// Whether it has rules that the run did not begin with: the cluster's, or those of files that have changed.
    pub has_added_rules: bool,
    /// Why some of the cluster's policies cannot be used.
    pub unusable: Vec<Failure>,
    /// The plugins that judge other changes, but not the run's.
    pub skipped_plugins: Vec<String>,
    /// The plugins that judge the run's removal only if the member is a working voter.
    pub guarding_plugins: Vec<String>,
    /// The node's standing policy, if it has one that can be read.
    pub standing_policy: Option<StandingPolicy>,
    /// Whether the node has no standing policy. False for a cluster of a list, to which none would apply.
    pub lacks_standing_policy: bool,
}

/// When a policy calls one plugin, and with which metrics.
#[derive(Clone, Debug, Default)]
pub struct PluginEntry {
    /// The plugin's name, which no other plugin of the policy has.
    pub name: String,
    /// Whether its answers are enforced.
    pub mode: Mode,
    /// When it is called.
    pub triggers: Triggers,
    /// The metrics that it gets.
    pub metrics: MetricQueries,
}

/// The policy file that applies to every command on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StandingPolicy {
    /// Its path.
    pub file: String,
    /// Whether it has a plugin that can refuse a change. Other nodes then need a standing policy, too.
    pub can_refuse: bool,
}

/// A plugin that could not be loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnusablePlugin {
    /// What is wrong with it.
    pub problem: Problem,
    /// Whether it might refuse the change that was asked about.
    pub has_say: bool,
    /// Whether it stops a change that can wait, even without a say.
    pub is_required: bool,
}

/// The user of this process, and its machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Author {
    /// The name of the user, or the number of one that `/etc/passwd` lacks.
    pub user: String,
    /// Who has called `sudo`, as its variable says.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sudo_user: Option<String>,
    /// The host name.
    pub host: String,
}

impl PolicySummary {
    /// Returns the names and digests of the policies.
    pub fn list_ids(&self) -> Vec<PolicyId> {
        self.policies.iter().map(|policy| policy.id.clone()).collect()
    }

    /// Returns the plugins of this mode.
    pub fn select(&self, mode: Mode) -> impl Iterator<Item = &PluginEntry> {
        self.plugins.iter().filter(move |plugin| plugin.mode == mode)
    }

    /// Whether a plugin of this mode may be asked about the change.
    pub fn asks(&self, mode: Mode, change: &Change) -> bool {
        self.select(mode).any(|plugin| plugin.triggers.judges(change))
    }

    /// Whether a plugin of any mode may be asked about the change.
    pub fn asks_any(&self, change: &Change) -> bool {
        self.plugins.iter().any(|plugin| plugin.triggers.judges(change))
    }

    /// Whether a notifier may want to be called on this occasion.
    pub fn notifies_on(&self, occasion: Occasion) -> bool {
        self.plugins.iter().any(|plugin| plugin.triggers.is_told(occasion, None))
    }

    /// Returns what the plugins want to know about the members' metrics.
    pub fn list_metrics(&self) -> Vec<MetricQuery> {
        self.plugins.iter().flat_map(|plugin| plugin.metrics.values()).cloned().collect()
    }
}

impl Author {
    /// Returns who runs this process.
    pub fn current() -> Self {
        let id = rustix::process::geteuid().as_raw().to_string();
        let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
        let entry = users.lines().find(|line| line.split(':').nth(2) == Some(&id));
        Self {
            user: entry.and_then(|line| line.split(':').next()).unwrap_or(&id).to_owned(),
            sudo_user: std::env::var("SUDO_USER").ok().filter(|name| !name.is_empty()),
            host: rustix::system::uname().nodename().to_string_lossy().into_owned(),
        }
    }
}

impl std::fmt::Display for Author {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.sudo_user {
            Some(caller) => write!(f, "{caller} as {} on {}", self.user, self.host),
            None => write!(f, "{} on {}", self.user, self.host),
        }
    }
}
