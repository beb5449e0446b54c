//! Starts this node's member from its data.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::cluster::{Class, Member, MemberId};
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::pipeline::serving::{AtRefusal, wait_until_serving};
use runner_core::pipeline::{FromData, JournalState, RunPlan, start_from_data};
use runner_core::ports::{DataDir, Launcher, Running};
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};
use runner_launch::recovery::find_hold;
use runner_launch::{ExitLog, Installation};
use tokio::time::{Instant, sleep};

use crate::connection::trust::Connection;
use crate::host::{Host, Interruptible};
use crate::member::NodeMember;
use crate::member::elsewhere::check_runs_here;
use crate::member::evidence::Evidence;
use crate::member::faults::find_damage;
use crate::member::launcher::ChosenLauncher;
use crate::member::lost_starter::{Caller, warn_if_still_lost};
use crate::member::node_member::{StartedBy, read_identity};
use crate::member::setup::MemberSetup;
use crate::member::supervisor::Action;
use crate::state::{MemberState, StateDir};

mod restored;
mod settings;

/// How long a container that has just started may take to fail again.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(100);

const KUBELET_HINT: &str =
    "if the kubelet is stopped, run `systemctl start kubelet`; otherwise see `crictl ps -a --name etcd`";

/// What the operator asks for.
pub struct StartOrder<'a> {
    /// The member's name, or `None` for the only one.
    pub name: Option<String>,
    /// Whether the data is first taken as the member's.
    pub is_restored: bool,
    /// Whether a member starts although a recovery has removed it.
    pub unfences: bool,
    /// The folder that the operator has named as that of the member's current data.
    pub current_data: Option<PathBuf>,
    /// The image for a manifest that is lost.
    pub image: Option<String>,
    /// The version in that image, if its tag does not show it.
    pub etcd_version: Option<String>,
    /// The names or ids of members whose addresses belong to an unrelated cluster now.
    pub ignored_members: Vec<String>,
    pub timeout: Duration,
    pub connection: Connection<'a>,
}

/// Starts the member, and waits for it to serve. Returns its name, and whether runner has started it.
pub async fn run(folder: &StateDir, order: StartOrder<'_>, host: &dyn Host) -> Result<(String, bool), Failure> {
    let mut evidence = Evidence::collect(folder, order.name.as_deref(), order.connection, host).await;
    let mut member = evidence.choose()?;
    let name = match (&member, evidence.stranger.take()) {
        (Some(member), _) => member.plan.name.clone(),
        (None, Some(failure)) => return Err(failure),
        // A run that has added no member may still have started one.
        (None, None) => folder.the_member(order.name.clone()).map_err(|failure| evidence.explain(failure))?,
    };
    let state = folder.member(&name);
    if let Some(member) = &mut member {
        state.refuse_during_recovery()?;
        member.check_can(Action::Start).map_err(|failure| evidence.explain(failure))?;
        settings::update(member, &order, host).await?;
        check_data_is_here(member, host).await?;
        if order.unfences {
            member.unfence(&order.ignored_members, host).await?;
        }
        let is_adopted = matches!(member.started_by, StartedBy::Tool(_));
        if order.is_restored {
            if !is_adopted {
                restored::adopt(member, &order, host).await?;
            }
            restored::warn_of_gaps(member, host);
        }
        if is_adopted {
            return Ok((name, start_adopted(member, &order, host).await?));
        }
    }
    let held = state.member_journal()?;
    let (plan, mut config) = MemberSetup::of_state(held.journal.state())?;
    if member.is_none() && !held.journal.state().unfinished() {
        check_has_data(&config.launcher, &name).await?;
    }
    // The newest journal may be that of a repeated join, whose settings have never started the member.
    if let Some(installed @ (ChosenLauncher::StaticPod(_) | ChosenLauncher::Systemd(_))) =
        member.map(|member| member.config.launcher)
    {
        config.launcher = installed;
    }
    Ok((name, start(plan, config, state, held.journal.state().clone(), &order, host).await?))
}

/// Fails if a run that has left no member has left no data either. Nothing was lost then.
async fn check_has_data(launcher: &ChosenLauncher, name: &str) -> Result<(), Failure> {
    let Some(installation) = launcher.installation() else { return Ok(()) };
    if !matches!(installation.get_launcher().data_dir().await, Ok(DataDir::Absent | DataDir::Empty)) {
        return Ok(());
    }
    Err(Failure::bad_input(format!("this node has no member {name}: its join was refused or undone, or it has left"))
        .hint(message!("to add this node to a cluster, run {}", runner!(Join))))
}

