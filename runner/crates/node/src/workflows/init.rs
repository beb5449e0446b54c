//! Starts the first member of a new cluster.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::cluster::remedy::Remedy;
use runner_core::cluster::{MemberId, MemberList, Version};
use runner_core::event::run_log::RunLog;
use runner_core::message::Only;
use runner_core::pipeline::adoption::incomplete;
use runner_core::pipeline::close::record_founding;
use runner_core::pipeline::serving::{AtRefusal, wait_until_serving};
use runner_core::pipeline::{JournalState, RunLimits, RunPlan};
use runner_core::ports::{DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started};
use runner_core::terms::{Outcome, RunKind, Severity, Step};
use runner_core::text::{get_authority, quote_for_shell};
use runner_core::{Failure, Problem, human, message, runner};
use runner_launch::{Installation, MEMBER_FILES_HINT, PodRestart, SystemdLauncher};
use runner_policy::paths::absolute;
use runner_tls::pki::Pki;

use super::start;
use crate::connection::client::{ClientSettings, Login};
use crate::connection::trust::{Trust, pki_failure};
use crate::host::{Host, Interruptible};
use crate::member::NodeMember;
use crate::member::evidence::Evidence;
use crate::member::installed::warn_uncorrected;
use crate::member::launcher::ChosenLauncher;
use crate::member::lost_starter::Caller;
use crate::member::node_member::{StartedBy, list_labels};
use crate::member::planned::Planned;
use crate::member::setup::MemberSetup;
use crate::state::{MemberState, StateDir};

const DATA_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A first member, with checked arguments.
pub struct Founding<'a> {
    pub planned: &'a Planned,
    pub state: MemberState,
    pub chosen: ChosenLauncher,
    /// `None` without TLS.
    pub pki: Option<Pki>,
    /// The CA that runner was told to trust.
    pub cacert: Option<PathBuf>,
    /// Returns runner's own connection, which depends on the certificates that exist by then.
    pub trust: &'a dyn Fn() -> Trust,
    pub limits: RunLimits,
    pub start_timeout: Duration,
    /// The folder that the operator has named as that of the member's current data.
    pub current_data: Option<PathBuf>,
    /// Whether the command ends after its checks.
    pub is_dry_run: bool,
}

/// Fails if another run of this member is unfinished.
pub fn refuse_unfinished(state: &MemberState, planned: &Planned) -> Result<(), Failure> {
    state.refuse_during_recovery()?;
    if state.peek()?.is_some_and(|seen| seen.state.unfinished()) {
        return Err(Failure::bad_input(format!("a join of {} is unfinished on this node", planned.name)).hint(message!(
            "continue it with {}, or undo it with {}",
            runner!(Resume),
            runner!(Rollback)
        )));
    }
    Ok(())
}

