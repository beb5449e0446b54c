//! `runner recover`

use std::path::PathBuf;
use std::time::Duration;

use runner_launch::recovery::{Programs, Staging, check_service};
use runner_recovery::{LocalMember, Phase, Recovery, RecoveryJournal, Request, Snapshot, Survey, describe_risks};

use self::member::{KnownMember, connect};
use self::output::{Messages, print_outcome};
use super::cluster_args::TrustArgs;
use super::confirm::confirmed;
use super::context::{CommandResult, Context};
use super::exit_status::ExitStatus;
use super::paths::absolute;
use super::signals;
use super::state_dir::{MemberState, StateArgs, StateDir};
use super::urls::endpoint;
use crate::clock;
use crate::pipeline::{Failure, Running};

mod member;
mod output;

pub(super) use member::adopt_restored;

/// How long each start of etcd may take, unless the operator says otherwise.
const START_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// Arguments of `runner recover`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(super) struct Args {
    /// Restore this snapshot instead of using the member's own data
    #[arg(long, value_name = "FILE")]
    snapshot: Option<PathBuf>,
    /// What is added to the snapshot's revision; it must exceed the number of writes since the snapshot
    #[arg(long, value_name = "COUNT", default_value_t = 1_000_000_000, requires = "snapshot")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1_000_000_000_000_000))]
    bump_revision: u64,
    /// Go on although a member that answers has newer data
    #[arg(long)]
    ignore_newer: bool,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// The etcd program that prepares the data [default: the member's own]
    #[arg(long, value_name = "FILE")]
    etcd: Option<PathBuf>,
    /// The program that restores the snapshot [default: etcdutl beside etcd, or in PATH]
    #[arg(long, value_name = "FILE", requires = "snapshot")]
    etcdutl: Option<PathBuf>,
    /// Time for each start of etcd [default: 5m]
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, help_heading = "Limits")]
    start_timeout: Option<Duration>,
    /// Client URLs to ask for a quorum, besides those of the members that this node knows
    #[arg(long, env = "ETCDCTL_ENDPOINTS", value_delimiter = ',', value_name = "URL", help_heading = "Cluster")]
    endpoints: Vec<String>,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
Only if a majority of the voters has lost its data for good, and on one node only:
  runner recover
  runner recover --snapshot backup.db

It refuses while a member that it can reach has a quorum or newer data. Otherwise it says what \
would be lost, and asks. It keeps the old data, and ends with the steps that bring the other nodes \
back. If it is killed, run it again.";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let snapshot = args.snapshot.clone().map(|path| Snapshot::describe(absolute(path), args.bump_revision));
    let timeout = args.start_timeout.unwrap_or(START_TIMEOUT);
    if let Some(state) = find_unfinished(&folder, args.name.as_deref())? {
        let (journal, recovery) = open_unfinished(&state)?;
        if recovery.request.snapshot != snapshot {
            let mut failure = recovery.refuse_other_command();
            failure.message.push_str(", and it began with other data");
            return Err(failure);
        }
        return continue_recovery(&state, &journal, recovery, timeout, context).await;
    }

    let known = KnownMember::find(&folder, args.name.clone(), args.trust.clone(), context)?;
    let state = folder.member(&known.plan.name);
    let no_join_meanwhile = state.journal()?;
    let journal = RecoveryJournal::lock(state.folder())?;
    let local = connect(&known.plan, &known.setup)?;
    if let Some(done) = Recovery::find_repeated(state.folder(), &local, snapshot.as_ref()).await? {
        print_outcome(&done, false, context)?;
        return Ok(ExitStatus::Success);
    }

    let urls = args.endpoints.iter().filter(|url| !url.trim().is_empty());
    let endpoints = urls.map(|url| endpoint(url, known.is_insecure)).collect::<Result<_, _>>()?;
    let request = Request { snapshot, ignores_newer: args.ignore_newer, endpoints };
    let recovery = propose(&args, known, &local, request, &journal, context).await?;
    drop(no_join_meanwhile);
    continue_recovery(&state, &journal, recovery, timeout, context).await
}