/// Fails if this machine is a copy of the member's, or if a recovery with another state folder has put the data on hold.
async fn check_data_is_here(member: &NodeMember, host: &dyn Host) -> Result<(), Failure> {
    if let Some(hold) = member.data_dir().and_then(|data_dir| find_hold(&data_dir)) {
        return Err(Failure::bad_input(format!(
            "etcd does not start while {} is there: a recovery is unfinished",
            hold.display()
        ))
        .hint(message!("run {} with the --state-dir of that recovery", runner!(Resume).mentioned()))
        .hint("only if that state directory is lost, and the directory `member` is beside the file, remove the file"));
    }
    check_runs_here(member, host).await
}

/// Starts a member that another tool's file starts, from whatever data it has.
async fn start_adopted(member: &NodeMember, order: &StartOrder<'_>, host: &dyn Host) -> Result<bool, Failure> {
    let _no_other_command = member.is_recorded().then(|| member.state.member_journal()).transpose()?;
    let Some(identity) = member.installation().as_ref().and_then(read_identity) else {
        let text = format!("{} has no whole data, and might bootstrap a second cluster without it", member.label());
        return Err(Failure::bad_input(text)
            .hint("if a disk of this node is not mounted, mount it")
            .hint(message!(
                "if the data is permanently lost, run {} on another member's node, and add this node again",
                runner!(Remove, "MEMBER").elsewhere()
            ))
            .hint(message!("if no other voter is left, run {}", runner!(Recover, "--snapshot", "FILE"))));
    };
    let run = JournalState { members: Some(member.read_last_members(identity.cluster_id)), ..JournalState::default() };
    start(member.plan.clone(), member.config.clone(), member.state.clone(), run, order, host).await
}

async fn start(
    plan: RunPlan,
    mut config: MemberSetup,
    state: MemberState,
    run: JournalState,
    order: &StartOrder<'_>,
    host: &dyn Host,
) -> Result<bool, Failure> {
    config.launcher = config.launcher.follow_own_manifest();
    let member = NodeMember::open(plan, config, state, run, host).await;
    let NodeMember { plan, config, .. } = &member;
    let (name, cluster) = (&plan.name, config.connect_without_quorum(host)?);
    let (launcher, installation) =
        (host.get_backend().create_launcher(&config.launcher, None, host.announcer()), member.installation());
    let (caller, ignored) = (Caller::Start { names_data: order.current_data.is_some() }, &order.ignored_members);
    // Only the kubelet can start another tool's pod, and it does so by itself.
    let pod = installation.as_ref().filter(|it| config.is_adopted && matches!(it, Installation::StaticPod(_)));
    let is_waiting = pod.is_some() && launcher.running().await != Running::Yes;
    if let Some(pod) = pod {
        let hint = format!("the kubelet starts this member by itself: to prevent that, {}", pod.manual_stop());
        let explain = |refusal: Failure| if pod.find_tombstone().is_some() { refusal } else { refusal.hint(hint) };
        let warnings = member.check_start(&*launcher, caller, ignored, host).await.map_err(explain)?;
        warnings.iter().for_each(|warning| host.warn(warning));
    }
    let lost_starter = installation.as_ref().and_then(Installation::find_missing_starter);
    let is_started = pod.is_none() && from_data(&member, &*launcher, caller, ignored, host).await?;
    match is_started {
        false if is_waiting => host.say(format!("waiting for the kubelet, which starts {name} from its manifest")),
        true => host.say(format!("started {name} from its data in {}", launcher.data_dir_path().display())),
        false => host.say(format!("{name} is already running")),
    }
    let interrupt = host.listen(Interruptible::Join);
    let client = plan.client_urls.first().cloned().unwrap_or_default();
    let mut served = wait_until_serving(&*launcher, &*cluster, &client, order.timeout, &interrupt, AtRefusal::Fail).await;
    if let (Err(failure), Some(installation)) = (&served, &installation)
        && let Some(log) = find_unreported_exit(installation, failure).await
    {
        let mut failure = Failure::stopped(&log.lines).hint(format!("its log: {}", log.place));
        if is_waiting && log.find_fatal_line().is_none() {
            failure.hints.push(KUBELET_HINT.into());
        }
        served = Err(failure);
    }
    // etcd has the last word on its database, so damage only explains a start that has failed.
    if let Some(installation) = installation.as_ref().filter(|_| served.is_err())
        && let Some(damage) = find_damage(installation).await
    {
        return Err(damage);
    }
    let is_running = launcher.running().await == Running::Yes;
    // An etcd that exits again and again may be running just now, so only its answer shows that it has refused.
    let is_refused = served.as_ref().is_err_and(|failure| failure.outcome == Outcome::RolledBack)
        && cluster.linearizable_read(&client).await.is_err_and(|error| error.class() == Class::Fatal);
    match served {
        Ok(()) => host.say(format!("{name} serves at {client}")),
        Err(failure) if failure.outcome == Outcome::Interrupted => return Err(failure),
        Err(mut failure) if failure.outcome == Outcome::TimedOut && !is_running => {
            failure.hints.extend(is_waiting.then(|| Message::from(KUBELET_HINT)));
            host.warn(&message!("{name} is not running yet: {}", Message::join(&failure.hints, "; ")));
        }
        Err(failure) if failure.outcome == Outcome::TimedOut && cluster.status(&client).await.is_ok_and(|it| it.learner) => {
            host.say(format!("{name} is running as a learner, which serves no clients"));
        }
        Err(failure) if failure.outcome == Outcome::TimedOut => {
            host.say(format!("{name} is running, and serves once a majority of its cluster's members is running"));
        }
        Err(failure) if is_refused => host.warn(&message!("{}; {}", failure.message, Message::join(&failure.hints, "; "))),
        Err(mut failure) => {
            failure.hints.extend(list_ways_on(&member).await);
            if let Some(installation) = installation.as_ref().filter(|_| lost_starter.is_some()) {
                let (stop, again) = (installation.manual_stop(), runner!(Start, "--from-data", "DIR"));
                failure.hints.push(message!("if its current data is in another directory, {stop}; then run {}", again));
            }
            return Err(failure);
        }
    }
    // Members that start together do not see each other before.
    if member.check_neighbours(&*launcher, ignored, host).await.is_err() {
        host.warn(&message!(
            "another cluster seems to run on the nodes that {name} knows, so clients may see different data; run {} now",
            runner!(Status)
        ));
    }
    Ok(is_started)
}