/// Founds the cluster, or starts its member again. Returns whether the member was started.
pub async fn run(founding: Founding<'_>, host: &dyn Host) -> Result<bool, Failure> {
    let Founding { planned, state, chosen, pki, cacert, trust, limits, start_timeout, current_data, is_dry_run } = founding;
    let plan = planned.clone().into_plan(planned.client_urls.clone(), limits);
    // etcd derives the ids from the token and the peer URLs. With the ids of an earlier cluster on this node, that
    // cluster's members would mix their log with the new one.
    let chosen = chosen.with_default_cluster_token(&plan.run);
    let launcher = chosen.clone().expect_certificates().build(None, |_| {});
    let launcher = launcher.as_ref();
    let before = read_settled_data(launcher, start_timeout).await?;
    let has_data = matches!(before, DataDir::Member { .. });
    if let Some(named) = &current_data {
        check_is_data_dir(named, launcher, has_data)?;
    }
    let installation = chosen.installation();
    if let Some(problem) = installation.as_ref().and_then(Installation::find_unapplied_flags) {
        host.warn(&problem.message);
    }
    let known = state.member_runs()?.into_iter().next().map(|run| run.state);
    let mut earlier = None;
    // Opening a member may correct its unit or manifest.
    if (has_data || known.is_some()) && !is_dry_run {
        let run = known.clone().or(state.peek()?.map(|seen| seen.state)).unwrap_or_default();
        let left_behind = MemberSetup::of_state(&run).map(|(_, config)| config.left_behind).unwrap_or_default();
        let config = MemberSetup { left_behind, ..MemberSetup::of(trust(), chosen.clone()) };
        earlier = Some(NodeMember::open(plan.clone(), config, state.clone(), run, host).await);
    }
    let data_dir = launcher.data_dir_path();
    if runner_launch::is_sealed(&data_dir) {
        let text = format!(
            "this node has left a cluster, and runner does not bootstrap a second cluster in {}",
            data_dir.display()
        );
        return Err(Failure::bad_input(text)
            .hint(message!("to add this node to a cluster, run {}", runner!(Join)))
            .hint("only for a new cluster with other clients: pass another --data-dir"));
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
            SystemdLauncher::new(config.clone()).check_unit_name().await.map_err(|e| e.into_failure(Outcome::BadInput))?;
        }
        let path = launcher.data_dir_name();
        let aside = Remedy::move_aside(&path, Only::NotInUse);
        return Err(Failure::bad_input(format!("{path} holds {what}")).hint(message!(
            "pass another --data-dir; or first disable any unit or manifest that starts an etcd there, and then, {}",
            aside
        )));
    }
    launcher.preflight().await.map_err(|e| e.into_failure(Outcome::BadInput))?;
    if known.is_none() && installation.as_ref().and_then(Installation::own_path).is_none() {
        refuse_other_tools_member(planned, launcher, &state, host).await?;
    }
    if has_data && pki.as_ref().is_some_and(|pki| !pki.ca_cert().exists() && !pki.has_given_files()) {
        let text = format!("{} holds a member's data, and its cluster would not trust a new CA", launcher.data_dir_name());
        return Err(Failure::bad_input(text)
            .hint("start that member as you did before, or pass the --pki-dir with its cluster's CA")
            .hint("for a new cluster, pass another --data-dir"));
    }
    if !has_data {
        for finding in launcher.check_new_member(&planned.peer_urls, &planned.client_urls, &[]).await {
            let remedy = finding.remedy.unwrap_or_default();
            if finding.severity == Severity::Error {
                return Err(Failure::bad_input(finding.message).hint(remedy));
            }
            host.warn(&message!("{}; {}", finding.message, remedy));
        }
    }
    if let Some(pki) = &pki {
        check_new_ca(cacert, pki)?;
    }
    if is_dry_run {
        if has_data {
            host.say(format!(
                "{} has a member's data, so a real run would only start that member",
                launcher.data_dir_name()
            ));
        }
        return Ok(false);
    }
    // All that the arguments name was read: only now is something written.
    if let Some(pki) = &pki {
        if pki.ensure_ca().map_err(|e| pki_failure(&e))? {
            host.say(format!("made a private CA: {}", pki.ca_cert().display()));
        } else if !has_data {
            host.say(&message!(
                "bootstrapping a new cluster with the existing CA; a node of an existing cluster needs {} instead",
                runner!(Join).on_new_node()
            ));
        }
        for made in pki.issue_node(&planned.node_names()).map_err(|e| pki_failure(&e))? {
            host.say(format!("made {}", made.display()));
        }
    }
    let cluster = host
        .get_backend()
        .create_client(ClientSettings { peer_tls: chosen.as_peer(), ..ClientSettings::new(&trust(), Login::Required) })?;
    if let Some(warning) = launcher.version().and_then(|text| Version::parse(&text)?.warn_if_untested()) {
        host.warn(&warning);
    }
    let spec = MemberSpec {
        identity: None,
        started: false,
        name: planned.name.clone(),
        peer_urls: planned.peer_urls.clone(),
        client_urls: planned.client_urls.clone(),
        initial_cluster: planned.peer_urls.iter().map(|url| (planned.name.clone(), url.clone())).collect(),
        existing: false,
    };
    let mut log = RunLog::start(plan.run.clone(), RunKind::Init, planned.name.clone());
    let found = async {
        let interrupt = host.listen(Interruptible::Join);
        let began = tokio::time::Instant::now();
        log.start_step(Step::StartMember, format!("starting {}", planned.name));
        let started = match &mut earlier {
            // Like `runner start`: the cluster may have other members meanwhile, and one of them may have replaced this
            // one.
            Some(member) if has_data => {
                // The certificates may be new.
                member.config.trust = trust();
                let caller = Caller::Init { names_data: current_data.is_some() };
                match start::from_data(member, launcher, caller, &[], host).await? {
                    true => Started::Now,
                    false => Started::Already,
                }
            }
            _ => launcher.start(&spec).await.map_err(Failure::launch)?,
        };
        let client = planned.client_urls.first().cloned().unwrap_or_default();
        let setup = MemberSetup::of(trust(), chosen.clone());
        if let Err(failure) =
            wait_until_serving(launcher, &*cluster, &client, start_timeout, &interrupt, AtRefusal::Wait).await
        {
            return Err(if has_data || started == Started::Already {
                runs_on(&planned.name, failure)
            } else {
                undo(launcher, &before, failure).await
            });
        }
        log.start_step(Step::Remember, "writing the member's journal");
        let list = cluster.member_list(&client).await;
        let known = match list {
            Ok(list) => match launcher.data_dir().await {
                Ok(dir) => remember(plan, setup, &state, list, dir),
                Err(error) => Err(Failure::launch(error)),
            },
            Err(error) => Err(Failure::cluster("cannot read the member list", &error)),
        };
        if let Err(failure) = known {
            let start = runner!(Start);
            let text =
                message!("{} cannot start this member until the same command has run again: {}", start, failure.message);
            host.warn(&text);
        }

        // After the journal, so that any later command finishes this if `init` is killed here.
        if let Some(installation) = &installation {
            log.start_step(Step::ForbidBootstrap, "making sure that a start without data bootstraps no second cluster");
            let forbidden = installation.disable_bootstrap(&*cluster, &planned.client_urls, PodRestart::IfSafe);
            let unfinished =
                |failure: Failure| failure.hint("the cluster is bootstrapped: run the same command again to finish");
            match interrupt.undo.run_until_cancelled(forbidden).await {
                None => return Err(unfinished(Failure::interrupted())),
                Some(Err(problem)) if !has_data && installation.can_bootstrap() => {
                    return Err(unfinished(problem.into_failure(Outcome::Stuck)));
                }
                Some(Err(problem)) => warn_uncorrected(installation, problem, host),
                Some(Ok(_)) => {}
            }
            let serves = wait_until_serving(launcher, &*cluster, &client, start_timeout, &interrupt, AtRefusal::Wait).await;
            serves.map_err(|failure| runs_on(&planned.name, failure))?;
        }
        host.say(format!("{} serves at {client} after {}", planned.name, human::duration(began.elapsed())));
        Ok(started == Started::Now)
    };
    let ended: Result<bool, Failure> = found.await;
    // With data, this was only a start.
    if !has_data && state.create().is_ok() {
        let (outcome, problem) = match &ended {
            Ok(_) => (Outcome::Joined, Problem::new(format!("{} has bootstrapped a cluster", planned.name))),
            Err(failure) => (failure.outcome, failure.problem.clone()),
        };
        let is_changed = ended.is_ok() || launcher.data_dir().await.is_ok_and(|now| now != before);
        log.finish(outcome, outcome.exit_status(), problem, is_changed);
        host.keep_record(&state, &log);
    }
    ended
}

