//! The state of a run, and what every step needs: calls to the cluster, waits that Ctrl-C ends, events.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::state::{AddState, CheckState, HistoryState, MemberState, Reports};
use super::journal::{Journal, JournalError, Record};
use super::plan::workflow::Workflow;
use super::proof::Candidate;
use super::{RunPlan, Services};
use crate::cluster::{Class, ClusterError, Member, MemberId, MemberList, Reason, Result as ClusterResult, View};
use crate::event::{Event, EventKind};
use crate::message::Message;
use crate::policy::call_facts::CallFacts;
use crate::policy::change::Change;
use crate::policy::summary::PolicySummary;
use crate::ports::{DataDir, Identity, Launcher, MemberSpec, SuccessorNode};
use crate::terms::Outcome;
use crate::{Failure, message, runner};

mod own_node;
pub(super) mod state;

/// The two ways to interrupt a run: the first undoes it, the second leaves everything as it is, so that the run can be
/// resumed.
#[derive(Clone, Debug, Default)]
pub struct Interrupt {
    /// Cancelled by the first Ctrl-C: the run stops going forward and is undone.
    pub undo: CancellationToken,
    /// Cancelled by the second Ctrl-C: the run stops at once, and the journal stays.
    pub leave: CancellationToken,
}

/// How long an add without an answer may still take effect, in addition to two election timeouts. etcd gives up its own
/// proposals after 5 s plus two election timeouts, which is 7 s with the defaults (`ReqTimeout`,
/// server/config/config.go). The other 3 s are for a request that arrives late. A request that the network delays for
/// longer than that cannot be distinguished from a lost one.
const SETTLE: Duration = Duration::from_secs(8);

/// The number of events that are kept for the notifiers, not counting progress and plugin logs, which are not kept.
/// Even a run of a whole day stays far below it.
const EVENTS_KEPT: usize = 2000;

/// A run in progress.
pub(super) struct Run {
    pub(super) plan: RunPlan,
    pub(super) workflow: Workflow,
    pub(super) services: Services,
    /// What starts the member on this node. Only this node's join has one, and the check of that join.
    pub(super) launcher: Option<Arc<dyn Launcher>>,
    pub(super) journal: Journal,
    /// The token that ends waits: `Interrupt::undo` while the run goes forward, `Interrupt::leave` during an undo.
    pub(super) cancel: CancellationToken,
    /// The endpoints at which the cluster last answered, the leader's first. At the beginning, the given endpoints.
    pub(super) endpoints: Vec<String>,
    /// The id of the cluster that this run works on, known since its first observation. Endpoints of other clusters are
    /// ignored from then on.
    pub(super) cluster: Option<u64>,
    /// The last complete observation, or `None` if the next step needs a new one.
    pub(super) view: Option<Arc<View>>,
    /// Whether this run may have a place in the queue for the join lock.
    pub(super) queued: bool,
    /// Whether this process continues the run of an earlier one.
    pub(super) is_resumed: bool,
    /// When this process last made the backup that the policy asks for.
    pub(super) backed_up: Option<Instant>,
    pub(super) checks: CheckState,
    pub(super) add: AddState,
    pub(super) member: MemberState,
    pub(super) history: HistoryState,
    /// What the plugins learn besides the members.
    pub(super) facts: CallFacts,
    pub(super) reports: Reports,
    pub(super) started: Instant,
}

impl Run {
    pub(super) fn new(
        plan: RunPlan,
        workflow: Workflow,
        services: Services,
        launcher: Option<Arc<dyn Launcher>>,
        journal: Journal,
        cancel: CancellationToken,
    ) -> Self {
        let state = journal.state();
        // Earlier processes of this run may have sent adds whose answer is not in the journal.
        let unanswered = state.add_intents > usize::from(state.member().is_some());
        let promotion_sent = state.promote_intended;
        let cluster = state.before.as_ref().map(|(before, _)| before.cluster_id);
        let members_before = state.members_at_start();

        let mut run = Self {
            endpoints: plan.endpoints.clone(),
            cluster,
            plan,
            workflow,
            services,
            launcher,
            journal,
            cancel,
            view: None,
            queued: false,
            is_resumed: false,
            backed_up: None,
            checks: CheckState::default(),
            add: AddState::default(),
            member: MemberState { promotion_sent, ..MemberState::default() },
            history: HistoryState::default(),
            facts: CallFacts::default(),
            reports: Reports { members_before, ..Reports::default() },
            started: Instant::now(),
        };
        if unanswered {
            run.add_unanswered();
        }
        run
    }