/// Returns the log of an etcd that has exited, unless the failure tells of that already.
async fn find_unreported_exit(installation: &Installation, failure: &Failure) -> Option<ExitLog> {
    // A supervisor that waits before its next attempt does not report an end.
    if failure.outcome == Outcome::TimedOut {
        let log = installation.read_exit_log().await?;
        if log.find_fatal_line().is_some() {
            return Some(log);
        }
        // An etcd that was started a moment ago has not opened its data yet, and looks like one that was killed.
        sleep(EXIT_TIMEOUT).await;
        return installation.read_exit_log().await;
    }
    if failure.outcome != Outcome::RolledBack || !matches!(installation, Installation::StaticPod(_)) {
        return None;
    }
    // A loop of restarts shows at the start of a further container, whose log lacks the cause until that container exits.
    let deadline = Instant::now() + EXIT_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(log) = installation.read_exit_log().await
            && let Some(line) = log.find_fatal_line()
        {
            let is_reported = failure.hints.iter().chain([&failure.message]).any(|said| said.quote().contains(line));
            return (!is_reported).then_some(log);
        }
        sleep(EXIT_POLL_INTERVAL).await;
    }
    None
}

/// Returns what to do about an etcd that has exited.
async fn list_ways_on(member: &NodeMember) -> Vec<Message> {
    if let Some(installation) = member.installation()
        && installation.read_exit_log().await.is_some_and(|log| log.is_removed)
    {
        return vec![message!("a removed member can never start again: keep its data, and run {}", runner!(Leave))];
    }
    let if_damaged = match member.read_stored_members().len() {
        1 => message!("if its data is damaged, run {}", runner!(Recover)),
        _ => message!("if it was removed, or its data is damaged, {} shows the next step", runner!(Status)),
    };
    vec![message!("fix the cause in the log, and run {} again", runner!(Start)), if_damaged]
}

