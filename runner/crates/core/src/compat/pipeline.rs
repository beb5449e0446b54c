//! The released functions and methods that name a released trait, or the released [`Failure`].

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::policy_engine::Feed;
use super::{Adapter, Cluster, Failure, Launcher, Platform, PolicyEngine, Seeder};
use crate::cluster::oracle::Forecast;
use crate::cluster::{ClusterError, Member, MemberId, MemberList, MemberView, View};
use crate::event::EventSink;
use crate::pipeline::{
    self, Absent, Backups, Conclusion, FromData, Identity, Interrupt, JoinLock, JoinPlan, Journal, JournalState, Membership,
    Operation, Replaced,
};
use crate::workflow::{check_membership, check_removal};

/// Everything outside the pipeline that a run uses.
#[derive(Clone)]
pub struct Services {
    /// The cluster to join.
    pub cluster: Arc<dyn Cluster>,
    /// The launcher that starts the member on this node.
    pub launcher: Arc<dyn Launcher>,
    /// The seeder that copies another member's database for the new member. `None` if this launcher's members cannot
    /// start with a copy.
    pub seeder: Option<Arc<dyn Seeder>>,
    /// Where the database is backed up before the members change. `None` if no backup is wanted.
    pub backups: Option<Arc<dyn Backups>>,
    /// The lock that lets only one run join at a time.
    pub lock: Arc<dyn JoinLock>,
    /// The plugins whose answers are enforced.
    pub policy: Arc<dyn PolicyEngine>,
    /// The plugins in monitor mode, whose answers are only reported. `None` if there are none.
    pub monitors: Option<Arc<dyn PolicyEngine>>,
    /// The platform that the members run on, or `None` if none is known.
    pub platform: Option<Arc<dyn Platform>>,
    /// The receiver of all events.
    pub sink: Arc<dyn EventSink>,
}

impl From<Services> for pipeline::Services {
    fn from(services: Services) -> Self {
        Self {
            cluster: Arc::new(Adapter(services.cluster)),
            launcher: Arc::new(Adapter(services.launcher)),
            seeder: services.seeder.map(|seeder| Arc::new(Adapter(seeder)) as _),
            backups: services.backups,
            lock: services.lock,
            policy_feed: Arc::new(Feed { engine: Arc::clone(&services.policy), known: Default::default() }),
            complete_event: Arc::new(|event| event),
            first_seen_file: None,
            policy: Arc::new(Adapter(services.policy)),
            monitors: services.monitors.map(|monitors| Arc::new(Adapter(monitors)) as _),
            platform: services.platform.map(|platform| Arc::new(Adapter(platform)) as _),
            sink: services.sink,
        }
    }
}

impl View {
    /// Observes the cluster, starting from the known endpoints.
    ///
    /// Asks all members at the same time. If one does not answer, that costs one call's deadline for each of its client
    /// URLs, and only its own status is missing.
    ///
    /// Fails if no known endpoint leads to a member list, with the error that says most; if the endpoints belong to two
    /// clusters, as either could be meant; and if no leader can be reached.
    pub async fn observe(cluster: &dyn Cluster, known: &[String]) -> Result<Self, ClusterError> {
        Self::read(&Adapter(cluster), known).await
    }

    /// Like [`observe`](Self::observe). If the cluster's id is given in `only`, endpoints of other clusters count as
    /// silent.
    pub async fn observe_only(cluster: &dyn Cluster, known: &[String], only: Option<u64>) -> Result<Self, ClusterError> {
        Self::read_cluster(&Adapter(cluster), known, only).await
    }
}

impl Absent {
    /// Looks at these members, unless the last look was a moment ago, and returns one that has been absent for long
    /// enough. `voters` are endpoints of the cluster, the leader's first if it is known.
    ///
    /// After a long pause between two looks, every member gets its time again, also if this machine was suspended.
    /// A pause of more than 20 s does not count, and neither does a look during which this process was held up.
    pub async fn look(
        &mut self,
        cluster: &dyn Cluster,
        voters: &[String],
        list: &MemberList,
        members: &[Member],
    ) -> Option<Member> {
        self.find(&Adapter(cluster), voters, list, members).await
    }
}

/// Executes a run and returns how it ended. `setup` is kept in the journal for the command's own use.
///
/// The journal must be empty for [`Operation::Join`], and hold an unfinished run for the others. A
/// promotion or a removal has nothing to undo: resuming repeats it, and a rollback only closes it.
pub async fn execute(
    operation: Operation,
    plan: JoinPlan,
    setup: serde_json::Value,
    services: Services,
    journal: Journal,
    interrupt: Interrupt,
) -> Conclusion {
    pipeline::execute(tokio::time::Instant::now(), operation, plan, setup, services.into(), journal, interrupt).await
}

