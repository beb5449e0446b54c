//! Connects a recovery to this node's state folder.

use std::time::Duration;

use runner_core::diagnosis::USUAL_BUMP;
use runner_core::{Failure, message, runner};
use runner_recovery::{GivenPrograms, Proposal, Recovery, RecoveryJournal, Request};

use self::messages::Messages;
use crate::connection::trust::Connection;
use crate::connection::urls::endpoint;
use crate::host::{Host, Interruptible};
use crate::member::NodeMember;
use crate::member::elsewhere::check_runs_here;
use crate::member::evidence::Evidence;
use crate::member::lost_starter::check_before_recovery;
use crate::member::record::connect;
use crate::member::seal::check_stays_stopped;
use crate::member::setup::MemberSetup;
use crate::member::supervisor::Action;
use crate::own_policy::notify_of_recovery;
use crate::state::{MemberState, StateDir};

mod clues;
mod messages;

/// How long each start of etcd may take, unless the operator says otherwise.
const START_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// What the operator asks for.
pub struct Order<'a> {
    /// The member's name, or `None` for the only one.
    pub name: Option<String>,
    /// Its endpoints are as the operator has typed them.
    pub request: Request,
    pub programs: GivenPrograms,
    pub start_timeout: Option<Duration>,
    pub connection: Connection<'a>,
    /// Whether the command ends after its checks.
    pub is_dry_run: bool,
    /// Shows the proposal, and fails unless the operator agrees.
    pub confirm: &'a dyn Fn(&Proposal) -> Result<(), Failure>,
}

/// How far a recovery has got.
pub struct Ending {
    pub recovery: Recovery,
    /// False if it had been finished before.
    pub is_changed: bool,
    pub ended: Result<(), Failure>,
}

/// Begins a recovery, or goes on with the unfinished one. Returns `None` after a dry run.
pub async fn run(folder: &StateDir, args: Order<'_>, host: &dyn Host) -> Result<Option<Ending>, Failure> {
    let timeout = args.start_timeout.unwrap_or(START_TIMEOUT);
    if let Some(state) = find_unfinished(folder, args.name.as_deref())? {
        let (journal, mut recovery) = open_unfinished(&state)?;
        if args.is_dry_run {
            return Err(recovery.refuse_other_command());
        }
        // The way back from another recovery needs its own bump.
        let needs_higher_bump = args.request.revision_bump > USUAL_BUMP.max(recovery.request.revision_bump);
        let needs_copy = args.request.is_copy && !recovery.request.is_copy;
        if recovery.request.snapshot != args.request.snapshot || needs_copy || needs_higher_bump {
            let mut failure = recovery.refuse_other_command();
            failure.message.push(", and it began with other data, with a lower --bump-revision, or not as a copy");
            failure.hints.extend(needs_higher_bump.then(|| message!("after that, run this command again")));
            return Err(failure);
        }
        let mut setup = MemberSetup::decode(&recovery.setup)?;
        setup.trust = (args.connection)(Some(&setup.trust));
        recovery.setup = setup.encode()?;
        return continue_recovery(&state, &journal, recovery, timeout, host).await.map(Some);
    }

    let member = find_member(folder, args.name.as_deref(), args.connection, host).await?;
    let (state, setup) = (member.state.clone(), member.config.encode()?);
    let no_join_meanwhile = state.journal()?;
    let journal = RecoveryJournal::lock(state.folder())?;
    let local = connect(&member.plan_run(host.defaults()), &setup, host)?;
    if let Some(done) = Recovery::find_repeated(state.folder(), &local, &args.request).await? {
        if args.is_dry_run {
            host.say("this recovery is done already");
            return Ok(None);
        }
        let alarm = runner_recovery::settle(&local, &done, &Messages::new(&state, &done, host)).await?;
        return Ok(Some(Ending { recovery: done, is_changed: false, ended: alarm.map_or(Ok(()), Err) }));
    }

    let urls = args.request.endpoints.iter().filter(|url| !url.trim().is_empty());
    let endpoints = urls.map(|url| endpoint(url, member.config.trust.insecure)).collect::<Result<_, _>>()?;
    let request = Request { endpoints, ..args.request };
    let has_snapshot = request.snapshot.is_some();
    let clues = clues::collect(&member, host.defaults()).await;
    check_runs_here(&member, host).await?;
    let proposal = Proposal::make(&local, request, args.programs, &clues, &journal).await?;
    check_stays_stopped(&member, host.defaults()).await?;
    check_before_recovery(&member, has_snapshot).await?.iter().for_each(|warning| host.warn(warning));
    (args.confirm)(&proposal)?;
    if args.is_dry_run {
        return Ok(None);
    }
    let recovery = proposal.accept(&local, &journal, setup).await?;
    drop(no_join_meanwhile);
    continue_recovery(&state, &journal, recovery, timeout, host).await.map(Some)
}

