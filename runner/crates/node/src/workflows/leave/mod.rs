//! Takes this node out of its cluster.

use runner_core::cluster::{Cluster, Member, MemberList};
use runner_core::code::Code;
use runner_core::diagnosis::{OldMembers, Survey};
use runner_core::message::Message;
use runner_core::pipeline::{Membership, Record, RunPlan};
use runner_core::ports::Identity;
use runner_core::terms::Outcome;
use runner_core::workflow::check_membership;
use runner_core::{Failure, message, runner};
use runner_launch::foreign::{find_founders, retire};
use runner_launch::{Installation, PodRestart, describe_seal, is_sealed};
use runner_recovery::{Recovery, StoredMember, read_holdings};

use self::departure::Departure;
use self::refusals::{
    check_has_left, refuse_listed, refuse_other_member, refuse_successor, refuse_unfinished, refuse_unknown,
};
use crate::connection::trust::{Connection, Trust};
use crate::host::Host;
use crate::member::elsewhere::{check_data_not_moved, check_has_address, find_original, refuse_copy, refuse_unproved_copy};
use crate::member::evidence::Evidence;
use crate::member::node_member::StartedBy;
use crate::member::record::record_member;
use crate::member::seal::check_stays_stopped;
use crate::member::supervisor::Action;
use crate::member::{MANUAL_STEPS, NodeMember};
use crate::request::change::ChangeRequest;
use crate::state::{MemberJournal, StateDir};

mod departure;
mod refusals;

/// What `runner leave` is asked to do.
pub struct LeaveRequest<'a> {
    pub change: ChangeRequest,
    /// The member's name, or `None` for the only member of this node.
    pub name: Option<String>,
    pub parting: Parting<'a>,
    /// Whether the operator gives up writes that only this member has.
    pub ignores_newer: bool,
    /// Whether the operator has agreed already.
    pub yes: bool,
    pub is_dry_run: bool,
}

/// What becomes of the member in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parting<'a> {
    /// It is removed, if it is still listed.
    Removal,
    /// It must have been removed already.
    AfterRemoval,
    /// The cluster was recovered without it.
    AfterRecovery,
    /// It stays, because it runs on another machine. This machine only has a copy of its files.
    OnlyHere,
    /// Its whole cluster is given up, which the recovery with this id has made.
    GiveUp(&'a str),
}

/// A member that is about to leave. No other command works on it meanwhile.
struct Leaving {
    member: NodeMember,
    identity: Identity,
    /// `None` if the operator starts it.
    installation: Option<Installation>,
    /// Whether the operator gives up writes that only this member has.
    ignores_newer: bool,
    /// The members of its cluster, as they were last seen.
    members: MemberList,
    held: MemberJournal,
}

/// Takes this node's member out of its cluster, and cleans up the node. Returns [`Outcome::Removed`] if both are done.
pub async fn run(request: LeaveRequest<'_>, host: &dyn Host) -> Result<Outcome, Failure> {
    let LeaveRequest { mut change, name, parting, ignores_newer, yes, is_dry_run } = request;
    let folder = change.cluster.locate_state(host.defaults())?;
    let connection = |stored: Option<&Trust>| change.cluster.trust.merge(stored, host.defaults());
    let Some(leaving) = Leaving::open(&folder, name, ignores_newer, parting, &connection, host).await? else {
        host.report_result(Outcome::Removed, "this node's member has already left".into(), false);
        return Ok(Outcome::Removed);
    };

    change.cluster.trust.fall_back_to(&leaving.member.config.trust);
    let mut departure = Departure { cluster: change.prepare(host)?, yes, is_dry_run, host };
    leaving.run(&mut departure, parting, host).await
}

