//! `runner leave`

use runner_recovery::{FormerMember, Recovery, read_holdings};

use super::cluster_args::ClusterArgs;
use super::context::{CommandResult, Context};
use super::exit_status::ExitStatus;
use super::installed::{choose_launcher, forbid_bootstraps};
use super::output::print_result;
use super::own_member::read_stored_members;
use super::plugin_args::PluginArgs;
use super::promotions::{PromotionArgs, Promotions};
use super::run_config::{ChosenLauncher, RunConfig};
use super::state_dir::{MemberState, StateArgs, StateDir};
use super::{remove, signals};
use crate::Problem;
use crate::launch::{Installation, PodRestart};
use crate::pipeline::{Failure, Identity, JoinPlan, Journal, Membership, Outcome, Record, read_membership};

/// Arguments of `runner leave`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(super) struct Args {
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// The cluster was recovered without this node: ask only the given --endpoints, and none of the old members
    #[arg(long)]
    after_recovery: bool,
    /// Go on although this node has writes that the recovered cluster lacks, or may have
    #[arg(long)]
    ignore_newer: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
On the node that leaves, or whose member was removed or replaced:
  runner leave

If the member is still listed, it is removed as by `runner remove`. Only then does runner stop its \
etcd, take away its own unit or manifest, and move the data aside. No data is deleted, and the \
command can be repeated. Endpoints and certificates are those that the node knows, unless given.";

/// What to do with an etcd that runner does not start. The order matters.
const MANUAL_STEPS: &str = "first make sure that nothing starts its etcd again: take its manifest out of the \
    kubelet's folder (kubeadm's is /etc/kubernetes/manifests/etcd.yaml), or disable and stop its unit; \
    only when that etcd has ended, move its data directory aside";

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

pub(super) async fn run(mut args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let Some(state) = choose_member(&folder, args.name)? else {
        print_result(Outcome::Removed, "this node's member has already left".to_owned(), false, context);
        return Ok(ExitStatus::Success);
    };
    let mut held = state.member_journal()?;
    let member = OwnMember::read(&state, &held.journal, args.ignore_newer)?;

    args.cluster.trust.fall_back_to(&member.config.trust);
    let has_endpoints = args.cluster.endpoints.iter().any(|url| !url.trim().is_empty());
    let cluster = PromotionArgs::new(args.cluster, args.plugins, args.state).prepare(context)?;
    if member.config.has_policy() && !cluster.has_policy() && !args.after_recovery {
        context.printer.print_warning(
            "this member joined under a policy; its checks, its backup and its notifiers apply here only with --policy",
        );
    }
    let removed = match args.after_recovery {
        true => member.check_superseded(cluster, has_endpoints, &held.journal, context).await,
        false => member.remove(cluster, has_endpoints, args.yes, &mut held.journal, context).await,
    };
    let left = match removed {
        Ok(Outcome::Removed) => member.uninstall(context).await.map(|()| Outcome::Removed),
        other => other,
    };
    if left != Ok(Outcome::Removed) {
        forbid_bootstraps(&state, (&member.plan, &member.config), PodRestart::Never, context).await;
        return left.map(ExitStatus::from);
    }

    state.mark_left(held)?;
    Ok(ExitStatus::Success)
}