/// Returns the folder of the member whose recovery is unfinished, if there is one.
pub(super) fn find_unfinished(folder: &StateDir, name: Option<&str>) -> Result<Option<MemberState>, Failure> {
    for member in folder.members_with_recoveries().iter().filter(|member| name.is_none_or(|name| name == *member)) {
        let state = folder.member(member);
        if Recovery::find_unfinished(state.folder())?.is_some() {
            return Ok(Some(state));
        }
    }
    Ok(None)
}

/// Continues an unfinished recovery.
pub(super) async fn resume(state: &MemberState, context: &Context) -> CommandResult {
    let (journal, recovery) = open_unfinished(state)?;
    continue_recovery(state, &journal, recovery, START_TIMEOUT, context).await
}

/// Undoes an unfinished recovery.
pub(super) async fn roll_back(state: &MemberState, context: &Context) -> CommandResult {
    let (journal, mut recovery) = open_unfinished(state)?;
    let local = connect(&recovery.plan, &recovery.setup)?;
    runner_recovery::roll_back(&local, &journal, &mut recovery).await?;
    print_outcome(&recovery, true, context)?;
    Ok(ExitStatus::Success)
}

fn open_unfinished(state: &MemberState) -> Result<(RecoveryJournal, Recovery), Failure> {
    let journal = RecoveryJournal::lock(state.folder())?;
    let recovery = Recovery::find_unfinished(state.folder())?;
    Ok((journal, recovery.ok_or_else(|| Failure::bad_input("another runner process has just ended the recovery"))?))
}

/// Makes all checks, asks the operator, and writes the journal of a new recovery.
async fn propose(
    args: &Args,
    known: KnownMember,
    local: &LocalMember,
    request: Request,
    journal: &RecoveryJournal,
    context: &Context,
) -> Result<Recovery, Failure> {
    let installation = &local.installation;
    let snapshot = request.snapshot.as_ref().map(|snapshot| snapshot.path.as_path());
    let survey = Survey::take(local, &request, &known.remembered, 0).await?;
    request.snapshot.as_ref().map_or(Ok(()), Snapshot::verify).map_err(Failure::bad_input)?;
    check_service(installation).map_err(Failure::bad_input)?;
    Staging::of(installation).check_room(snapshot).await.map_err(Failure::bad_input)?;
    let find_programs = || Programs::find(installation, args.etcd.as_deref(), args.etcdutl.as_deref(), snapshot.is_some());
    find_programs().await.map_err(Failure::bad_input)?;

    for line in describe_risks(&survey, &request) {
        context.printer.say(&context.printer.stderr.style.clean(&line));
    }
    match args.yes.then_some(true).or_else(|| confirmed(context, "Make the new cluster?")) {
        Some(true) => {}
        Some(false) => return Err(Failure::bad_input("not recovered; nothing was changed")),
        None => {
            return Err(Failure::bad_input("not recovered: there is no terminal to ask on")
                .hint("if all of the above is meant, give --yes"));
        }
    }

    // A pod may have been restarted while the operator read.
    let programs = find_programs().await.map_err(Failure::bad_input)?;
    let programs = programs.secure(&journal.renew_work_folder()?).map_err(Failure::bad_input)?;
    let former_members = survey.list_former_members();
    let mut plan = known.plan;
    plan.endpoints.extend(former_members.iter().flat_map(|member| member.client_urls.clone()));
    let mut recovery = Recovery {
        plan,
        setup: known.setup,
        request,
        member: survey.own_member().clone(),
        former_members,
        source_index: survey.source_index,
        was_running: installation.launcher().running().await == Running::Yes,
        programs,
        new_identity: None,
        phase: Phase::Preparing,
        started_at: clock::now(),
        updated_at: clock::now(),
        old_data: Vec::new(),
    };
    journal.write(&mut recovery, Phase::Preparing)?;
    Ok(recovery)
}

async fn continue_recovery(
    state: &MemberState,
    journal: &RecoveryJournal,
    mut recovery: Recovery,
    timeout: Duration,
    context: &Context,
) -> CommandResult {
    let local = connect(&recovery.plan, &recovery.setup)?;
    let interrupt = signals::listen(context.printer);
    runner_recovery::run(&local, journal, &mut recovery, timeout, &interrupt, &Messages { state, context }).await?;
    print_outcome(&recovery, true, context)?;
    Ok(ExitStatus::Success)
}
