//! Takes this node out of its cluster.

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::cluster::{Member, MemberId, MemberList};
use runner_core::pipeline::{Failure, Identity, JoinPlan, Journal, Membership, Outcome, Record};
use runner_core::refusal::{Code, CommandError, Refusal};
use runner_core::runner;
use runner_core::workflow::check_membership;
use runner_launch::foreign::{find_founders, retire};
use runner_launch::{Installation, PodRestart, describe_seal, is_sealed};
use runner_recovery::{FormerMember, Recovery, read_holdings};

use crate::host::Host;
use crate::member::MANUAL_STEPS;
use crate::member::choice::{Source, choose_source};
use crate::member::elsewhere::{find_original, refuse_copy, refuse_unproved_copy};
use crate::member::found::Action;
use crate::member::installed::{choose_launcher, forbid_bootstraps};
use crate::member::known::{KnownMember, record_member};
use crate::member::own_member::read_stored_members;
use crate::member::seal::check_no_manifest_copy;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::run_config::RunConfig;
use crate::setup::trust::{Connection, Trust};
use crate::state::{MemberJournal, MemberState, StateDir};

/// This node's member, as the state folder describes it.
struct OwnMember {
    identity: Identity,
    plan: JoinPlan,
    config: RunConfig,
    is_founder: bool,
    /// `None` if something other than runner starts it.
    installation: Option<Installation>,
    recoveries: Vec<Recovery>,
    /// Whether the operator gives up writes that only this member has.
    ignores_newer: bool,
}

/// The cluster that the member leaves, as the command line names it.
#[async_trait(?Send)]
pub trait Departure {
    fn trust(&self) -> &Trust;

    fn has_endpoints(&self) -> bool;

    fn requires_kubernetes(&self) -> bool;

    fn has_policy(&self) -> bool;

    /// Returns the given endpoints, or else those that Kubernetes knows.
    async fn find(&mut self) -> Result<Vec<String>, Failure>;

    /// Removes the member at these peer URLs as `runner remove` does.
    async fn remove(&mut self, id: MemberId, peer_urls: &[String], endpoints: Vec<String>) -> Result<Outcome, CommandError>;

    /// Reports that the member needs no removal.
    fn report_gone(&self, message: String);
}

/// What becomes of the member in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parting {
    /// It is removed, if it is still listed.
    Removal,
    /// The cluster was recovered without it.
    AfterRecovery,
    /// It stays, because it runs on another machine. This machine only has a copy of its files.
    OnlyHere,
}

/// A member that is about to leave. No other command works on it meanwhile.
pub struct Leaving {
    state: MemberState,
    held: MemberJournal,
    member: OwnMember,
    /// A member without a journal, and one in memory that describes it.
    sketch: Option<(KnownMember, Journal)>,
}

impl Leaving {
    /// Finds the member of this name, or the only one. Returns `None` if it has left.
    pub async fn open(
        folder: &StateDir,
        name: Option<String>,
        ignores_newer: bool,
        connection: Connection<'_>,
        host: &dyn Host,
    ) -> Result<Option<Self>, Failure> {
        refuse_unfinished(folder, name.as_deref())?;
        let found = match choose_source(folder, name, host.defaults()).await? {
            Source::Journal(name) => return Self::open_journal(folder, name, ignores_newer),
            Source::Files(found) => found,
            Source::Left(other) => {
                host.warn(&format!("{}; {}", other.message, other.hints.join("; ")));
                return Ok(None);
            }
        };
        let known = KnownMember::adopt(&found, Action::Leave, connection, host)?;
        let Some(identity) = found.read_identity() else {
            return Err(refuse_unknown(format!("{} has no data that says which member it is", known.plan.name)));
        };
        let (state, journal) = (folder.member(&known.plan.name), known.sketch_journal(identity)?);
        let (plan, config) = RunConfig::of_journal(&journal)?;
        let installation = config.launcher.installation();
        // Its files may say that the cluster is new.
        let member =
            OwnMember { identity, plan, config, is_founder: true, installation, recoveries: Vec::new(), ignores_newer };
        Ok(Some(Self { held: state.member_journal()?, state, member, sketch: Some((known, journal)) }))
    }

    fn open_journal(folder: &StateDir, name: Option<String>, ignores_newer: bool) -> Result<Option<Self>, Failure> {
        let Some(state) = choose_member(folder, name)? else { return Ok(None) };
        let held = state.member_journal()?;
        let member = OwnMember::read(&state, &held.journal, ignores_newer)?;
        Ok(Some(Self { state, held, member, sketch: None }))
    }