/// Fails unless the folder of `--from-data` is the data directory, and has a member.
fn check_is_data_dir(named: &Path, launcher: &dyn Launcher, has_data: bool) -> Result<(), Failure> {
    if runner_launch::resolved(named) != runner_launch::resolved(&launcher.data_dir_path()) {
        let text = format!("--from-data names {}, but the data directory is {}", named.display(), launcher.data_dir_name());
        let folder = quote_for_shell(&named.to_string_lossy());
        return Err(Failure::bad_input(text).hint(format!("if etcd has used {folder} last, set --data-dir to {folder}")));
    }
    if has_data { Ok(()) } else { Err(start::refuse_named_folder(named)) }
}

/// Returns what the data directory holds. The etcd of a killed `init` may be writing its first files, and is given time for that.
async fn read_settled_data(launcher: &dyn Launcher, timeout: Duration) -> Result<DataDir, Failure> {
    let began = tokio::time::Instant::now();
    loop {
        let is_running = launcher.running().await == Running::Yes;
        let data = launcher.data_dir().await.map_err(Failure::launch)?;
        if !is_running || !matches!(data, DataDir::Foreign { .. }) || began.elapsed() >= timeout {
            return Ok(data);
        }
        tokio::time::sleep(DATA_POLL_INTERVAL).await;
    }
}

/// Fails if another tool's member has this data directory or this address.
async fn refuse_other_tools_member(
    planned: &Planned,
    launcher: &dyn Launcher,
    state: &MemberState,
    host: &dyn Host,
) -> Result<(), Failure> {
    let folder = StateDir { path: state.folder().parent().unwrap_or(state.folder()).to_owned() };
    let unused = |_: Option<&Trust>| Trust { insecure: true, ca: None, cert: None, key: None, user: None };
    let mut evidence = Evidence::default();
    let mut found = evidence.find_unrecorded(&folder, &mut [], &unused, host).await;
    evidence.warnings.iter().for_each(|warning| host.warn(warning));
    found.retain(|member| {
        let has_address = member
            .plan
            .peer_urls
            .iter()
            .any(|own| planned.peer_urls.iter().any(|url| get_authority(url) == get_authority(own)));
        // A killed `init` leaves a process or data without a journal.
        let is_earlier_attempt = matches!(member.started_by, StartedBy::Process(_) | StartedBy::Nothing)
            && (&member.plan.name, &member.plan.peer_urls) == (&planned.name, &planned.peer_urls);
        (has_address || member.data_dir() == Some(runner_launch::resolved(&launcher.data_dir_path()))) && !is_earlier_attempt
    });
    if found.is_empty() {
        return Ok(());
    }
    let text = format!("this node has the member {}: runner does not bootstrap a second cluster", list_labels(&found));
    Err(Failure::bad_input(text)
        .hint(message!("{} shows its cluster, and the next step", runner!(Status)))
        .hint(message!("if its quorum is permanently lost, run {}", runner!(Recover))))
}

