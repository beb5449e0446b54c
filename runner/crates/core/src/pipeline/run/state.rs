//! What the steps of a run remember between calls, by subject. None of it outlives the process:
//! what must is in the journal.

use std::collections::{BTreeMap, BTreeSet};

use tokio::time::Instant;

use crate::Failure;
use crate::clock::Moment;
use crate::cluster::history::{ClusterHistory, MemberRequest};
use crate::cluster::oracle::Forecast;
use crate::cluster::policy_keys::StoredEntry;
use crate::cluster::{MemberId, MemberList};
use crate::event::Event;
use crate::message::Message;
use crate::pipeline::Window;
use crate::pipeline::monitor::Monitored;
use crate::pipeline::notices::Notices;
use crate::pipeline::own_status::OwnStatus;
use crate::policy::change::Labels;
use crate::ports::DataDir;

/// What the checks have found.
#[derive(Default)]
pub(in crate::pipeline) struct CheckState {
    /// The member list that they last saw.
    pub members: Option<MemberList>,
    /// Whether the run ends after them.
    pub is_dry_run: bool,
    /// Whether the member already is as the run wants it. No plugin is asked or told then.
    pub is_redundant: bool,
    /// Whether they are for a worker, which brings no member.
    pub is_for_worker: bool,
    /// Whether the cluster shows the change to be a repair, or `None` if nothing has needed to know that.
    pub is_urgent: Option<bool>,
    /// Whether the run has looked for the standing policy of earlier changes.
    pub has_sought_standing_policy: bool,
    /// The labels of the Nodes that were asked for, by name.
    pub node_labels: BTreeMap<String, Labels>,
    /// When the policy's health checks last answered, or `None` if one has yet to be asked.
    pub answered_at: Option<Moment>,
    /// What must be repeated before the change.
    pub due: Due,
    /// Whether the cluster's requirement, or a policy that can no longer be used, has refused the run.
    pub is_unadmitted: bool,
    /// The warnings about the policy that were given.
    pub warnings: BTreeSet<Message>,
    /// The cluster's policies that the run has loaded, and when it last read them.
    pub stored: Option<(Vec<StoredEntry>, Instant)>,
    /// Why the change would be refused, in a run that changes nothing and so asks the rules all the same.
    pub objection: Option<Failure>,
}

/// What a wait has outdated. Each variant includes those before it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::pipeline) enum Due {
    Nothing,
    /// The backup may be too old, or a policy has asked for a further one.
    #[default]
    Backup,
    /// A promotion plugin has made the run wait since the checks.
    Checks,
}

/// The requests to add the member.
#[derive(Default)]
pub(in crate::pipeline) struct AddState {
    /// Until when an add without an answer may still take effect.
    pub settles_at: Option<Instant>,
    /// The member list and the data directory in this process's last record of an intended add.
    pub last_intent: Option<(MemberList, DataDir)>,
    /// Whether a member that was taken over is still in the member list. Set by the undo.
    pub adopted_stays: bool,
}

/// The run's member, from its start to its promotion.
#[derive(Default)]
pub(in crate::pipeline) struct MemberState {
    /// When this process has started its etcd.
    pub started_at: Option<Instant>,
    /// Whether it had no name in the member list when this process started it.
    pub is_first_start: bool,
    /// The request for its status, which may stay open for a while.
    pub own_status: OwnStatus,
    /// Its latest samples, for the gate.
    pub window: Window,
    /// Whether its promotion may have been requested, also by an earlier process of this run.
    pub promotion_sent: bool,
}

/// The run's entry in the cluster's history.
#[derive(Default)]
pub(in crate::pipeline) struct HistoryState {
    /// The history as the run has last read or written it.
    pub read: Option<ClusterHistory>,
    /// The voters and the time of the last read for the plugins, or `None` if the history may have changed since.
    pub shown_with: Option<(Vec<MemberId>, Instant)>,
    /// The request for which the entry was last written while the run has held the lock.
    pub opened_for: Option<MemberRequest>,
    /// Whether this process has tried to write the entry.
    pub has_entry: bool,
    /// Why that has failed. It must not delay the change again.
    pub failure: Option<String>,
    /// Whether this process may have requested the removal of the member that leaves.
    pub may_have_removed: bool,
}

/// What was reported, or is still to be.
#[derive(Default)]
pub(in crate::pipeline) struct Reports {
    /// The events for the notifiers.
    pub events: Vec<Event>,
    /// The open questions to plugins in monitor mode.
    pub monitored: Monitored,
    /// What notifiers are told before the end.
    pub notices: Notices,
    /// The last forecast that was reported.
    pub forecast: Option<Forecast>,
    /// What the undo left because it does not belong to this run: clauses that say whose it is.
    pub left_on_node: Vec<String>,
    /// The plugins that have said that they do not judge the change.
    pub skipped_plugins: Vec<String>,
    /// The members that the run found when it began.
    pub members_before: Option<MemberList>,
}