/// Returns the folder of the member that is to leave, or `None` if it has left.
fn choose_member(folder: &StateDir, name: Option<String>) -> Result<Option<MemberState>, Failure> {
    let is_meant = |other: &String| name.as_ref().is_none_or(|name| name == other);
    for other in folder.members().into_iter().filter(is_meant) {
        if folder.member(&other).peek()?.is_some_and(|seen| seen.state.unfinished()) {
            return Err(Failure::bad_input(format!("a join of {other} is unfinished on this node"))
                .hint("undo it with `runner rollback`, or finish it with `runner resume`")
                .hint(
                    "if its member is a voter that cannot run, close the run with `runner rollback --abandon`, then leave",
                ));
        }
    }

    let installed = folder.installed_members();
    if !installed.iter().any(is_meant) && folder.former_members().iter().any(is_meant) {
        return Ok(None);
    }
    if installed.is_empty() {
        let text = format!("runner has set up no member on this node ({})", folder.path.display());
        return Err(Failure::bad_input(text)
            .hint("if it has, give the --state-dir that it used; if `runner init` was killed, repeat that first")
            .hint("if kubeadm or another tool has, remove the member with `runner remove MEMBER`")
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
        mut cluster: Promotions,
        has_endpoints: bool,
        journal: &Journal,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        if has_endpoints {
            cluster.find().await?;
        }
        // A refused run may have been given another cluster's endpoints.
        let member = FormerMember { plan: &RunConfig::of_journal(journal)?.0, ..self.describe_as_former(journal) };
        let client = cluster.trust.cluster()?;
        if let Some(sides) =
            runner_recovery::check_superseded(&*client, &cluster.endpoints, &member, self.ignores_newer).await?
        {
            context.printer.say(&context.printer.stderr.style.clean(&sides));
        }
        print_result(Outcome::Removed, format!("{} is not in the recovered cluster", self.plan.name), true, context);
        Ok(Outcome::Removed)
    }

    /// Removes the member if it is listed. Returns [`Outcome::Removed`] if it is known to be gone.
    async fn remove(
        &self,
        mut cluster: Promotions,
        has_endpoints: bool,
        yes: bool,
        journal: &mut Journal,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        let id = self.identity.member_id;
        let has_data = match &self.installation {
            Some(installation) => installation.check_owner(&self.identity).await.map_err(refuse_other_member)?,
            None => false,
        };
        let Membership { list, endpoints, .. } = self.find_cluster(&mut cluster, has_endpoints, journal).await?;
        if let Some(other) = list.using_peer_url(&self.plan.peer_urls).filter(|other| other.id != id)
            && !has_data
            && self.installation.as_ref().and_then(Installation::own_path).is_none()
        {
            let text = format!("member {} ({}) now has this node's peer URL", other.label(), other.id);
            return Err(refuse_other_member(text.into()));
        }

        let is_listed = list.get(id).is_some();
        if let Some(endpoint) = endpoints.first().filter(|_| !is_listed) {
            let member = self.describe_as_former(journal);
            runner_recovery::check_not_dropped(&*cluster.trust.cluster()?, endpoint, &member, self.ignores_newer).await?;
        }
        // A repeated command can ask neither this member nor its database for the other members.
        // A full disk must not keep the member from leaving.
        if journal.state().members.as_ref() != Some(&list)
            && let Err(error) = journal.write(Record::Seen { list })
        {
            context.printer.print_warning(&error.to_string());
        }
        if !is_listed {
            print_result(Outcome::Removed, format!("{} ({id}) is no longer in the cluster", self.plan.name), true, context);
            return Ok(Outcome::Removed);
        }
        cluster.endpoints = endpoints;
        cluster.own_peer_urls.clone_from(&self.plan.peer_urls);
        remove::remove_member(&cluster, &id.to_string(), yes, context).await
    }

    /// Reads the member list. Without `--endpoints`, Kubernetes is asked last.
    async fn find_cluster(
        &self,
        cluster: &mut Promotions,
        has_endpoints: bool,
        journal: &Journal,
    ) -> Result<Membership, Failure> {
        if has_endpoints || cluster.kubernetes.as_ref().is_some_and(|settings| settings.required) {
            cluster.find().await?;
        }
        let client = cluster.trust.cluster()?;
        let known = self.known_endpoints(journal);
        let read = async |given: &[String]| read_membership(&*client, self.identity, self.is_founder, given, &known).await;

        let mut found = read(&cluster.endpoints).await;
        if found.is_err() && cluster.endpoints.is_empty() && cluster.find().await.is_ok() {
            found = read(&cluster.endpoints).await;
        }
        found.map_err(|mut failure| {
            failure.message.push_str("; the member may still have a vote, so runner did not stop it");
            if failure.outcome == Outcome::Unreachable {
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

    async fn uninstall(&self, context: &Context) -> Result<(), Failure> {
        let name = &self.plan.name;
        let printer = context.printer;
        let Some(installation) = &self.installation else {
            printer.print_warning(&format!("{name} has left, but runner does not start its etcd: {MANUAL_STEPS}"));
            return Ok(());
        };

        let file = installation.own_path();
        signals::over();
        let uninstalled = tokio::select! {
            uninstalled = installation.uninstall(&self.identity) => uninstalled.map_err(|problem| problem.ends(Outcome::Stuck)),
            () = signals::stop_requested() => Err(Failure::interrupted()),
        };
        let places = uninstalled.map_err(|mut failure| {
            failure.message = format!("{name} has left the cluster, but this node is not cleaned up: {}", failure.message);
            failure.hint("to finish, run the same command again: it moves the data aside once nothing starts etcd")
        })?;

        if let Some(file) = file {
            printer.say(&format!("removed {}", file.display()));
        }
        for place in places {
            printer.say(&format!("moved its data to {}; it holds the cluster's secrets", place.display()));
        }
        printer.say(&format!("{name} has left: its etcd is stopped, and this node can join again"));
        Ok(())
    }
}

fn refuse_other_member(problem: Problem) -> Failure {
    problem
        .hint("runner takes away only the member that it has set up; `runner status` shows the cluster's members")
        .ends(Outcome::CheckRefused)
}