    /// Adds a hint that names `runner resume`, `rollback` or `start`. Those commands read this
    /// node's journal, which only a join has.
    pub(super) fn offer_recovery(&self, failure: Failure, hint: impl Into<Message>) -> Failure {
        let hint = hint.into();
        match self.workflow {
            Workflow::Join(_) => failure.hint(hint),
            Workflow::Promote(_) | Workflow::Remove(_) => failure,
        }
    }

    /// Returns what is known about the policy that applies now.
    pub(super) fn policy(&self) -> &PolicySummary {
        self.services.policy.summary()
    }

    /// Returns the change as the run has last described it.
    pub(super) fn change(&self) -> Arc<Change> {
        self.facts.change_or_join()
    }

    /// Whether the policy's checks still have a say: the run has something to change, and has not changed the voters yet.
    /// After a pause, which may last for days, they have a say again.
    pub(super) fn is_judged(&self, view: &View) -> bool {
        let state = self.journal.state();
        if self.journal.state().has_paused {
            let is_listed = self.leaves_last().is_some_and(|old| view.get(old.id).is_some());
            return is_listed && !state.undo_intended && !self.pauses();
        }
        let has_left = |old: &Member| state.replace_intended && old.voter() && view.get(old.id).is_none();
        !self.checks.is_redundant && !state.promoted && !self.workflow.leaving_member().is_some_and(has_left)
    }

    /// Notes that an add had no answer, so that it may still take effect for some time.
    pub(super) fn add_unanswered(&mut self) {
        self.add.settles_at = Some(Instant::now() + SETTLE + 2 * self.election_timeout());
    }

    /// Sends an event to the event sink, and keeps it for the notifiers.
    pub(super) fn emit(&mut self, kind: EventKind<Message>) {
        let event = Event::now(kind);
        let kept = !matches!(event.kind, EventKind::SyncProgress(_) | EventKind::PluginLog { .. });
        if kept && self.reports.events.len() < EVENTS_KEPT {
            self.reports.events.push(event.clone().render(&*self.services.outside_renderer));
        }
        self.services.sink.emit(event);
    }

    /// Writes a record to the journal. Must be called before the change that the record announces.
    pub(super) fn record(&mut self, record: Record) -> Result<(), Failure> {
        self.journal.write(record).map_err(|error| journal_failure(&error))
    }

    /// Waits for this time. Fails if the run is interrupted.
    pub(super) async fn pause(&self, duration: Duration) -> Result<(), Failure> {
        tokio::select! {
            biased;
            () = self.cancel.cancelled() => Err(Failure::interrupted()),
            () = tokio::time::sleep(duration) => Ok(()),
        }
    }

    /// Runs an action that may take minutes. If the run is interrupted, the action is cancelled halfway, and what it
    /// has done stays as it is: the next action checks the current state first.
    pub(super) async fn unless_interrupted<T>(&self, doing: impl Future<Output = T>) -> Result<T, Failure> {
        tokio::select! {
            biased;
            () = self.cancel.cancelled() => Err(Failure::interrupted()),
            done = doing => Ok(done),
        }
    }

    /// Fails if the run was interrupted. For loops that may never need to wait.
    pub(super) fn check_interrupt(&self) -> Result<(), Failure> {
        if self.cancel.is_cancelled() { Err(Failure::interrupted()) } else { Ok(()) }
    }