async fn find_member(
    folder: &StateDir,
    name: Option<&str>,
    connection: Connection<'_>,
    host: &dyn Host,
) -> Result<NodeMember, Failure> {
    if let Some(member) = folder.find_unfinished_join(name)? {
        return Err(Failure::bad_input(format!("a join of {member} is unfinished on this node"))
            .hint("recover on another survivor, if there is one")
            .hint(message!("if the quorum is permanently lost, close that run with {}", runner!(Rollback, "--abandon"))));
    }
    let mut evidence = Evidence::collect(folder, name, connection, host).await;
    if let Some(mut member) = evidence.choose()?.filter(|member| member.installation().is_some()) {
        member.check_can(Action::Recover).map_err(|failure| evidence.explain(failure))?;
        member.config.trust = connection(Some(&member.config.trust));
        return Ok(member);
    }
    if let Some(failure) = evidence.stranger {
        return Err(failure);
    }
    if !folder.installed_members().is_empty() {
        folder.the_member(name.map(str::to_owned))?;
    } else if !folder.former_members().is_empty() {
        return Err(Failure::bad_input("this node's member has left its cluster, so there is nothing to recover here")
            .hint("run this on a surviving member's node"));
    }
    let member = name.map_or_else(|| "member".to_owned(), |name| format!("member {name}"));
    let text = format!(
        "runner starts no {member} on this node ({}), and finds no manifest or unit that does",
        folder.path.display()
    );
    Err(evidence
        .explain(Failure::bad_input(text))
        .hint("run this on a surviving member's node, with the --state-dir that runner has used there")
        .hint("if you have moved etcd.yaml out of the manifests directory, put it back: runner stops the pod itself")
        .hint(message!(
            "only if the quorum is permanently lost, and this node has a member's data: stop its etcd, run {} with the old CA and \
             another --data-dir, and recover with --snapshot OLD_DATA_DIR/member/snap/db",
            runner!(Init)
        ))
        .hint(message!("if no node is left: run {} here with the old CA, and recover with --snapshot", runner!(Init))))
}

/// Returns the folder of the member whose recovery is unfinished, if there is one.
pub fn find_unfinished(folder: &StateDir, name: Option<&str>) -> Result<Option<MemberState>, Failure> {
    for member in folder.members_with_recoveries().iter().filter(|member| name.is_none_or(|name| name == *member)) {
        let state = folder.member(member);
        if Recovery::find_unfinished(state.folder())?.is_some() {
            return Ok(Some(state));
        }
    }
    Ok(None)
}

/// Continues an unfinished recovery.
pub async fn resume(state: &MemberState, host: &dyn Host) -> Result<Ending, Failure> {
    let (journal, recovery) = open_unfinished(state)?;
    continue_recovery(state, &journal, recovery, START_TIMEOUT, host).await
}

/// Undoes an unfinished recovery.
pub async fn roll_back(state: &MemberState, host: &dyn Host) -> Result<Recovery, Failure> {
    let (journal, mut recovery) = open_unfinished(state)?;
    let local = connect(&recovery.plan, &recovery.setup, host)?;
    let messages = Messages::new(state, &recovery, host);
    let ended = runner_recovery::roll_back(&local, &journal, &mut recovery).await;
    messages.write_record(&recovery, &ended);
    ended.map(|()| recovery)
}

/// Closes an unfinished recovery that can no longer be undone, and starts nothing.
pub async fn abandon(state: &MemberState, host: &dyn Host) -> Result<(), Failure> {
    let (journal, mut recovery) = open_unfinished(state)?;
    let local = connect(&recovery.plan, &recovery.setup, host)?;
    let messages = Messages::new(state, &recovery, host);
    runner_recovery::abandon(&local, &journal, &mut recovery, &messages).await?;
    host.say(format!("closed the recovery: {} has the new data, and was not started", recovery.plan.name));
    for place in &recovery.old_data {
        host.say(format!("its old data is in {}; it holds the cluster's secrets", place.display()));
    }
    Ok(())
}

fn open_unfinished(state: &MemberState) -> Result<(RecoveryJournal, Recovery), Failure> {
    let journal = RecoveryJournal::lock(state.folder())?;
    let recovery = Recovery::find_unfinished(state.folder())?;
    Ok((journal, recovery.ok_or_else(|| Failure::bad_input("another runner process has just ended the recovery"))?))
}

async fn continue_recovery(
    state: &MemberState,
    journal: &RecoveryJournal,
    mut recovery: Recovery,
    timeout: Duration,
    host: &dyn Host,
) -> Result<Ending, Failure> {
    let local = connect(&recovery.plan, &recovery.setup, host)?;
    let interrupt = host.listen(Interruptible::Join);
    let messages = Messages::new(state, &recovery, host);
    let ended = runner_recovery::run(&local, journal, &mut recovery, timeout, &interrupt, &messages).await;
    let record = messages.write_record(&recovery, &ended);
    if let Ok(config) = MemberSetup::decode(&recovery.setup) {
        interrupt
            .undo
            .run_until_cancelled(notify_of_recovery(&record, config.trust, recovery.plan.client_urls.clone(), host))
            .await;
    }
    Ok(Ending { recovery, is_changed: true, ended })
}
