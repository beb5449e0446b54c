//! `runner init`

use std::time::Duration;

use runner_core::close::record_founding;
use runner_core::serving::wait_until_serving;

use super::cluster_args::{TrustArgs, pki_failure};
use super::context::{CommandResult, Context, Output};
use super::exit_status::ExitStatus;
use super::installed::{forbid_bootstraps, warn_uncorrected};
use super::kubeadm_args::KubeadmArgs;
use super::launcher_args::LauncherArgs;
use super::limit_args::LimitArgs;
use super::member_args::MemberArgs;
use super::run_config::{ChosenLauncher, RunConfig};
use super::state_dir::{MemberState, StateArgs};
use super::{join, signals, start};
use crate::cluster::remedy::{Only, Remedy};
use crate::cluster::{Cluster, MemberId, MemberList};
use crate::config::kubeadm::NodeKind;
use crate::launch::{Installation, PodRestart, SystemdLauncher};
use crate::pipeline::adoption::incomplete;
use crate::pipeline::{
    DataDir, Discard, Failure, Guarded, Identity, JoinPlan, JournalState, Launcher, MemberSpec, Outcome, Severity, Started,
};
use crate::report::human;
use crate::terms::LauncherKind;

/// Arguments of `runner init`.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    kubeadm: KubeadmArgs,
    #[command(flatten)]
    member: MemberArgs,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    launcher: LauncherArgs,
    /// Time for the member to serve its first read
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, default_value = "1m", help_heading = "Limits")]
    start_timeout: Duration,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let say = |text: &str| context.printer.say(text);
    if args.launcher.kind(&context.defaults) == LauncherKind::External {
        return Err(Failure::bad_input("runner must start the first member of a cluster itself")
            .hint("give --launcher process, static-pod or systemd"));
    }
    let defaults = args.kubeadm.on_top_of(&context.defaults, NodeKind::Init, None, context).await?;
    args.trust.check()?;
    let plain = args.trust.plain();
    let member = args.member.resolve(&defaults, plain)?;
    let planned = &member.planned;
    if let Some(warning) = plain.warning() {
        context.printer.print_warning(warning);
    }
    let state = args.state.resolve(&defaults)?.member(&planned.name);
    state.refuse_during_recovery()?;
    if state.peek()?.is_some_and(|seen| seen.state.unfinished()) {
        return Err(Failure::bad_input(format!("a join of {} is unfinished on this node", planned.name))
            .hint("continue it with `runner resume`, or undo it with `runner rollback`"));
    }
    let pki = (!plain.all()).then(|| planned.require_hosts(args.trust.pki(&defaults)));
    let (chosen, notes) = args.launcher.resolve(&defaults, &member, pki.as_ref(), state.log_file(), false)?;
    notes.iter().for_each(|note| context.printer.print_warning(&note.message));
    args.trust.check_ca(pki.as_ref())?;
    let launcher = chosen.clone().expect_certificates().build(None, |_| {});
    let launcher = launcher.as_ref();
    let before = launcher.data_dir().await.map_err(Failure::launch)?;
    let has_data = matches!(before, DataDir::Member { .. });
    let installation = chosen.installation();
    if let Some(finding) = installation.as_ref().and_then(Installation::find_unapplied_flags) {
        context.printer.print_warning(&finding.message);
    }
    let known = state.member_runs()?.into_iter().next().map(|run| run.state);
    if let Some((plan, config)) = known.as_ref().and_then(|known| RunConfig::of_state(known).ok()) {
        forbid_bootstraps(&state, (&plan, &config), PodRestart::IfSafe, context).await;
    }
    if let DataDir::Incomplete { what, owner } = &before {
        let blocker = incomplete(&launcher.data_dir_name(), what, owner.as_ref());
        return Err(Failure::bad_input(blocker.message).hint(blocker.remedy));
    }
    if let Some(installation) = installation.as_ref().filter(|_| !has_data) {
        refuse_second_founding(installation, known.as_ref(), &state)?;
    }
    if let DataDir::Foreign { what } = &before {
        // If the data is that of a package's etcd, another directory alone does not help.
        if let ChosenLauncher::Systemd(config) = &chosen {
            SystemdLauncher::new(config.clone()).check_unit_name().await.map_err(|e| e.ends(Outcome::BadInput))?;
        }
        let path = launcher.data_dir_name();
        let aside = Remedy::move_aside(&path, Only::NotInUse);
        return Err(Failure::bad_input(format!("{path} holds {what}")).hint(format!(
            "give another --data-dir; or first disable any unit or manifest that starts an etcd there, and then, {aside}"
        )));
    }
    launcher.preflight().await.map_err(|e| e.ends(Outcome::BadInput))?;
    if !has_data {
        for finding in launcher.check_new_member(&planned.peer_urls, &planned.client_urls, &[]).await {
            let remedy = finding.remedy.unwrap_or_default();
            if finding.severity == Severity::Error {
                return Err(Failure::bad_input(finding.message).hint(remedy));
            }
            context.printer.print_warning(&format!("{}; {remedy}", finding.message));
        }
    }
    // All that the arguments name was read: only now is something written.
    if let Some(pki) = &pki {
        args.trust.check_new_ca(pki)?;
        if pki.ensure_ca().map_err(|e| pki_failure(&e))? {
            say(&format!("made a private CA: {}", pki.ca_cert().display()));
        }
        for made in pki.issue_node(&planned.node_names()).map_err(|e| pki_failure(&e))? {
            say(&format!("made {}", made.display()));
        }
    }
    let cluster = args.trust.trust(&defaults).cluster()?;
    if let Some(warning) = launcher.version().and_then(|text| crate::cluster::Version::parse(&text)?.warn_if_untested()) {
        context.printer.print_warning(&warning);
    }
    let spec = MemberSpec {
        identity: None,
        started: false,
        seeded: false,
        name: planned.name.clone(),
        peer_urls: planned.peer_urls.clone(),
        client_urls: planned.client_urls.clone(),
        initial_cluster: planned.peer_urls.iter().map(|url| (planned.name.clone(), url.clone())).collect(),
        existing: false,
    };
    let interrupt = signals::listen(context.printer);
    let began = tokio::time::Instant::now();
    let rules = LimitArgs::default().resolve(None, &defaults, &mut Default::default(), false)?;
    let plan = join::plan(planned.clone(), planned.client_urls.clone(), rules);
    let started = match has_data {
        false => launcher.start(&spec).await.map_err(Failure::launch)?,
        // Like `runner start`: the cluster may have other members meanwhile, and one of them may have replaced this
        // one.
        true => {
            let known = known.or(state.peek()?.map(|seen| seen.state)).unwrap_or_default();
            match start::from_data(launcher, &*cluster, &plan, &known).await? {
                true => Started::Now,
                false => Started::Already,
            }
        }
    };
    let client = planned.client_urls.first().cloned().unwrap_or_default();
    let run_config = RunConfig::of(args.trust.trust(&defaults), chosen.clone());
    if let Err(failure) = wait_until_serving(launcher, &*cluster, &client, args.start_timeout, &interrupt).await {
        return Err(if has_data || started == Started::Already {
            if has_data {
                forbid_bootstraps(&state, (&plan, &run_config), PodRestart::IfSafe, context).await;
            }
            runs_on(&planned.name, failure)
        } else {
            undo(launcher, &before, failure).await
        });
    }
    let list = cluster.member_list(&client).await;
    let known = match list {
        Ok(list) => match launcher.data_dir().await {
            Ok(dir) => remember(plan, run_config, &state, list, dir),
            Err(error) => Err(Failure::launch(error)),
        },
        Err(error) => Err(Failure::cluster("cannot read the member list", &error)),
    };
    if let Err(failure) = known {
        context.printer.print_warning(&format!("`runner start` will not be able to start this member: {}", failure.message));
    }

    // After the journal, so that any later command finishes this if `init` is killed here.
    if let Some(installation) = &installation {
        let forbidden = installation.forbid_bootstrap(&*cluster, &planned.client_urls, PodRestart::IfSafe);
        let unfinished = |failure: Failure| failure.hint("the cluster is founded: run the same command again to finish");
        match interrupt.undo.run_until_cancelled(forbidden).await {
            None => return Err(unfinished(Failure::interrupted())),
            Some(Err(problem)) if !has_data && installation.can_bootstrap() => {
                return Err(unfinished(problem.ends(Outcome::Stuck)));
            }
            Some(Err(problem)) => warn_uncorrected(installation, problem, context),
            Some(Ok(_)) => {}
        }
        let serves = wait_until_serving(launcher, &*cluster, &client, args.start_timeout, &interrupt).await;
        serves.map_err(|failure| runs_on(&planned.name, failure))?;
    }
    say(&format!("{} serves at {client} after {}", planned.name, human::duration(began.elapsed())));
    let data = match context.global.output {
        Output::Text => client,
        Output::Json => serde_json::json!({
            "name": planned.name, "clientUrls": planned.client_urls, "peerUrls": planned.peer_urls,
            "changed": started == Started::Now,
        })
        .to_string(),
    };
    let _ = context.printer.data(&data);
    Ok(ExitStatus::Success)
}