    /// Makes a new observation of the whole cluster.
    pub(super) async fn observe(&mut self) -> ClusterResult<Arc<View>> {
        let view = Arc::new(View::read_cluster(&*self.services.cluster, &self.known(), self.cluster).await?);
        self.cluster = Some(view.cluster_id);
        self.endpoints = view.endpoints();
        self.view = Some(Arc::clone(&view));
        self.remember(&view.list());
        self.reports.members_before.get_or_insert_with(|| view.list());
        Ok(view)
    }

    /// Returns every endpoint that may lead to the cluster: those at which it last answered, those that were given, and
    /// the client URLs of the voters in the journal.
    pub(super) fn known(&self) -> Vec<String> {
        let mut known = self.endpoints.clone();
        for url in self.plan.endpoints.iter().chain(self.journal.state().endpoints()) {
            if !known.contains(url) {
                known.push(url.clone());
            }
        }
        known
    }

    /// Writes the member list to the journal if the voters' client URLs have changed since the last list there. A later
    /// process of this run may otherwise find the cluster at none of the endpoints that it knows. Does nothing as long
    /// as the journal has no list. If the list cannot be written, the next observation tries again.
    fn remember(&mut self, list: &MemberList) {
        let state = self.journal.state();
        let urls = |list: &MemberList| -> BTreeSet<String> { list.voters().flat_map(|m| m.client_urls.clone()).collect() };
        let known = state.members.as_ref().map(urls);
        if known.is_some_and(|known| known != urls(list)) {
            let _ = self.record(Record::Seen { list: list.clone() });
        }
    }

    /// Returns the leader's endpoint, from the last observation or, if there is none, from a new one.
    pub(super) async fn leader(&mut self) -> ClusterResult<String> {
        let view = match &self.view {
            Some(view) => Arc::clone(view),
            None => self.observe().await?,
        };
        view.membership_endpoint().map(str::to_owned)
    }

    /// Returns the member list, by a linearizable read from the leader. After an error, the next call looks for the
    /// leader again.
    pub(super) async fn member_list(&mut self) -> ClusterResult<MemberList> {
        let endpoint = self.leader().await?;
        let list = self.noted(self.services.cluster.member_list(&endpoint).await)?;
        if self.cluster.is_some_and(|id| id != list.cluster_id) {
            // Another etcd now listens at this endpoint.
            self.view = None;
            let text = format!("this endpoint now belongs to another cluster ({:x})", list.cluster_id);
            return Err(ClusterError::new(Reason::Unreachable, text, endpoint));
        }
        Ok(list)
    }

    /// Returns the result unchanged. Discards the last observation if the call failed in a way that a new leader would
    /// explain.
    pub(super) fn noted<T>(&mut self, result: ClusterResult<T>) -> ClusterResult<T> {
        if result.as_ref().is_err_and(|e| matches!(e.class(), Class::Retry | Class::Ambiguous)) {
            self.view = None;
        }
        result
    }

    /// Returns the member that this run works on: the one in the journal or, after a lost answer, the learner with our
    /// peer URLs that was not in the list before the add and has never started. A member that has started or has a vote
    /// belongs to another operator or tool: this run starts only members that it knows to have added.
    pub(super) fn ours(&self, list: &MemberList) -> Option<MemberId> {
        let state = self.journal.state();
        if let Some(id) = state.member() {
            return Some(id);
        }
        self.came_unanswered(list)
    }

    /// Returns the result of an add without an answer: the learner with our peer URLs that was not in the list before
    /// the add and has never started.
    pub(super) fn came_unanswered(&self, list: &MemberList) -> Option<MemberId> {
        let (before, _) = self.journal.state().before.as_ref()?;
        let member = list.by_peer_urls(&self.plan.peer_urls)?;
        (member.learner && !member.started() && before.get(member.id).is_none()).then_some(member.id)
    }

