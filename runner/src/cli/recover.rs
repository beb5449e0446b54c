//! `runner recover`

use std::path::PathBuf;
use std::time::Duration;

use runner_recovery::{GivenPrograms, Phase, Proposal, Recovery, RecoveryJournal, Request, Snapshot};

use self::member::{KnownMember, connect, use_connection};
use self::output::{Messages, print_outcome};
use super::cluster_args::TrustArgs;
use super::confirm::confirmed;
use super::context::{CommandResult, Context};
use super::exit_status::ExitStatus;
use super::paths::absolute;
use super::signals;
use super::state_dir::{MemberState, StateArgs, StateDir};
use super::urls::endpoint;
use crate::pipeline::Failure;

mod clues;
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
    /// What is added to the revision; it must exceed the number of writes that are lost. Without --snapshot, 0 adds nothing
    #[arg(long, value_name = "COUNT", default_value_t = 1_000_000_000)]
    #[arg(value_parser = clap::value_parser!(u64).range(0..=1_000_000_000_000_000))]
    bump_revision: u64,
    /// Go on although a member that runs has newer data, or may have
    #[arg(long)]
    ignore_newer: bool,
    /// The member that you have chosen among survivors whose data is equal or cannot be compared; every other node refuses
    #[arg(long, value_name = "NAME")]
    survivor: Option<String>,
    /// Go on although this member runs and cannot be asked, or works in another cluster; may be given several times
    #[arg(long = "ignore-member", value_name = "NAME")]
    ignored_members: Vec<String>,
    /// Do not ask; this accepts none of the risks that the other flags do
    #[arg(long, short)]
    yes: bool,
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// The etcd program that prepares the data [default: the member's own]
    #[arg(long, value_name = "FILE")]
    etcd: Option<PathBuf>,
    /// The program that restores the snapshot and raises the revision [default: etcdutl or etcdctl beside etcd, or etcdutl in
    /// PATH]
    #[arg(long, value_name = "FILE")]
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

It refuses while a member that it can reach has a quorum, has newer data, or cannot be asked. Otherwise it says what \
would be lost, and asks. It keeps the old data, and ends with the steps that bring the other nodes \
back. If it is killed, run it again.";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    if args.snapshot.is_some() && args.bump_revision == 0 {
        return Err(Failure::bad_input("--bump-revision must be at least 1 with --snapshot").hint("omit it"));
    }
    let folder = args.state.resolve(&context.defaults)?;
    let snapshot = args.snapshot.clone().map(|path| Snapshot::describe(absolute(path), args.bump_revision));
    let timeout = args.start_timeout.unwrap_or(START_TIMEOUT);
    if let Some(state) = find_unfinished(&folder, args.name.as_deref())? {
        let (journal, mut recovery) = open_unfinished(&state)?;
        if recovery.request.snapshot != snapshot {
            let mut failure = recovery.refuse_other_command();
            failure.message.push_str(", and it began with other data");
            return Err(failure);
        }
        use_connection(&mut recovery.setup, args.trust, context)?;
        return continue_recovery(&state, &journal, recovery, timeout, context).await;
    }

    let known = KnownMember::find(&folder, args.name.clone(), args.trust.clone(), context)?;
    let state = folder.member(&known.plan.name);
    let no_join_meanwhile = state.journal()?;
    let journal = RecoveryJournal::lock(state.folder())?;
    let local = connect(&known.plan, &known.setup)?;
    if let Some(done) = Recovery::find_repeated(state.folder(), &local, snapshot.as_ref()).await? {
        let settled = runner_recovery::settle(&local, &done, &Messages::new(&state, &done, context)).await?;
        print_outcome(&done, false, context)?;
        if snapshot.is_some() {
            context.printer.print_warning(
                "nothing was restored now, as this snapshot has been restored before; to give up the writes since then, copy the file \
                 to another name, and recover from that with --ignore-newer",
            );
        }
        return settled.map(|()| ExitStatus::Success);
    }

    let urls = args.endpoints.iter().filter(|url| !url.trim().is_empty());
    let request = Request {
        snapshot,
        ignores_newer: args.ignore_newer,
        endpoints: urls.map(|url| endpoint(url, known.is_insecure)).collect::<Result<_, _>>()?,
        survivor: args.survivor,
        ignored_members: args.ignored_members,
        revision_bump: args.bump_revision,
    };
    let clues = clues::collect(&state, &known, &context.defaults).await;
    let given = GivenPrograms { etcd: args.etcd, etcdutl: args.etcdutl };
    let proposal = Proposal::make(&local, request, given, &clues, &journal).await?;
    confirm(&proposal, args.yes, context)?;
    let recovery = proposal.accept(&local, &journal, known.setup).await?;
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
    let messages = Messages::new(state, &recovery, context);
    let ended = runner_recovery::roll_back(&local, &journal, &mut recovery).await;
    messages.write_record(&recovery, &ended);
    ended?;
    print_outcome(&recovery, true, context)?;
    Ok(ExitStatus::Success)
}

/// Closes an unfinished recovery that can no longer be undone, and starts nothing.
pub(super) async fn abandon(state: &MemberState, context: &Context) -> CommandResult {
    let (journal, mut recovery) = open_unfinished(state)?;
    let local = connect(&recovery.plan, &recovery.setup)?;
    let messages = Messages::new(state, &recovery, context);
    runner_recovery::abandon(&local, &journal, &mut recovery, &messages).await?;
    context.printer.say(&format!("closed the recovery: {} has the new data, and was not started", recovery.plan.name));
    for place in &recovery.old_data {
        context.printer.say(&format!("its old data is in {}; it holds the cluster's secrets", place.display()));
    }
    Ok(ExitStatus::Success)
}

fn open_unfinished(state: &MemberState) -> Result<(RecoveryJournal, Recovery), Failure> {
    let journal = RecoveryJournal::lock(state.folder())?;
    let recovery = Recovery::find_unfinished(state.folder())?;
    Ok((journal, recovery.ok_or_else(|| Failure::bad_input("another runner process has just ended the recovery"))?))
}

fn confirm(proposal: &Proposal, yes: bool, context: &Context) -> Result<(), Failure> {
    for line in &proposal.risks {
        context.printer.say(&context.printer.stderr.style.clean(line));
    }
    match yes.then_some(true).or_else(|| confirmed(context, "Make the new cluster?")) {
        Some(true) => Ok(()),
        Some(false) => Err(Failure::bad_input("not recovered; nothing was changed")),
        None => Err(Failure::bad_input("not recovered: there is no terminal to ask on")
            .hint("if all of the above is meant, give --yes")),
    }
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
    let messages = Messages::new(state, &recovery, context);
    let ended = runner_recovery::run(&local, journal, &mut recovery, timeout, &interrupt, &messages).await;
    messages.write_record(&recovery, &ended);
    if recovery.phase == Phase::Recovered {
        print_outcome(&recovery, true, context)?;
    }
    let commands = context.commands.for_run(&recovery.plan.client_urls, &member::read_config(&recovery.setup)?.trust);
    ended.map(|()| ExitStatus::Success).map_err(|failure| commands.complete_problem(&failure).ends(failure.outcome))
}