impl Leaving {
    /// Finds the member of this name, or the only one. Returns `None` if it has left.
    async fn open(
        folder: &StateDir,
        name: Option<String>,
        ignores_newer: bool,
        parting: Parting<'_>,
        connection: Connection<'_>,
        host: &dyn Host,
    ) -> Result<Option<Self>, Failure> {
        if let Some(other) = folder.find_unfinished_join(name.as_deref())? {
            return Err(refuse_unfinished(&other));
        }
        let mut evidence = Evidence::collect(folder, name.as_deref(), connection, host).await;
        let Some(member) = evidence.choose()? else {
            // The caller is about to reset the whole node.
            if let Some(other) = evidence.stranger.take_if(|_| parting == Parting::AfterRemoval) {
                return Err(other);
            }
            if let Err(failure) = check_has_left(folder, name) {
                return Err(evidence.stranger.take().unwrap_or_else(|| evidence.explain(failure)));
            }
            evidence
                .stranger
                .iter()
                .for_each(|other| host.warn(&message!("{}; {}", other.message, Message::join(&other.hints, "; "))));
            evidence.list_doubts().for_each(|doubt| host.warn(doubt));
            return Ok(None);
        };
        member.check_can(Action::Leave)?;
        let Some(identity) = member.identity else {
            return Err(refuse_unknown(format!("{} has no data that says which member it is", member.plan.name)));
        };
        let held = member.state.member_journal()?;
        if member.is_recorded() && held.journal.state().identity() != Some(identity) {
            return Err(
                Failure::bad_input("another runner process has just changed this member").hint("run the same command again")
            );
        }
        let (installation, members) = (member.installation(), member.read_last_members(identity.cluster_id));
        Ok(Some(Self { member, identity, installation, ignores_newer, members, held }))
    }

    /// Removes the member, and then cleans up this node. Returns [`Outcome::Removed`] if both are done.
    async fn run(
        mut self,
        departure: &mut Departure<'_>,
        parting: Parting<'_>,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        check_stays_stopped(&self.member, host.defaults()).await?;
        let recovered = match parting {
            Parting::Removal => self.find_recovered_cluster(departure).await?,
            _ => None,
        };
        let parting = if recovered.is_some() { Parting::AfterRecovery } else { parting };
        if self.member.config.run.policy.has_rules() && !departure.cluster.has_policy() && parting == Parting::Removal {
            host.warn(
                "this member joined under a policy; its checks, its backup and its notifiers apply here only with --policy",
            );
        }
        // The cluster that does not list the member may have it among its old members.
        let mut successor = None;
        let removed = match parting {
            Parting::AfterRecovery => self.check_superseded(departure, recovered, &mut successor, host).await,
            Parting::GiveUp(run) => self.check_is_given_up(departure, run, host).await,
            Parting::OnlyHere => self.check_runs_elsewhere(departure).await,
            Parting::Removal | Parting::AfterRemoval => self.remove(departure, parting, &mut successor, host).await,
        };
        if departure.is_dry_run {
            if matches!(removed, Ok(outcome) if outcome.exit_status() == 0) {
                host.say("a real run would also stop this node's etcd permanently, and move its data aside");
            }
            return removed;
        }
        // Once its manifest is gone, only a journal leads a repeated command to the member. An earlier one would outlast a refusal.
        let NodeMember { plan, state, .. } = &self.member;
        if removed == Ok(Outcome::Removed) && !self.is_journal_current() {
            drop(self.held);
            record_member(state, plan, &self.member.config.encode()?, self.identity, self.members.clone())?;
            self.held = state.member_journal()?;
        }
        let left = match removed {
            Ok(Outcome::Removed) => self.uninstall(parting, host).await.map(|()| Outcome::Removed),
            other => other,
        };
        if left != Ok(Outcome::Removed) {
            // The member stays, and may be needed for the quorum.
            self.member.disable_bootstraps(PodRestart::Never, host).await;
            return left;
        }

        if let Some(endpoint) = successor.filter(|_| self.installation.is_some()) {
            self.take_off_list(&departure.cluster.trust, &endpoint, parting, host).await;
        }
        state.mark_left(self.held)?;
        left
    }

    /// Whether the journal describes the member as it is now. Another tool may have changed its member since.
    fn is_journal_current(&self) -> bool {
        self.member.is_recorded() && !matches!(self.member.started_by, StartedBy::Tool(_))
    }

    /// Tells the recovered cluster that this node has no old member any more.
    async fn take_off_list(&self, trust: &Trust, endpoint: &str, parting: Parting<'_>, host: &dyn Host) {
        let (Ok(client), id) = (trust.connect(host), self.identity.member_id) else { return };
        let RunPlan { name, peer_urls, client_urls, .. } = self.member.plan.clone();
        let reason = match OldMembers::read(&*client, endpoint).await {
            Ok(old) => match old.take_off(&*client, &Member { id, name, peer_urls, client_urls, learner: false }).await {
                Ok(()) => return,
                Err(error) => error.to_string(),
            },
            Err(error) if parting == Parting::AfterRecovery => error.to_string(),
            Err(_) => return,
        };
        host.warn(&message!(
            "the cluster may still count this node among its old members ({reason}): run {} on one of its nodes",
            runner!(Remove, id).elsewhere()
        ));
    }

