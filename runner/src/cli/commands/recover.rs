//! `runner recover`

use std::path::PathBuf;
use std::time::Duration;

use runner_core::Failure;
use runner_core::diagnosis::USUAL_BUMP;
use runner_node::member::installer::Installer;
use runner_node::workflows::recover;
use runner_node::workflows::recover::Order;
use runner_policy::paths::absolute;
use runner_recovery::{GivenPrograms, Proposal, Request, Snapshot};

use crate::cli::args::cluster::TrustArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::print::confirm::confirmed;
use crate::cli::print::output::print_dry_run;
use crate::cli::print::recovery::print_ending;

/// Arguments of `runner recover`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Restore this snapshot instead of using the member's own data
    #[arg(long, value_name = "FILE")]
    snapshot: Option<PathBuf>,
    /// Make a separate copy, as for a drill: the snapshot's cluster goes on working, and none of its members is stopped
    #[arg(long, requires = "snapshot")]
    copy: bool,
    /// What is added to the revision; it must exceed the number of writes that are lost. Without --snapshot, 0 adds nothing and needs no etcdutl
    #[arg(long, value_name = "COUNT", default_value_t = USUAL_BUMP)]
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
    /// Go on although the member has keys of etcd's v2 API, which are lost
    #[arg(long)]
    drop_v2_keys: bool,
    /// Do not ask; this accepts none of the risks that the other flags do
    #[arg(long, short)]
    yes: bool,
    /// Only run the checks, and show what would be lost; change nothing
    #[arg(long)]
    dry_run: bool,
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
Only if a majority of the voters has permanently lost its data, and on one node only:
  runner recover
  runner recover --snapshot backup.db

It refuses while a member that it can reach has a quorum, has newer data, or cannot be asked. Otherwise it says what \
would be lost, and asks. Old members stop when they reach this node, even with newer writes. It keeps the old data, and ends with the steps that bring the other nodes \
back. If it is killed, run it again.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    if args.snapshot.is_some() && args.bump_revision == 0 {
        return Err(Failure::bad_input("--bump-revision must be at least 1 with --snapshot").hint("omit it"));
    }
    let folder = args.state.resolve(&context.defaults)?;
    let snapshot = args.snapshot.clone().map(|path| Snapshot::describe(absolute(path), args.bump_revision));
    let trust = args.trust.to_request();
    trust.check()?;
    if let Some(kubeadm @ Installer::Kubeadm) = Installer::detect(&context.defaults) {
        context.renderer.defer_to(kubeadm);
    }
    let order = Order {
        name: args.name,
        request: Request {
            snapshot,
            ignores_newer: args.ignore_newer,
            endpoints: args.endpoints,
            survivor: args.survivor,
            ignored_members: args.ignored_members,
            revision_bump: args.bump_revision,
            is_copy: args.copy,
            drops_v2_keys: args.drop_v2_keys,
        },
        programs: GivenPrograms { etcd: args.etcd, etcdutl: args.etcdutl },
        start_timeout: args.start_timeout,
        connection: &|stored| trust.merge(stored, &context.defaults),
        is_dry_run: args.dry_run,
        confirm: &|proposal| confirm(proposal, args.yes || args.dry_run, context),
    };
    match recover::run(&folder, order, context).await? {
        Some(ending) => print_ending(ending, context),
        None => Ok(print_dry_run("the checks would accept the recovery now; nothing was changed", context)),
    }
}

fn confirm(proposal: &Proposal, yes: bool, context: &Context) -> Result<(), Failure> {
    proposal.warnings.iter().for_each(|warning| context.print_warning(warning));
    proposal.summary.iter().for_each(|line| context.say_cleaned(line));
    match yes.then_some(true).or_else(|| confirmed("Make the new cluster?")) {
        Some(true) => Ok(()),
        Some(false) => Err(Failure::bad_input("not recovered; nothing was changed")),
        None => Err(Failure::bad_input("not recovered: there is no terminal to ask on")
            .hint("if all of the above is meant, pass --yes")),
    }
}