/// Fails if this node has had a member whose data is missing now. Its cluster may still run, and a
/// new one would have the same address and even the same id.
fn refuse_second_founding(
    installation: &Installation,
    known: Option<&JournalState>,
    state: &MemberState,
) -> Result<(), Failure> {
    let has_joined = known.is_some_and(|known| matches!(known.finished, Some(Outcome::Joined | Outcome::StandingBy)));
    let file = installation.own_path().filter(|_| !installation.can_bootstrap());
    let Some(evidence) = file.or_else(|| has_joined.then(|| state.folder().to_owned())) else { return Ok(()) };
    let text = format!(
        "this node has a member already ({}), but {} does not hold its data: runner does not found a second cluster",
        evidence.display(),
        installation.launcher().data_dir_name()
    );
    Err(Failure::bad_input(text)
        .hint("if a disk of this node is not mounted, mount it")
        .hint("if the data is lost and the cluster has other members, run `runner leave`, and then `runner join`")
        .hint(format!(
            "if that whole cluster is gone for good: {}; then remove {}, and run the same command again",
            installation.manual_stop(),
            state.folder().display()
        )))
}

/// Writes the journal of a finished run, so that `runner start` knows the member.
fn remember(
    plan: JoinPlan,
    run_config: RunConfig,
    state: &MemberState,
    before: MemberList,
    data_dir: DataDir,
) -> Result<(), Failure> {
    let Some(founder) = identity(&data_dir) else {
        return Err(Failure::bad_input("its data directory has no member"));
    };
    let (plan, run_config) = match state.member_runs()?.first().filter(|run| run.state.member() == Some(founder.member_id)) {
        None => (plan, run_config),
        // Only the connection is updated: etcd's users are created after the first `init`.
        Some(run) => match RunConfig::of_state(&run.state)? {
            (_, stored) if run.state.start_intended || stored.trust == run_config.trust => return Ok(()),
            (first, stored) => (JoinPlan { run: plan.run, ..first }, RunConfig { trust: run_config.trust, ..stored }),
        },
    };
    let run_config = serde_json::to_value(run_config).map_err(|e| Failure::bad_input(e.to_string()))?;
    record_founding(&mut state.fresh_journal()?, plan, run_config, before, founder)
}