    async fn check_is_given_up(&self, departure: &Departure<'_>, run: &str, host: &dyn Host) -> Result<Outcome, Failure> {
        let name = &self.member.plan.name;
        let client = departure.connect()?;
        let next =
            runner_recovery::check_is_given_up(&*client, &self.describe_as_former(), run, |text| host.warn(text)).await?;
        let question = format!(
            "Stop {name} permanently, without asking its cluster? That cluster stops when half of its voters have left, and all its \
             writes since the recovery are given up."
        );
        departure.confirm(&question, name)?;
        departure.report_gone(format!("{name} is given up with its cluster"));
        host.warn(&next);
        Ok(Outcome::Removed)
    }

    /// Whether the member may have founded a second cluster by itself.
    fn may_have_founded(&self) -> bool {
        // Only `init` finishes without the steps of a join. A recovered member is alone on purpose, and has the data that counts.
        let is_founder = self.member.runs.iter().any(|run| !run.start_intended && run.finished == Some(Outcome::Joined));
        !self.member.is_recorded() || (is_founder && Recovery::list_files(self.member.state.folder()).is_empty())
    }

    fn describe_as_former(&self) -> StoredMember<'_> {
        let mut members = self.installation.as_ref().map(|_| self.member.read_stored_members()).unwrap_or_default();
        members.extend(self.members.members.clone());
        let recoveries = Recovery::list_recovered(self.member.state.folder());
        let holdings = self.installation.as_ref().and_then(|installation| read_holdings(installation, &recoveries, true));
        StoredMember { holdings, ..StoredMember::new(self.identity, &self.member.plan, members) }
    }

    /// Returns the endpoint of a cluster that was recovered without this member, if one answers.
    async fn find_recovered_cluster(&self, departure: &mut Departure<'_>) -> Result<Option<String>, Failure> {
        let client = departure.connect()?;
        let endpoints =
            if departure.has_endpoints() { departure.find().await? } else { self.find_known_endpoints(&*client).await };
        // Reading the member's whole data may take seconds, and most members are still listed.
        let answers = Survey::of(&*client, endpoints.iter().collect(), Vec::new()).await.witnesses;
        let unlisting =
            answers.into_iter().filter(|answer| answer.has_quorum && answer.list.get(self.identity.member_id).is_none());
        let endpoints: Vec<_> = unlisting.map(|answer| answer.url).collect();
        if endpoints.is_empty() {
            return Ok(None);
        }
        Ok(runner_recovery::find_successor(&*client, &endpoints, &self.describe_as_former()).await)
    }

    /// Whether the member is all that there is of a copy, which a recovery on this node has made for a drill.
    fn is_whole_copy(&self, list: &MemberList) -> bool {
        let last = Recovery::list_recovered(self.member.state.folder()).pop();
        list.members.len() == 1
            && last.is_some_and(|last| last.separation.is_copy && last.new_identity == Some(self.identity))
    }

    /// Checks that the cluster at the `recovered` endpoint, or else at the given ones, was recovered without this member.
    async fn check_superseded(
        &self,
        departure: &mut Departure<'_>,
        recovered: Option<String>,
        successor: &mut Option<String>,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        let endpoints = match recovered {
            Some(endpoint) => vec![endpoint],
            None if departure.has_endpoints() => departure.find().await?,
            None => Vec::new(),
        };
        let member = self.describe_as_former();
        let client = departure.connect()?;
        if let Some(sides) = runner_recovery::check_superseded(&*client, &endpoints, &member, self.ignores_newer).await? {
            host.say_cleaned(&sides);
        }
        *successor = endpoints.into_iter().next();
        departure.report_gone(format!("{} is not in the recovered cluster", self.member.plan.name));
        Ok(Outcome::Removed)
    }

    /// Returns where the member answers, if this machine is only a copy of the member's machine.
    async fn find_elsewhere(&self, departure: &Departure<'_>, list: &MemberList) -> Result<Option<String>, Failure> {
        let (Some(installation), Some(listed)) = (&self.installation, list.get(self.identity.member_id)) else {
            return Ok(None);
        };
        let client = departure.connect()?;
        let url = find_original(&*client, installation, self.identity, listed, &self.member.plan.peer_urls).await;
        if let Some(url) = &url {
            check_data_not_moved(&self.member, url).await?;
        }
        Ok(url)
    }

    async fn check_runs_elsewhere(&self, departure: &mut Departure<'_>) -> Result<Outcome, Failure> {
        let name = &self.member.plan.name;
        if let Some(installation) = &self.installation
            && installation.is_data_in_use().await
        {
            return Err(refuse_unproved_copy(name));
        }
        let list = self.find_cluster(departure).await?.list;
        let url = self.find_elsewhere(departure, &list).await?.ok_or_else(|| refuse_unproved_copy(name))?;
        departure.report_gone(format!("{name} runs on another machine, at {url}, and stays in its cluster"));
        Ok(Outcome::Removed)
    }

    /// Removes the member if it is listed. Returns [`Outcome::Removed`] if it is known to be gone.
    async fn remove(
        &mut self,
        departure: &mut Departure<'_>,
        parting: Parting<'_>,
        successor: &mut Option<String>,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        let id = self.identity.member_id;
        let has_data = match &self.installation {
            Some(installation) => installation.check_owner(&self.identity).await.map_err(refuse_other_member)?,
            None => false,
        };
        let Membership { list, endpoints, .. } = self.find_cluster(departure).await?;
        if let Some(url) = self.find_elsewhere(departure, &list).await? {
            return Err(refuse_copy(&self.member.plan.name, &url));
        }
        if let Some(other) = list.using_peer_url(&self.member.plan.peer_urls).filter(|other| other.id != id)
            && !has_data
            && self.installation.as_ref().and_then(Installation::own_path).is_none()
        {
            return Err(refuse_successor(other));
        }

        if parting == Parting::AfterRemoval && list.get(id).is_some() {
            return Err(refuse_listed(&self.member.plan.name));
        }
        if let Some(listed) = list.get(id).filter(|_| self.installation.is_some()) {
            check_has_address(listed).await?;
        }

        let is_listed = list.get(id).is_some();
        if let Some(endpoint) = endpoints.first().filter(|_| !is_listed) {
            let member = self.describe_as_former();
            let client = departure.connect()?;
            if let Some(warning) =
                runner_recovery::check_not_dropped(&*client, endpoint, &member, self.ignores_newer).await?
            {
                host.warn(&warning);
            }
        }
        // A repeated command can ask neither this member nor its database for the other members.
        // A full disk must not keep the member from leaving.
        if self.members != list
            && self.is_journal_current()
            && !departure.is_dry_run
            && let Err(error) = self.held.journal.write(Record::Seen { list: list.clone() })
        {
            host.warn(error.to_string());
        }
        self.members = list;
        if !is_listed {
            *successor = endpoints.into_iter().next();
            departure.report_gone(format!("{} ({id}) is no longer in the cluster", self.member.plan.name));
            return Ok(Outcome::Removed);
        }
        if self.is_whole_copy(&self.members) {
            let name = &self.member.plan.name;
            departure.confirm(&format!("{name} is the only member of a copy. End that copy permanently?"), name)?;
            departure.report_gone(format!("the copy ends with {name}"));
            return Ok(Outcome::Removed);
        }
        let is_alone = self.members.members.len() == 1;
        departure.remove(id, &self.member.plan.peer_urls, endpoints).await.map_err(|mut failure| {
            if is_alone && failure.code() == Some(Code::RemovalRefusedByEtcd) {
                let condition = "only if this cluster was bootstrapped by mistake and nothing uses it";
                failure.hints.push(message!("{condition}, {MANUAL_STEPS}"));
            }
            failure
        })
    }

    /// Reads the member list. Without `--endpoints`, Kubernetes is asked last.
    async fn find_cluster(&self, departure: &mut Departure<'_>) -> Result<Membership, Failure> {
        let given =
            if departure.has_endpoints() || departure.requires_kubernetes() { departure.find().await? } else { Vec::new() };
        let client = departure.connect()?;
        let known = self.find_known_endpoints(&*client).await;
        let read =
            async |given: &[String]| check_membership(&*client, self.identity, self.may_have_founded(), given, &known).await;

        let mut found = read(&given).await;
        if found.is_err()
            && given.is_empty()
            && let Ok(discovered) = departure.find().await
        {
            found = read(&discovered).await;
        }
        found.map_err(|mut failure| {
            failure.message.push("; the member may still have a vote, so runner did not stop it");
            if failure.outcome == Outcome::Unreachable {
                failure.hints.push(message!(
                    "if the cluster was recovered on another node, run {}",
                    runner!(Leave, "--after-recovery", "--endpoints", "RECOVERED_MEMBERS_URL")
                ));
                failure.hints.push(message!("only if the whole cluster is permanently lost, {MANUAL_STEPS}"));
            }
            failure
        })
    }

    /// Returns the client URLs in the journal and in the member's database. Only the database has
    /// the members that joined later. If it cannot be read, the peer ports of the first members tell.
    async fn find_known_endpoints(&self, cluster: &dyn Cluster) -> Vec<String> {
        let stored = self.member.read_stored_members();
        let mut urls = self.member.guess_client_urls(&stored);
        let first = self.member.first_members.iter().filter(|_| stored.is_empty()).flat_map(|member| &member.peer_urls);
        let answers = Survey::of(cluster, Vec::new(), first.collect()).await.witnesses;
        urls.extend(answers.into_iter().flat_map(|witness| witness.list.members).flat_map(|member| member.client_urls));
        urls.extend(self.member.list_all_endpoints());
        urls.extend(self.member.state.last_endpoints().unwrap_or_default());
        urls.extend(self.members.voters().flat_map(|voter| voter.client_urls.clone()));
        urls.extend(self.member.plan.client_urls.clone());
        urls.sort();
        urls.dedup();
        urls
    }

    async fn uninstall(&self, parting: Parting<'_>, host: &dyn Host) -> Result<(), Failure> {
        let name = &self.member.plan.name;
        let Some(installation) = &self.installation else {
            host.warn(format!("{name} has left, but runner does not start its etcd: {MANUAL_STEPS}"));
            return Ok(());
        };

        let file = installation.own_path();
        host.end_run();
        let (kept, kubelet) = (self.member.state.kept_manifest(&self.member.plan.run), host.defaults().locate_kubelet());
        let uninstall = retire(installation, &self.identity, self.member.started_by == StartedBy::Runner, &kept, &kubelet);
        let uninstalled = tokio::select! {
            uninstalled = uninstall => uninstalled.map_err(|problem| problem.into_failure(Outcome::Stuck)),
            () = host.wait_for_interrupt() => Err(Failure::interrupted()),
        };
        let retired = uninstalled.map_err(|mut failure| {
            let done = if parting == Parting::OnlyHere { "runs elsewhere" } else { "has left the cluster" };
            failure.message = message!("{name} {done}, but this node is not cleaned up: {}", failure.message);
            failure.hint("to finish, run the same command again: it moves the data aside once nothing starts etcd")
        })?;

        if let Some(file) = file {
            host.say(format!("removed {}", file.display()));
        }
        if retired.has_moved_manifest {
            host.say(format!("moved its manifest to {}", kept.display()));
        }
        let data_dir = installation.get_launcher().data_dir_path();
        for place in retired.places {
            host.say(format!("moved its data to {}; it holds the cluster's secrets", place.display()));
            if matches!(installation, Installation::StaticPod(_)) && place.starts_with(&data_dir) {
                host.warn(format!(
                    "`kubeadm reset` empties {}: to keep that data, copy it elsewhere first",
                    data_dir.display()
                ));
            }
        }
        let next = match installation {
            Installation::ForeignUnit(_) => "its unit is disabled",
            _ => "this node can join again",
        };
        host.say(&match parting {
            Parting::OnlyHere => format!("this machine no longer starts a copy of {name}, and {next}"),
            Parting::Removal | Parting::AfterRemoval | Parting::AfterRecovery | Parting::GiveUp(_) => {
                format!("{name} has left: its etcd is stopped, and {next}")
            }
        });
        if is_sealed(&data_dir) {
            for founder in find_founders(&data_dir, &kubelet).await {
                let file = founder.path.display();
                let verb = if founder.is_read { "would" } else { "might" };
                host.say(format!("{file} {verb} bootstrap a cluster without the seal; `{}` takes it away", founder.removal));
            }
            host.say(describe_seal(&data_dir));
        }
        Ok(())
    }
}