    /// Returns the connection that the member was set up with.
    pub fn trust(&self) -> &Trust {
        &self.member.config.trust
    }

    /// Removes the member, and then cleans up this node. Returns [`Outcome::Removed`] if both are done.
    pub async fn run(self, cluster: &mut dyn Departure, parting: Parting, host: &dyn Host) -> Result<Outcome, CommandError> {
        let Self { state, mut held, member, mut sketch } = self;
        check_no_manifest_copy(member.installation.as_ref(), &member.plan.peer_urls)?;
        let journal = sketch.as_mut().map_or(&mut held.journal, |(_, journal)| journal);
        if member.config.has_policy() && !cluster.has_policy() && parting == Parting::Removal {
            host.warn(
                "this member joined under a policy; its checks, its backup and its notifiers apply here only with --policy",
            );
        }
        let removed = match parting {
            Parting::AfterRecovery => member.check_superseded(cluster, journal, host).await,
            Parting::OnlyHere => member.check_runs_elsewhere(cluster, journal).await,
            Parting::Removal => member.remove(cluster, journal, host).await,
        };
        // Once its manifest is gone, only a journal leads a repeated command to the member. An earlier one would outlast a refusal.
        if let Some((known, journal)) = sketch.filter(|_| removed == Ok(Outcome::Removed)) {
            drop(held);
            let members = journal.state().members.clone().unwrap_or_default();
            record_member(&state, &known.plan, &known.setup, member.identity, members)?;
            held = state.member_journal()?;
        }
        let left = match removed {
            Ok(Outcome::Removed) => {
                member.uninstall(&state, parting, host).await.map(|()| Outcome::Removed).map_err(CommandError::from)
            }
            other => other,
        };
        if left != Ok(Outcome::Removed) {
            forbid_bootstraps(&state, (&member.plan, &member.config), PodRestart::Never, host).await;
            return left;
        }

        state.mark_left(held)?;
        left
    }
}

fn refuse_unfinished(folder: &StateDir, name: Option<&str>) -> Result<(), Failure> {
    for other in folder.members().into_iter().filter(|other| name.is_none_or(|name| name == other)) {
        if folder.member(&other).peek()?.is_some_and(|seen| seen.state.unfinished()) {
            return Err(Failure::bad_input(format!("a join of {other} is unfinished on this node"))
                .hint(format!("undo it with {}, or finish it with {}", runner!("rollback"), runner!("resume")))
                .hint(format!(
                    "if its member is a voter that cannot run, close the run with {}, then leave",
                    runner!("rollback --abandon")
                )));
        }
    }
    Ok(())
}

/// Says how to take a member away that runner cannot identify.
fn refuse_unknown(text: String) -> Failure {
    Failure::bad_input(text)
        .hint("if a disk of this node is not mounted, mount it")
        .hint(format!("otherwise remove the member with {} on another member's node", runner!("remove MEMBER").elsewhere()))
        .hint(format!("once the member is no longer listed, {MANUAL_STEPS}"))
}

/// Returns the folder of the member that is to leave, or `None` if it has left.
fn choose_member(folder: &StateDir, name: Option<String>) -> Result<Option<MemberState>, Failure> {
    let is_meant = |other: &String| name.as_ref().is_none_or(|name| name == other);
    let installed = folder.installed_members();
    if !installed.iter().any(is_meant) && folder.former_members().iter().any(is_meant) {
        return Ok(None);
    }
    if installed.is_empty() {
        let text = format!(
            "runner has set up no member on this node ({}), and finds none in a manifest or a unit",
            folder.path.display()
        );
        return Err(Failure::bad_input(text)
            .hint(format!(
                "if it has, give the --state-dir that it used; if {} was killed, repeat that first",
                runner!("init").mentioned()
            ))
            .hint(format!("if kubeadm or another tool has, remove the member with {}", runner!("remove MEMBER")))
            .hint(format!("once the member is no longer listed, {MANUAL_STEPS}")));
    }
    Ok(Some(folder.member(&folder.the_member(name)?)))
}

impl OwnMember {
    fn read(state: &MemberState, journal: &Journal, ignores_newer: bool) -> Result<Self, Failure> {
        let (mut plan, config) = RunConfig::of_journal(journal)?;
        plan.endpoints.extend(state.last_endpoints()?);
        let identity = journal.state().identity().ok_or_else(|| Failure::bad_input("the journal names no member"))?;
        let runs = state.member_runs()?;
        // Only `init` finishes without the steps of a join.
        let is_founder = runs.iter().any(|run| !run.state.start_intended && run.state.finished == Some(Outcome::Joined));
        // A recovered member is alone on purpose, and has the data that counts.
        let is_founder = is_founder && Recovery::list_files(state.folder()).is_empty();
        let installation =
            choose_launcher(&runs).map(ChosenLauncher::follow_manifest).and_then(|launcher| launcher.installation());
        Ok(Self {
            identity,
            plan,
            config,
            is_founder,
            installation,
            recoveries: Recovery::list_recovered(state.folder()),
            ignores_newer,
        })
    }

