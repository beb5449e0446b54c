//! What the record of a run holds besides its events.

use serde::{Deserialize, Serialize};

use crate::Problem;
use crate::change::{ChangeKind, InitiatorKind, Labels};
use crate::cluster::MemberList;
use crate::pipeline::Gate;
use crate::requirement::AppliedPolicy;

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

/// What a run needs to know about its plugins as a whole.
#[derive(Clone, Default)]
pub struct PolicySummary {
    /// The policies that they come from.
    pub policies: Vec<AppliedPolicy>,
    /// The plugins that judge other changes, but not the run's.
    pub skipped_plugins: Vec<String>,
    /// The plugins that judge the run's removal only if the member is a working voter.
    pub guarding_plugins: Vec<String>,
    /// The node's standing policy, if it has one that can be read.
    pub standing_policy: Option<StandingPolicy>,
    /// Whether the node has no standing policy. False for a cluster of a list, to which none would apply.
    pub lacks_standing_policy: bool,
    /// Whether a notifier needs an alert again and again for as long as it fires.
    pub repeats_alerts: bool,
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
