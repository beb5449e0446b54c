//! Asks the members that are left, and decides whether a new cluster may be made on this node.

use std::time::Duration;

use futures::future::{join, join_all};
use runner_core::cluster::{Alarm, AlarmKind, Class, Cluster, Member, MemberStatus, quorum};
use runner_core::pipeline::{Failure, Outcome, Running};
use runner_core::text::quote_for_shell;
use runner_launch::recovery::Staging;
use tokio::time::{Instant, sleep};

use crate::members::{list_members, make_entry};
use crate::{LocalMember, Request, Snapshot, StoredData};

/// How long members may go on naming a leader that has lost its majority, in election timeouts:
/// it steps down within two, and its followers notice within two more.
const LEADER_GRACE_ELECTIONS: u32 = 6;

const RETRY_DELAY: Duration = Duration::from_millis(250);

/// What is left of a cluster, as this node sees it.
#[derive(Clone, Debug)]
pub struct Survey {
    /// This node's member.
    pub(crate) own: Survivor,
    /// The other members, and the given endpoints that belong to none of them.
    pub(crate) others: Vec<Survivor>,
    /// The last entry in the data that the new cluster would have.
    pub source_index: u64,
    /// Whether none of the snapshot's members was at an address of this cluster.
    pub(crate) is_foreign_snapshot: bool,
}

/// A member of the old cluster, alive or not.
#[derive(Clone, Debug)]
pub(crate) struct Survivor {
    pub(crate) member: Member,
    pub(crate) status: Option<MemberStatus>,
    /// Whether anything answers at its addresses. An etcd that was started without a quorum may open only its peer port.
    pub(crate) is_alive: bool,
    /// The last entry that it is known to have.
    pub(crate) index: Option<u64>,
    has_served: bool,
}