    fn describe_as_former(&self, journal: &Journal) -> FormerMember<'_> {
        let installation = self.installation.as_ref();
        let mut members = installation.map(read_stored_members).unwrap_or_default();
        members.extend(journal.state().members.iter().flat_map(|list| list.members.clone()));
        let holdings = installation.and_then(|installation| read_holdings(installation, &self.recoveries, true));
        FormerMember { identity: self.identity, plan: &self.plan, members, holdings }
    }

    /// Checks that the cluster at the given endpoints was recovered without this member.
    async fn check_superseded(
        &self,
        cluster: &mut dyn Departure,
        journal: &Journal,
        host: &dyn Host,
    ) -> Result<Outcome, CommandError> {
        let endpoints = if cluster.has_endpoints() { cluster.find().await? } else { Vec::new() };
        // A refused run may have been given another cluster's endpoints.
        let member = FormerMember { plan: &RunConfig::of_journal(journal)?.0, ..self.describe_as_former(journal) };
        let client = cluster.trust().cluster()?;
        if let Some(sides) = runner_recovery::check_superseded(&*client, &endpoints, &member, self.ignores_newer).await? {
            host.say_cleaned(&sides);
        }
        cluster.report_gone(format!("{} is not in the recovered cluster", self.plan.name));
        Ok(Outcome::Removed)
    }

    /// Returns where the member answers, if this machine is only a copy of the member's machine.
    async fn find_elsewhere(&self, cluster: &dyn Departure, list: &MemberList) -> Result<Option<String>, Failure> {
        let (Some(installation), Some(listed)) = (&self.installation, list.get(self.identity.member_id)) else {
            return Ok(None);
        };
        Ok(find_original(&*cluster.trust().cluster()?, installation, self.identity, listed, &self.plan.peer_urls).await)
    }

    async fn check_runs_elsewhere(&self, cluster: &mut dyn Departure, journal: &Journal) -> Result<Outcome, CommandError> {
        let name = &self.plan.name;
        if let Some(installation) = &self.installation
            && installation.is_data_in_use().await
        {
            return Err(refuse_unproved_copy(name).into());
        }
        let list = self.find_cluster(cluster, journal).await?.list;
        let url = self.find_elsewhere(cluster, &list).await?.ok_or_else(|| refuse_unproved_copy(name))?;
        cluster.report_gone(format!("{name} runs on another machine, at {url}, and stays in its cluster"));
        Ok(Outcome::Removed)
    }

    /// Removes the member if it is listed. Returns [`Outcome::Removed`] if it is known to be gone.
    async fn remove(
        &self,
        cluster: &mut dyn Departure,
        journal: &mut Journal,
        host: &dyn Host,
    ) -> Result<Outcome, CommandError> {
        let id = self.identity.member_id;
        let has_data = match &self.installation {
            Some(installation) => installation.check_owner(&self.identity).await.map_err(refuse_other_member)?,
            None => false,
        };
        let Membership { list, endpoints, .. } = self.find_cluster(cluster, journal).await?;
        if let Some(url) = self.find_elsewhere(cluster, &list).await? {
            return Err(refuse_copy(&self.plan.name, &url).into());
        }
        if let Some(other) = list.using_peer_url(&self.plan.peer_urls).filter(|other| other.id != id)
            && !has_data
            && self.installation.as_ref().and_then(Installation::own_path).is_none()
        {
            return Err(refuse_successor(other).into());
        }

        let is_listed = list.get(id).is_some();
        if let Some(endpoint) = endpoints.first().filter(|_| !is_listed) {
            let member = self.describe_as_former(journal);
            let client = cluster.trust().cluster()?;
            if let Some(warning) =
                runner_recovery::check_not_dropped(&*client, endpoint, &list, &member, self.ignores_newer).await?
            {
                host.warn(&warning);
            }
        }
        // A repeated command can ask neither this member nor its database for the other members.
        // A full disk must not keep the member from leaving.
        if journal.state().members.as_ref() != Some(&list)
            && let Err(error) = journal.write(Record::Seen { list })
        {
            host.warn(&error.to_string());
        }
        if !is_listed {
            cluster.report_gone(format!("{} ({id}) is no longer in the cluster", self.plan.name));
            return Ok(Outcome::Removed);
        }
        cluster.remove(id, &self.plan.peer_urls, endpoints).await
    }

    /// Reads the member list. Without `--endpoints`, Kubernetes is asked last.
    async fn find_cluster(&self, cluster: &mut dyn Departure, journal: &Journal) -> Result<Membership, CommandError> {
        let given =
            if cluster.has_endpoints() || cluster.requires_kubernetes() { cluster.find().await? } else { Vec::new() };
        let client = cluster.trust().cluster()?;
        let known = self.known_endpoints(journal);
        let read = async |given: &[String]| check_membership(&*client, self.identity, self.is_founder, given, &known).await;

        let mut found = read(&given).await;
        if found.is_err()
            && given.is_empty()
            && let Ok(discovered) = cluster.find().await
        {
            found = read(&discovered).await;
        }
        found.map_err(|mut failure| {
            failure.message.push_str("; the member may still have a vote, so runner did not stop it");
            if failure.outcome() == Outcome::Unreachable {
                failure.hints.push(format!("only if the whole cluster is gone for good, {MANUAL_STEPS}"));
            }
            failure
        })
    }

    /// Returns the client URLs in the journal and in the member's database. Only the database has
    /// the members that joined later.
    fn known_endpoints(&self, journal: &Journal) -> Vec<String> {
        let stored = self.installation.as_ref().map(read_stored_members);
        let mut urls: Vec<String> = stored.into_iter().flatten().flat_map(|member| member.client_urls).collect();
        urls.extend(journal.state().endpoints().chain(&self.plan.endpoints).chain(&self.plan.client_urls).cloned());
        urls.sort();
        urls.dedup();
        urls
    }

    async fn uninstall(&self, state: &MemberState, parting: Parting, host: &dyn Host) -> Result<(), Failure> {
        let name = &self.plan.name;
        let Some(installation) = &self.installation else {
            host.warn(&format!("{name} has left, but runner does not start its etcd: {MANUAL_STEPS}"));
            return Ok(());
        };

        let file = installation.own_path();
        host.end_run();
        let (kept, kubelet) = (state.kept_manifest(&self.plan.run), host.defaults().locate_kubelet());
        let uninstall = retire(installation, &self.identity, &kept, &kubelet);
        let uninstalled = tokio::select! {
            uninstalled = uninstall => uninstalled.map_err(|problem| problem.ends(Outcome::Stuck)),
            () = host.wait_for_interrupt() => Err(Failure::interrupted()),
        };
        let retired = uninstalled.map_err(|mut failure| {
            let done = if parting == Parting::OnlyHere { "runs elsewhere" } else { "has left the cluster" };
            failure.message = format!("{name} {done}, but this node is not cleaned up: {}", failure.message);
            failure.hint("to finish, run the same command again: it moves the data aside once nothing starts etcd")
        })?;

        if let Some(file) = file {
            host.say(&format!("removed {}", file.display()));
        }
        if retired.has_moved_manifest {
            host.say(&format!("moved its manifest to {}", kept.display()));
        }
        for place in retired.places {
            host.say(&format!("moved its data to {}; it holds the cluster's secrets", place.display()));
        }
        let next = match installation {
            Installation::ForeignUnit(_) => "its unit is disabled",
            _ => "this node can join again",
        };
        host.say(&match parting {
            Parting::OnlyHere => format!("this machine no longer starts a copy of {name}, and {next}"),
            Parting::Removal | Parting::AfterRecovery => format!("{name} has left: its etcd is stopped, and {next}"),
        });
        let data_dir = installation.launcher().data_dir_path();
        if is_sealed(&data_dir) {
            for founder in find_founders(&data_dir, &kubelet).await.iter().filter(|founder| founder.is_read) {
                let file = founder.path.display();
                host.say(&format!("{file} would found a cluster without the seal; `{}` takes it away", founder.removal));
            }
            host.say(&describe_seal(&data_dir));
        }
        Ok(())
    }
}

fn refuse_successor(other: &Member) -> Refusal {
    refuse_other_member(format!("member {} ({}) now has this node's peer URL", other.label(), other.id).into())
}

fn refuse_other_member(problem: Problem) -> Refusal {
    Refusal::new(Code::NotOwnMember, problem).hint(format!(
        "runner takes away only the member that it has set up; {} shows the cluster's members",
        runner!("status")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let (id, name) = (MemberId(0xa1), "m1".to_owned());
        let other = Member { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
        insta::assert_snapshot!(refuse_successor(&other), @r"
        member m1 (a1) now has this node's peer URL [not-own-member]
        hint: runner takes away only the member that it has set up; `runner status` shows the cluster's members
        ");
    }
}