/// Fails if this node has had a member whose data is missing now. Its cluster may still run, and a
/// new one would have the same address.
fn refuse_second_founding(
    installation: &Installation,
    known: Option<&JournalState>,
    state: &MemberState,
) -> Result<(), Failure> {
    let has_joined = known.is_some_and(|known| matches!(known.finished, Some(Outcome::Joined | Outcome::StandingBy)));
    let file = installation.own_path().filter(|_| !installation.can_bootstrap());
    let Some(evidence) = file.or_else(|| has_joined.then(|| state.folder().to_owned())) else { return Ok(()) };
    let text = format!(
        "this node has a member already ({}), but {} does not hold its data: runner does not bootstrap a second cluster",
        evidence.display(),
        installation.get_launcher().data_dir_name()
    );
    Err(Failure::bad_input(text)
        .hint("if a disk of this node is not mounted, mount it")
        .hint(message!("if the data was moved, run {}", runner!(Start, "--from-data", "DIR")))
        .hint(message!(
            "if the data is lost and the cluster has other members, run {}, and then {}",
            runner!(Leave),
            runner!(Join)
        ))
        .hint(format!(
            "if that whole cluster is permanently lost: {}; then remove {}, and run the same command again",
            installation.manual_stop(),
            state.folder().display()
        )))
}

/// Writes the journal of a finished run, so that `runner start` knows the member.
fn remember(
    plan: RunPlan,
    setup: MemberSetup,
    state: &MemberState,
    before: MemberList,
    data_dir: DataDir,
) -> Result<(), Failure> {
    let Some(founder) = data_dir.identify() else {
        return Err(Failure::bad_input("its data directory has no member"));
    };
    let (plan, setup) = match state.member_runs()?.first().filter(|run| run.state.member() == Some(founder.member_id)) {
        None => (plan, setup),
        // Only the connection is updated: etcd's users are created after the first `init`.
        Some(run) => match MemberSetup::of_state(&run.state)? {
            (_, stored) if run.state.start_intended || stored.trust == setup.trust => return Ok(()),
            (first, stored) => (RunPlan { run: plan.run, ..first }, MemberSetup { trust: setup.trust, ..stored }),
        },
    };
    let stored = setup.encode()?;
    state.replace_journal(state.fresh_journal()?, |journal| record_founding(journal, plan, stored, before, founder))
}

/// Completes the failure of a member that had data or ran before. Such a member is never stopped: the others may need
/// its vote, and it may wait for theirs.
fn runs_on(name: &str, mut failure: Failure) -> Failure {
    failure.message.push("; runner did not stop it");
    failure.hints.insert(
        0,
        message!("{name} has a cluster's data: it can serve only while a majority of that cluster's members is running"),
    );
    failure
}

/// Stops the member that was started, and removes its data. There was no data before.
async fn undo(launcher: &dyn Launcher, before: &DataDir, mut failure: Failure) -> Failure {
    // A member without a log has no ids yet. Ids that no member has stand for them.
    let nobody = Identity { cluster_id: 0, member_id: MemberId(0) };
    let how = Discard { folder: *before == DataDir::Absent, keep: false };
    let undone = async {
        let whose = launcher.data_dir().await?.identify().unwrap_or(nobody);
        match launcher.stop(&whose).await? {
            Guarded::Done(()) => launcher.discard_data(&whose, how).await,
            Guarded::NotOurs(theirs) => Ok(Guarded::NotOurs(theirs)),
        }
    };
    match undone.await {
        Ok(Guarded::Done(aside)) => {
            failure.message.push("; undone");
            failure.hints.extend(aside.map(|aside| message!("its data was moved to {}", aside.display())));
        }
        Ok(Guarded::NotOurs(theirs)) => {
            failure.outcome = Outcome::Stuck;
            failure.hints.push(message!("left as it is: {theirs}"));
        }
        Err(error) => {
            failure.outcome = Outcome::Stuck;
            failure.hints.push(message!("the undo failed, too: {}", error.message));
            failure.hints.extend(error.hints);
        }
    }
    failure
}
/// Fails if a new CA would sign the first member's certificates, although `--cacert` names
/// another one: runner would not trust the member that it starts.
fn check_new_ca(cacert: Option<PathBuf>, pki: &Pki) -> Result<(), Failure> {
    let own = pki.ca_cert();
    match cacert.map(absolute) {
        Some(ca) if ca != own && !own.exists() && !pki.has_given_files() => {
            Err(Failure::bad_input(format!("--cacert is {}, but the member has no certificate of that CA", ca.display()))
                .hint(MEMBER_FILES_HINT)
                .hint("or omit --cacert and ETCDCTL_CACERT: runner then creates a CA"))
        }
        _ => Ok(()),
    }
}