/// Starts the member from its data. Returns false if it runs already, and fails with the reason if it must not start.
pub(crate) async fn from_data(
    member: &NodeMember,
    launcher: &dyn Launcher,
    caller: Caller,
    ignored_members: &[String],
    host: &dyn Host,
) -> Result<bool, Failure> {
    let (state, installation) = (&member.runs.first().cloned().unwrap_or_default(), member.installation());
    let (path, name, installation) = (launcher.data_dir_name(), &member.plan.name, installation.as_ref());
    let warnings = member.check_start(launcher, caller, ignored_members, host).await?;

    match start_from_data(launcher, &*member.config.connect_without_quorum(host)?, &member.plan, state).await? {
        FromData::Started => {
            for warning in warnings {
                host.warn(&warning);
            }
            Ok(true)
        }
        FromData::Runs => {
            warn_if_still_lost(installation, host);
            if let Some(installation) = installation {
                installation.check_sees_certificate().await.map_err(|problem| problem.into_failure(Outcome::BadInput))?;
            }
            Ok(false)
        }
        FromData::NoData(found) => {
            let mut failure = explain_missing_data(&found, &path, name, state.unfinished());
            if !state.unfinished() && installation.and_then(Installation::find_missing_starter).is_some() {
                failure.hints.insert(0, message!("if the data was moved, run {}", runner!(Start, "--from-data", "DIR")));
            }
            Err(failure)
        }
        FromData::Others(theirs) => {
            let is_lost = installation.and_then(Installation::find_missing_starter).is_some();
            Err(refuse_other_data(&path, name, theirs.member_id, is_lost))
        }
        FromData::Replaced(other) => Err(refuse_replaced(name, &other)),
    }
}

pub(super) fn refuse_named_folder(folder: &Path) -> Failure {
    Failure::bad_input(format!("--from-data names {}, which has no member's whole data", folder.display()))
        .hint("give the directory that contains the directory `member`; if a disk is not mounted, mount it")
}

fn explain_missing_data(found: &DataDir, path: &str, name: &str, is_joining: bool) -> Failure {
    match found {
        DataDir::Unknown => Failure::bad_input("runner does not start this member: its launcher is external")
            .hint("start it as you did before"),
        DataDir::Incomplete { what, .. } => {
            Failure::bad_input(format!("{path} holds {what}: {name} must not start without the rest"))
                .hint("if a disk of this node is not mounted, mount it, and run the same command again")
        }
        _ if is_joining => {
            Failure::bad_input(format!("there is no member's data in {path}, and the join of {name} is unfinished"))
                .hint("if a disk of this node is not mounted, mount it first")
                .hint(message!("{} continues the join, {} undoes it", runner!(Resume), runner!(Rollback)))
        }
        _ => Failure::bad_input(format!("there is no member's data in {path}: runner cannot start a member from it"))
            .hint(message!("{} shows whether the cluster still counts this member", runner!(Status)))
            .hint(message!(
                "if a disk is not mounted, mount it; if the data is permanently lost, run {}, and join again",
                runner!(Leave)
            ))
            .hint(message!("if no other voter is left, run {}", runner!(Recover, "--snapshot", "FILE"))),
    }
}

fn refuse_other_data(path: &str, name: &str, owner: MemberId, is_starter_lost: bool) -> Failure {
    let way_on = match is_starter_lost {
        true => {
            message!(
                "a snapshot, run {} with the directory of the latest restore",
                runner!(Start, "--restored", "--from-data", "DIR")
            )
        }
        false => message!("a snapshot there, run {}", runner!(Start, "--restored")),
    };
    Failure::refusal(
        Code::DataOfAnotherMember,
        format!("{path} holds the data of member {owner}, not of {name}: not started"),
    )
    .hint(message!("if the cluster has permanently lost its quorum, and you have restored {}", way_on))
    .hint(message!(
        "otherwise leave its start to whatever set up that member; {} closes an unfinished run",
        runner!(Rollback)
    ))
}

fn refuse_replaced(name: &str, successor: &Member) -> Failure {
    let text = format!("member {} ({}) now has {name}'s peer URL: not started", successor.label(), successor.id);
    Failure::refusal(Code::MemberReplaced, text)
        .hint(message!("that member has replaced the one in this data directory; {} shows where it runs", runner!(Status)))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let (id, name) = (MemberId(0xa1), "m1".to_owned());
        let successor = Member { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
        let refusals = [refuse_other_data("/data", "m0", id, false), refuse_replaced("m0", &successor)];
        insta::assert_snapshot!(refusals.map(|refusal| refusal.plain()).join("\n\n"), @r"
        /data holds the data of member a1, not of m0: not started [data-of-another-member]
        hint: if the cluster has permanently lost its quorum, and you have restored a snapshot there, run `runner start --restored`
        hint: otherwise leave its start to whatever set up that member; `runner rollback` closes an unfinished run

        member m1 (a1) now has m0's peer URL: not started [member-replaced]
        hint: that member has replaced the one in this data directory; `runner status` shows where it runs
        ");
    }
}
