//! The plan of a run: everything that the steps need to know in advance, and nothing that they find out.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::cluster::{Member, MemberView};
use crate::policy::{Gate, Newcomer};
use crate::terms::{OnApprovalTimeout, SilentLearner, StaleLearner};

pub(crate) mod continuation;
pub(crate) mod workflow;

/// Which member a run is about, where its cluster is, and how long the run waits. A workflow says what happens to the member.
#[derive(Clone, Debug, PartialEq)]
pub struct RunPlan {
    /// The run's id.
    pub run: String,
    /// The member's name.
    pub name: String,
    /// Its peer URLs. Among the removals, only that of `leave` has them.
    pub peer_urls: Vec<String>,
    /// Its client URLs.
    pub client_urls: Vec<String>,
    /// The endpoints that were given to find the cluster.
    pub endpoints: Vec<String>,
    /// How long the run waits, and what it does about learners.
    pub limits: RunLimits,
}

/// The part of a [`RunPlan`] that comes from the command line, the policy and the defaults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RunLimits {
    /// When the built-in gate lets a learner become a voter.
    pub gate: Gate,
    /// How long each wait may take.
    pub timeouts: Timeouts,
    /// What to do about a learner that does not belong to this node.
    pub stale_learner: StaleLearner,
    /// What happens to a learner that the plugins do not approve in time.
    pub on_approval_timeout: OnApprovalTimeout,
    /// What to do about our own learner if it has all the data but does not serve clients.
    pub silent_learner: SilentLearner,
}

/// How long each wait may take. These are upper bounds: a wait ends as soon as what it waits for has happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Timeouts {
    /// The wait for a first answer from the cluster.
    pub discover: Duration,
    /// The wait in the queue for the join lock.
    pub lock: Duration,
    /// The wait until another node's learner has become a voter or was removed.
    pub learner_slot: Duration,
    /// The wait until etcd accepts the new member, once nothing stands in the way.
    pub add: Duration,
    /// The wait until the started member appears in the member list.
    pub start: Duration,
    /// The time without any sign of progress while the learner catches up.
    pub stall: Duration,
    /// The wait for the approval of the promotion plugins, once the built-in gate is open.
    pub approval: Duration,
    /// The wait until etcd accepts the promotion.
    pub promote: Duration,
    /// The wait until every member sees the new voter and the new voter serves a read.
    pub verify: Duration,
    /// The time for all notifiers together.
    pub announce: Duration,
    /// The time for each undo.
    pub undo: Duration,
}

impl RunPlan {
    /// Creates the plan of a new run, without the member's URLs.
    pub fn new(name: String, endpoints: Vec<String>, limits: RunLimits) -> Self {
        Self {
            run: uuid::Uuid::now_v7().to_string(),
            name,
            peer_urls: Vec::new(),
            client_urls: Vec::new(),
            endpoints,
            limits,
        }
    }

    /// Creates the plan for the promotion of this learner.
    pub fn for_promotion(learner: &MemberView, endpoints: Vec<String>, limits: RunLimits) -> Self {
        let mut plan = Self::new(choose_run_name(&learner.member), endpoints, limits);
        plan.peer_urls.clone_from(&learner.member.peer_urls);
        plan.client_urls.clone_from(&learner.member.client_urls);
        // The URL that answers comes first: others may lead to this machine.
        plan.client_urls.sort_by_key(|url| Some(url) != learner.endpoint.as_ref());
        plan
    }

    /// Creates the plan for the removal of this member.
    pub fn for_removal(member: &Member, endpoints: Vec<String>, limits: RunLimits) -> Self {
        Self::new(choose_run_name(member), endpoints, limits)
    }

    /// Returns the joining member, as plugins see it.
    pub fn newcomer(&self, version: Option<String>) -> Newcomer {
        Newcomer {
            name: self.name.clone(),
            peer_urls: self.peer_urls.clone(),
            client_urls: self.client_urls.clone(),
            version,
        }
    }
}

/// Returns what a run calls its member: the id if it has no name, or one that cannot be shown as it is.
fn choose_run_name(member: &Member) -> String {
    if member.label() == member.name { member.name.clone() } else { member.id.to_string() }
}

impl Default for RunLimits {
    fn default() -> Self {
        Self {
            gate: Gate::default(),
            timeouts: Timeouts::default(),
            stale_learner: StaleLearner::Wait,
            on_approval_timeout: OnApprovalTimeout::default(),
            silent_learner: SilentLearner::default(),
        }
    }
}

impl Timeouts {
    /// Returns every timeout with its name in policies and profiles.
    pub fn named(mut self) -> impl Iterator<Item = (&'static str, Duration)> {
        self.named_mut().map(|(name, timeout)| (name, *timeout)).into_iter()
    }

    /// Like [`named`](Self::named), to change them.
    pub fn named_mut(&mut self) -> [(&'static str, &mut Duration); 11] {
        let Self { discover, lock, learner_slot, add, start, stall, approval, promote, verify, announce, undo } = self;
        [
            ("discover", discover),
            ("lock", lock),
            ("learnerSlot", learner_slot),
            ("add", add),
            ("start", start),
            ("stall", stall),
            ("approval", approval),
            ("promote", promote),
            ("verify", verify),
            ("announce", announce),
            ("undo", undo),
        ]
    }
}

impl Default for Timeouts {
    /// Generous where waiting is normal (a queue, a large database), short where it is not.
    fn default() -> Self {
        Self {
            discover: Duration::from_secs(10),
            lock: Duration::from_secs(30 * 60),
            learner_slot: Duration::from_secs(5 * 60),
            add: Duration::from_secs(60),
            start: Duration::from_secs(2 * 60),
            stall: Duration::from_secs(60),
            approval: Duration::from_secs(10 * 60),
            promote: Duration::from_secs(60),
            verify: Duration::from_secs(60),
            announce: Duration::from_secs(15),
            undo: Duration::from_secs(60),
        }
    }
}