    /// Returns the specification to start the member with.
    pub(super) fn member_spec(&self, list: &MemberList, id: MemberId) -> MemberSpec {
        let started = self.journal.state().start_intended || list.get(id).is_some_and(Member::started);
        MemberSpec {
            identity: Some(Identity { cluster_id: list.cluster_id, member_id: id }),
            started,
            name: self.plan.name.clone(),
            // As the list spells them: old versions of etcd compare the texts (etcd#15127).
            peer_urls: list.get(id).map_or_else(|| self.plan.peer_urls.clone(), |m| m.peer_urls.clone()),
            client_urls: self.plan.client_urls.clone(),
            initial_cluster: list.initial_cluster(id, &self.plan.name),
            existing: true,
        }
    }

    /// Describes our learner for the proof, once the gate has opened.
    pub(super) fn candidate(&self, id: MemberId) -> Candidate {
        let client_url = self.plan.client_urls.first().cloned().unwrap_or_default();
        Candidate::new(id, client_url, self.plan.limits.gate.stability, self.election_timeout())
    }

    /// Returns the ids of our member, as they are in its write-ahead log. `None` as long as there is no such member.
    pub(super) fn identity(&self) -> Option<Identity> {
        self.journal.state().identity()
    }

    /// Returns the member of this list that leaves before ours is added, or `None` if there is none.
    pub(super) fn leaves_first(&self, list: &MemberList) -> Option<Member> {
        list.get(self.workflow.leaves_first()?.id).cloned()
    }

    /// Returns the member that leaves once ours is a verified voter, or `None` if there is none.
    pub(super) fn leaves_last(&self) -> Option<&Member> {
        if self.journal.state().replace_given_up { None } else { self.workflow.leaves_last() }
    }

    /// Whether the run is a join whose member has got no data from the cluster yet.
    pub(super) fn has_yet_to_start_member(&self) -> bool {
        !self.workflow.is_promotion() && !self.journal.state().start_intended
    }

    /// Returns this node if it must work before that member leaves.
    pub(super) fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
        self.leaves_last()?;
        self.services.platform.as_ref()?.successor()
    }

    /// Whether this process leaves the removal of that member to a later one.
    pub(super) fn pauses(&self) -> bool {
        self.successor().is_some_and(|node| node.pauses())
    }

    /// Returns the cluster that this node's member joins: without the one that leaves before.
    pub(super) fn joined_cluster(&self, view: &Arc<View>) -> Arc<View> {
        let Some(old) = self.leaves_first(&view.list()) else { return Arc::clone(view) };
        let mut view = View::clone(view);
        view.members.retain(|seen| seen.member.id != old.id);
        view.leader = view.leader.filter(|leader| *leader != old.id);
        Arc::new(view)
    }

    /// Returns the voters whose data ours may get: without the one that it replaces, whose data may be the reason,
    /// unless that is the only voter.
    pub(super) fn staying(&self, view: &View) -> View {
        let mut view = view.clone();
        if let Some(old) = self.workflow.leaving_member().filter(|old| view.voters().any(|voter| voter.member.id != old.id))
        {
            view.members.retain(|seen| seen.member.id != old.id);
        }
        view
    }

    /// Returns the state of the data directory before the first add, or `None` if no add was intended yet.
    pub(super) fn data_dir_before(&self) -> Option<&DataDir> {
        self.journal.state().before.as_ref().map(|(_, dir)| dir)
    }
}

/// Returns the failure for a journal that cannot be used, with the way on.
pub fn journal_failure(error: &JournalError) -> Failure {
    let failure = Failure::new(Outcome::RolledBack, error.to_string());
    match error {
        JournalError::Busy { .. } => failure.hint(message!("wait for it to end; {} shows what it is doing", runner!(Status))),
        JournalError::Untrusted { .. } => failure.hint(message!("check who created it (`ls -ld`); if runner wrote it, compare it with {}, then make sure that only you own \
             and can write to it and its directory (chown, chmod go-w)", runner!(Status).elsewhere())),
        JournalError::Io { .. } => {
            failure.hint("nothing is changed in the cluster without a journal: check the disk and --state-dir")
        }
        JournalError::Damaged { .. } => failure.hint(message!("compare {} with the readable lines, finish or undo by hand what the run left unfinished, then move the file aside", runner!(Status).elsewhere())),
    }
}