fn identity(dir: &DataDir) -> Option<Identity> {
    match dir {
        DataDir::Member { cluster_id, member_id } => Some(Identity { cluster_id: *cluster_id, member_id: *member_id }),
        _ => None,
    }
}

/// Completes the failure of a member that had data or ran before. Such a member is never stopped: the others may need
/// its vote, and it may wait for theirs.
fn runs_on(name: &str, mut failure: Failure) -> Failure {
    failure.message.push_str("; runner did not stop it");
    failure.hints.insert(
        0,
        format!("{name} has a cluster's data: it can serve only while a majority of that cluster's members is running"),
    );
    failure
}

/// Stops the member that was started, and removes its data. There was no data before.
async fn undo(launcher: &dyn Launcher, before: &DataDir, mut failure: Failure) -> Failure {
    // A member without a log has no ids yet. Ids that no member has stand for them.
    let nobody = Identity { cluster_id: 0, member_id: MemberId(0) };
    let how = Discard { folder: *before == DataDir::Absent, keep: false };
    let undone = async {
        let whose = identity(&launcher.data_dir().await?).unwrap_or(nobody);
        match launcher.stop(&whose).await? {
            Guarded::Done(()) => launcher.discard_data(&whose, how).await,
            Guarded::NotOurs(theirs) => Ok(Guarded::NotOurs(theirs)),
        }
    };
    match undone.await {
        Ok(Guarded::Done(aside)) => {
            failure.message.push_str("; undone");
            failure.hints.extend(aside.map(|aside| format!("its data was moved to {}", aside.display())));
        }
        Ok(Guarded::NotOurs(theirs)) => {
            failure.outcome = Outcome::Stuck;
            failure.hints.push(format!("left as it is: {theirs}"));
        }
        Err(error) => {
            failure.outcome = Outcome::Stuck;
            failure.hints.push(format!("the undo failed, too: {}", error.message));
            failure.hints.extend(error.hints);
        }
    }
    failure
}