/// Checks whether a join would be accepted now. Runs only the steps discover and check, changes nothing, and calls no
/// notifier.
pub async fn check_only(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    pipeline::check_only(plan, services.into(), interrupt).await
}

/// Checks whether the cluster is healthy enough for a worker node to join, with the built-in checks that are about the
/// cluster, and with the plugins. Uses only the name, the endpoints and the time limits of the plan, and does not use
/// the launcher.
pub async fn check_for_worker(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    pipeline::check_for_worker(plan, services.into(), interrupt).await
}

/// Observes the cluster, and waits for a new leader if the last one was lost a moment ago: until then the others still name
/// it, and refuse changes.
///
/// # Errors
///
/// Fails if the cluster or its leader cannot be reached.
pub async fn observe_led(cluster: &dyn Cluster, endpoints: &[String]) -> Result<View, Failure> {
    Ok(pipeline::observe_led(&Adapter(cluster), endpoints).await?)
}

/// Removes a member from the member list, under the join lock; a leader hands over first. `chosen` is the member as the
/// operator saw it: if it has got a vote or other URLs since, or was started, it stays.
///
/// A removal cannot be undone: a removed member's data can never be used again. `cancel` ends it until it is requested.
///
/// # Errors
///
/// Fails if a node is joining, for the reasons of [`removable`], or if the cluster does not answer. The message says if
/// the member may have been removed all the same.
pub async fn remove(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    cancel: &CancellationToken,
) -> Result<(), Failure> {
    Ok(pipeline::remove(&Adapter(cluster), lock, endpoints, chosen, cancel).await?)
}

/// Like [`remove`], for a member that nobody runs: see [`Absent`]. Lets joins in progress go first for a
/// moment, and removes it only if still nobody runs it then.
///
/// # Errors
///
/// As for [`remove`], and if the member was started.
pub async fn remove_absent(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    cancel: &CancellationToken,
) -> Result<(), Failure> {
    Ok(pipeline::remove_absent(&Adapter(cluster), lock, endpoints, chosen, cancel).await?)
}

/// Reads the member list of the cluster that `member` belongs or belonged to.
///
/// `given` are the operator's endpoints: unless there are none, one of them must answer. `known`
/// are remembered ones, which may be outdated. `is_founder` says that the member was its cluster's
/// first one.
///
/// # Errors
///
/// Fails if the cluster cannot be read, if a given endpoint belongs to another cluster, or if the
/// answers disagree about the member.
pub async fn read_membership(
    cluster: &dyn Cluster,
    member: Identity,
    is_founder: bool,
    given: &[String],
    known: &[String],
) -> Result<Membership, Failure> {
    Ok(check_membership(&Adapter(cluster), member, is_founder, given, known).await?)
}

/// Plans the replacement of this member. A voter that works leaves last; any other member leaves
/// first. Changes no member and no key.
///
/// # Errors
///
/// Fails if the member cannot leave, or if this node cannot tell whether it works.
pub async fn plan_replacement(cluster: &dyn Cluster, view: &View, id: MemberId) -> Result<Replaced, Failure> {
    Ok(pipeline::plan_replacement(&Adapter(cluster), view, id).await?)
}

/// Starts the member of this plan and journal from its existing data, unless it is running. An empty journal state
/// stands for a member that runner has not worked on: any data then counts as its own.
///
/// Asks the other members on their peer ports, which answer without a quorum, and ignores those that do not answer.
/// Their answers may be out of date, so a member that they do not know yet is started all the same: etcd itself stops
/// if the member was removed.
///
/// # Errors
///
/// Fails if the data cannot be read or the member cannot be started.
pub async fn start_from_data(
    launcher: &dyn Launcher,
    cluster: &dyn Cluster,
    plan: &JoinPlan,
    state: &JournalState,
) -> Result<FromData, Failure> {
    Ok(pipeline::start_from_data(&Adapter(launcher), &Adapter(cluster), plan, state).await?)
}

/// Whether a member takes part in the cluster, even if it does not answer this node: behind a firewall, with an expired
/// certificate, or while it is defragmented. The leader knows, and the other members may; if none of them tells, the
/// member's peer port is tried.
pub async fn takes_part(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> bool {
    pipeline::takes_part(&Adapter(cluster), view, seen).await
}

/// Like [`takes_part`], for a voter whose place a learner is to take. Nobody looks at it again before it leaves.
///
/// # Errors
///
/// Fails if the other members do not tell: it may run out of this node's sight then.
pub async fn surely_takes_part(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> Result<bool, Failure> {
    Ok(pipeline::surely_takes_part(&Adapter(cluster), view, seen).await?)
}

/// Forecasts the removal of a member.
///
/// # Errors
///
/// Fails if etcd would refuse it, or if the rest of the cluster would have no quorum.
pub fn removable(view: &View, id: MemberId) -> Result<Forecast, Failure> {
    Ok(check_removal(view, id)?)
}
