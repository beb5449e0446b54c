//! What the watcher needs from the program that runs it, and what it reports.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use runner_core::cluster::policy_keys::{PolicyKeys, StoredEntry};
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::cluster::{Cluster, NodeSource, Selector, View};
use runner_core::diagnosis::RecoveryClient;
use runner_core::message::{Message, Renderer};
use runner_core::pipeline::{Interrupt, RunLimits, RunPlan};
use runner_core::policy::change::{InitiatorKind, Occasion};
use runner_core::ports::{JoinLock, PolicyEngine};
use runner_core::terms::{Outcome, RunKind};
use runner_core::workflow::{Promotion, Removal};
use runner_core::{Failure, Problem, human};

use crate::{ClusterHealth, Consent, OldMemberCount, Overload, Wanted};

/// The program that runs the watcher of one cluster.
pub trait WatchHost: Sync {
    /// What the host needs in order to work under a policy.
    type Rules: Send + Sync;

    /// Returns the cluster's name if it is one of a list. It then has its own policy, and shares the processor with many others.
    fn get_name(&self) -> Option<&str>;

    /// Returns where all clusters note that the process is too slow.
    fn get_overload(&self) -> &Overload;

    /// Shows an event to the operator, in the log or in the metrics.
    fn report(&self, event: WatchEvent);

    /// Returns the renderer of the messages that notifiers get.
    fn get_outside_renderer(&self) -> &dyn Renderer;

    /// Reads the certificates again, and creates a client.
    fn connect(&self) -> Result<ClusterAccess, Failure>;

    /// Returns the Nodes, or `None` without Kubernetes.
    fn open_nodes(&self) -> Option<Arc<dyn NodeSource>>;

    /// Returns the policy with these stored ones, or `None` if nothing has changed. `is_forced` reads files that look the same.
    fn refresh_policy(
        &self,
        before: &Self::Rules,
        stored: &[StoredEntry],
        is_forced: bool,
    ) -> impl Future<Output = Result<Option<CurrentPolicy<Self::Rules>>, Failure>>;

    /// Returns the limits of a run.
    fn get_limits(&self, rules: &Self::Rules) -> RunLimits;

    /// Executes a run, and shows how it went. Fails only if the run cannot start.
    fn execute(&self, rules: &Self::Rules, run: PlannedRun) -> impl Future<Output = Result<Outcome, Failure>>;

    /// Loads the notifiers that want news on this occasion.
    fn load_notifiers(&self, rules: &Self::Rules, occasion: Occasion) -> Result<Arc<dyn PolicyEngine>, Problem>;

    /// Asks the policy whether a dead voter could be replaced.
    fn rehearse(
        &self,
        rules: &Self::Rules,
        cluster: &dyn Cluster,
        view: &View,
        keys: &PolicyKeys,
    ) -> impl Future<Output = RepairOutlook>;
}

/// The client of a cluster.
#[derive(Clone)]
pub struct ClusterAccess {
    /// Makes the calls about members and policies.
    pub cluster: Arc<dyn Cluster>,
    /// Reads the records of recoveries.
    pub records: Arc<dyn RecoveryClient>,
    /// The watcher only asks whether somebody holds this lock.
    pub lock: Arc<dyn JoinLock>,
    /// Closes the connection to a URL. The next call opens it again.
    pub disconnect: Arc<dyn Fn(&str) + Send + Sync>,
}

/// This node's policy and the cluster's, as they were last read.
pub struct CurrentPolicy<R> {
    /// What the policies and the arguments ask the watcher to do.
    pub settings: WatchSettings,
    /// The policies in this node's files.
    pub own: Vec<AppliedPolicy>,
    /// The usable policies that the cluster stores.
    pub stored: Vec<AppliedPolicy>,
    /// Why the other stored policies cannot be used.
    pub unusable: Vec<Failure>,
    /// Whether this node has a policy file or any plugin.
    pub has_own_rules: bool,
    /// The host's own part.
    pub rules: R,
}

/// What a watcher is to do for a cluster. It is displayed as the watcher's first message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchSettings {
    /// Who gets a vote.
    pub wanted: Wanted,
    /// Remove a learner that nobody has started for this long.
    pub remove_unstarted: Option<Duration>,
    /// Give a learner the place of a voter that has been down for this long.
    pub replace_lost: Option<Duration>,
}

/// A promotion or a removal that the watcher has decided on.
pub struct PlannedRun {
    /// Its plan.
    pub plan: RunPlan,
    /// What happens to the plan's member.
    pub task: Task,
    /// Ends the run when the watcher stops, when its policy changes, or when a Node withdraws its consent.
    pub interrupt: Interrupt,
}

/// What a watcher does with a learner.
pub enum Task {
    /// Promotes it, as long as the Nodes consent.
    Promote(Promotion, Arc<Consent>),
    /// Removes it.
    Remove(Removal),
}

/// What the policy says about the replacement of a dead voter.
#[derive(Default)]
pub struct RepairOutlook {
    /// Whether each initiator could replace any one voter, as far as that is known.
    pub answers: Vec<(InitiatorKind, bool)>,
    /// A sentence for each refusal, and for each plugin that would be left out.
    pub obstacles: Vec<Message>,
    /// Why no repair would start.
    pub unusable: Option<Problem>,
}

/// What a watcher reports, besides the events of its runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchEvent {
    /// A sentence for the operator. Names and errors in it come from the cluster.
    Message(Message),
    /// Something keeps the watcher from its work.
    Error(Problem),
    /// The watcher has looked at the cluster, and could act on it or not.
    Ready(bool),
    /// The notifiers were tried, and could all be loaded or not.
    CanNotify(bool),
    /// The cluster is to have this many voters.
    WantedVoters(usize),
    /// The members were probed, which happens every few seconds, also during a run.
    Probed(ClusterHealth),
    /// The members that a recovery has left behind were counted.
    OldMembers(OldMemberCount),
    /// Whether the voters have different revisions or member lists.
    DataDiffers(bool),
    /// Whether a recent change of the members may have got past the cluster's policies.
    UnrecordedChange(bool),
    /// Whether the policy cannot be used, or is not the one that the cluster requires.
    BlockedByPolicy(bool),
    /// See [`RepairOutlook::answers`].
    Repairs(Vec<(InitiatorKind, bool)>),
    /// A run starts.
    RunStarted,
    /// A run has ended, or could not start.
    RunEnded(RunKind, Outcome),
}

impl fmt::Display for WatchSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |selectors: &[Selector]| selectors.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let Wanted { members, except, voters, .. } = &self.wanted;

        write!(f, "watching for {}", if members.is_empty() { "every learner".to_owned() } else { list(members) })?;
        if !except.is_empty() {
            write!(f, " except {}", list(except))?;
        }
        write!(f, ", until there are {voters} voters")?;
        if let Some(time) = self.remove_unstarted {
            write!(f, ", removing learners that nobody starts for {}", human::duration(time))?;
        }
        if let Some(time) = self.replace_lost {
            write!(f, ", replacing voters that are down for {}", human::duration(time))?;
        }
        Ok(())
    }
}