impl Survey {
    /// Asks this node's member and the others. `remembered` are the other members, in case the
    /// node's database is lost. `known_index` is an earlier survey's `source_index`, or zero: the
    /// database of a stopped member may not count its last entries.
    ///
    /// # Errors
    ///
    /// Fails if the data or the snapshot cannot be used, or if a new cluster must not be made here.
    pub async fn take(
        local: &LocalMember,
        request: &Request,
        remembered: &[Member],
        known_index: u64,
    ) -> Result<Self, Failure> {
        let stored = local.read_data();
        let own = match (&request.snapshot, find_own_entry(local, stored.clone()).await) {
            (_, Ok(own)) => own,
            (None, Err(failure)) => return Err(failure),
            (Some(_), Err(_)) => make_entry(&local.plan.name, &local.plan.peer_urls, &local.plan.client_urls),
        };
        let snapshot = request.snapshot.as_ref().map(|snapshot| StoredData::read(&snapshot.path)).transpose();
        let snapshot = snapshot.map_err(|problem| {
            Failure::bad_input(problem.hint("give a file that `runner snapshot` or `etcdctl snapshot save` has written"))
        })?;
        request.snapshot.as_ref().map_or(Ok(()), Snapshot::check_unchanged).map_err(Failure::bad_input)?;
        let stored = stored.ok();
        let all = list_members(&*local.cluster, stored.as_ref().map(|data| data.members.as_slice()), remembered).await;
        let is_foreign =
            |data: &StoredData| !data.members.iter().any(|its| all.iter().any(|m| m.has_peer_urls(&its.peer_urls)));
        let is_foreign_snapshot = snapshot.as_ref().is_some_and(is_foreign);
        let (at_this_node, mut members): (Vec<_>, Vec<_>) = all.into_iter().partition(|member| local.is_at(member));
        let own = at_this_node.into_iter().find(|member| member.id == own.id).unwrap_or(own);
        for url in request.endpoints.iter().filter(|url| !local.plan.client_urls.contains(url)) {
            if !members.iter().any(|member| member.client_urls.contains(url)) {
                members.push(make_entry(url, &[], std::slice::from_ref(url)));
            }
        }

        let database = Staging::of(&local.installation).live_database().canonicalize().ok();
        let is_own_database =
            request.snapshot.as_ref().is_some_and(|snapshot| snapshot.path.canonicalize().ok() == database);
        let snapshot = snapshot.filter(|_| !is_own_database);

        let launcher = local.installation.launcher();
        let deadline = Instant::now() + launcher.election_timeout() * LEADER_GRACE_ELECTIONS;
        let own = Member { name: local.plan.name.clone(), client_urls: local.plan.client_urls.clone(), ..own };
        loop {
            let others = join_all(members.iter().map(|member| ask(&*local.cluster, member)));
            let (mut own, others) = join(ask(&*local.cluster, &own), others).await;
            own.index = own.index.or(stored.as_ref().map(|data| data.index));
            let source_index = snapshot.as_ref().map(|data| data.index).or(own.index).unwrap_or_default().max(known_index);
            let survey = Self { own, others, source_index, is_foreign_snapshot };
            let is_settled = survey.list_all().any(|survivor| survivor.has_served)
                || survey.list_all().all(|survivor| !survivor.has_leader());
            if is_settled || Instant::now() >= deadline {
                survey.check_quorum_is_lost(request, launcher.running().await == Running::Yes)?;
                survey.check_source(local, request)?;
                return Ok(survey);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Returns this node's member. Its id is zero if its data is lost.
    pub fn own_member(&self) -> &Member {
        &self.own.member
    }

    /// Returns the members that the recovery leaves out.
    pub fn list_former_members(&self) -> Vec<Member> {
        self.others.iter().map(|other| other.member.clone()).collect()
    }

    fn list_all(&self) -> impl Iterator<Item = &Survivor> {
        [&self.own].into_iter().chain(&self.others)
    }

    fn is_own(&self, survivor: &Survivor) -> bool {
        survivor.member == self.own.member
    }

    fn check_quorum_is_lost(&self, request: &Request, is_running: bool) -> Result<(), Failure> {
        if let Some(working) = self.list_all().find(|survivor| survivor.has_leader()) {
            let urls = working.member.client_urls.join(",");
            let failure = refuse(format!(
                "{} ({urls}) has a quorum: a recovery would make a second cluster",
                working.label()
            ))
            .hint(
                "`runner status` shows that cluster; to give it a voter for a lost one, use `runner replace` on a new node",
            );
            return Err(match request.snapshot {
                Some(_) => failure.hint("to go back to the snapshot all the same, first stop etcd on every node"),
                None if self.is_own(working) => failure,
                None => failure.hint(format!(
                    "if the cluster was recovered there, run `runner leave --after-recovery --endpoints {}`, and join again",
                    quote_for_shell(&urls)
                )),
            });
        }

        // With a snapshot, the data of this node is given up, and so is its vote.
        let counts_itself = request.snapshot.is_none() || self.own.is_alive;
        let voters: Vec<_> = self.list_all().filter(|survivor| survivor.is_listed() && survivor.member.voter()).collect();
        let is_left = |voter: &&&Survivor| if self.is_own(voter) { counts_itself } else { voter.is_alive };
        let left: Vec<_> = voters.iter().filter(is_left).map(|voter| voter.label()).collect();
        if left.len() < quorum(voters.len()) {
            return Ok(());
        }
        let text = format!("{} of {} voters are left ({}), which is a quorum", left.len(), voters.len(), left.join(", "));
        let failure = refuse(format!("{text}: the cluster can go on without a recovery, and lose nothing"));
        Err(match (is_running, &request.snapshot) {
            (_, Some(_)) => failure.hint("to go back to the snapshot all the same, first stop etcd on every node"),
            (false, None) => failure.hint("`runner start` starts this node's member"),
            (true, None) => {
                failure.hint("`runner status` says why they have no leader; check their peer ports and certificates")
            }
        })
    }

    fn check_source(&self, local: &LocalMember, request: &Request) -> Result<(), Failure> {
        if request.snapshot.is_none() && self.is_corrupt(&self.own) {
            return Err(refuse(format!("the data of {} is corrupt, says an alarm", self.own.label()))
                .hint("recover on another survivor, or here with `runner recover --snapshot FILE`"));
        }
        // etcd would remove the last voter, and stop.
        if request.snapshot.is_none() && self.own.member.learner {
            return Err(refuse(format!("{} is a learner, which etcd cannot force into a cluster", self.own.label()))
                .hint("recover on a voter's node, if one is left")
                .hint(crate::advice::suggest_own_database(&Staging::of(&local.installation))));
        }

        let usable = self.list_all().filter(|survivor| !self.is_corrupt(survivor));
        let newest = usable.max_by_key(|survivor| survivor.index).filter(|newest| newest.index > Some(self.source_index));
        let Some(newest) = newest.filter(|_| !request.ignores_newer) else { return Ok(()) };
        let source = match &request.snapshot {
            Some(_) if self.is_foreign_snapshot => "the snapshot, which may be another cluster's,",
            Some(_) => "the snapshot",
            None => "this node",
        };
        let label = newest.label();
        let index = newest.index.unwrap_or_default();
        let place = match self.is_own(newest) {
            true => "run `runner recover` without --snapshot".to_owned(),
            false => format!("run `runner recover` on the node of {label} ({})", newest.member.client_urls.join(", ")),
        };
        Err(refuse(format!("{label} has newer data: up to entry {index}, and {source} up to {}", self.source_index))
            .hint(format!("to keep those writes, {place}"))
            .hint("to give them up, add --ignore-newer"))
    }

    fn is_corrupt(&self, survivor: &Survivor) -> bool {
        let alarm = Alarm { member: survivor.member.id, kind: AlarmKind::Corrupt };
        self.list_all().filter_map(|any| any.status.as_ref()).any(|status| status.alarms().contains(&alarm))
    }
}

impl Survivor {
    pub(crate) fn label(&self) -> String {
        self.member.label()
    }

    fn has_leader(&self) -> bool {
        self.has_served || self.status.as_ref().is_some_and(|status| status.leader.is_some())
    }

    /// Whether it is from a member list, and not only a given endpoint.
    pub(crate) fn is_listed(&self) -> bool {
        !self.member.peer_urls.is_empty()
    }
}

fn refuse(message: String) -> Failure {
    Failure::new(Outcome::CheckRefused, message)
}

/// Returns this node's entry in its own data. Fails if the data is not whole, or not this node's.
async fn find_own_entry(local: &LocalMember, stored: Result<StoredData, runner_core::Problem>) -> Result<Member, Failure> {
    let path = local.installation.launcher().data_dir_name();
    let unusable = |text: String| {
        refuse(text)
            .hint("if a disk of this node is not mounted, mount it")
            .hint("otherwise recover on another survivor, or here with `runner recover --snapshot FILE`")
    };
    let identity = local.read_identity().await.map_err(Failure::bad_input)?;
    let identity = identity.ok_or_else(|| unusable(format!("{path} does not hold a member's whole data")))?;
    let members = stored.map_err(|problem| unusable(problem.message))?.members;
    let own = members.into_iter().find(|member| member.id == identity.member_id && local.is_at(member));
    own.ok_or_else(|| {
        refuse(format!("the data in {path} lists no member {} at {}", identity.member_id, local.plan.peer_urls.join(", ")))
            .hint("it was removed from its cluster, or had another address; if the cluster works, run `runner leave`")
            .hint(crate::advice::suggest_own_database(&Staging::of(&local.installation)))
    })
}

async fn ask(cluster: &dyn Cluster, member: &Member) -> Survivor {
    let answers = join_all(member.client_urls.iter().map(|url| cluster.status(url)));
    let listening = join_all(member.peer_urls.iter().map(|url| cluster.listens(url)));
    let (answers, listening) = join(answers, listening).await;
    let is_refusing = answers.iter().any(|answer| answer.as_ref().is_err_and(|error| error.class() == Class::Fatal));
    let answer = member.client_urls.iter().zip(answers).find_map(|(url, answer)| Some((url, answer.ok()?)));

    let has_served = match &answer {
        Some((url, status)) if status.leader.is_some() => cluster.linearizable_read(url).await.is_ok(),
        _ => false,
    };
    let status = answer.map(|(_, status)| status);
    Survivor {
        member: member.clone(),
        is_alive: status.is_some() || is_refusing || listening.contains(&true),
        index: status.as_ref().map(|status| status.raft_index),
        status,
        has_served,
    }
}
