//! `runner start`

use std::time::Duration;

use runner_core::serving::wait_until_serving;

use super::context::{CommandResult, Context, Output};
use super::exit_status::ExitStatus;
use super::installed::forbid_bootstraps;
use super::recover::adopt_restored;
use super::run_config::RunConfig;
use super::signals;
use super::state_dir::StateArgs;
use crate::cluster::Cluster;
use crate::launch::PodRestart;
use crate::pipeline::{DataDir, Failure, FromData, JoinPlan, JournalState, Launcher, Outcome, Running, start_from_data};

/// Arguments of `runner start`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    #[command(flatten)]
    state: StateArgs,
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// The data directory holds a snapshot that was restored by hand: take it as this node's member
    #[arg(long)]
    restored: bool,
    /// Time for the member to serve a read; after it, the member keeps running and waits for the other members
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, default_value = "10s", help_heading = "Limits")]
    start_timeout: Duration,
}

const EXAMPLES: &str = "\
After a power cut of all nodes, run this on each of them:
  runner start

It needs no quorum: it starts the member from this node's data, unless another member that it can \
reach says that the member was replaced, and changes nothing in the cluster.

If a majority of the voters has lost its data for good, see `runner recover`.";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let name = folder.the_member(args.name)?;
    let state = folder.member(&name);
    if args.restored {
        adopt_restored(&state, context)?;
    }
    let held = state.member_journal()?;
    let journal = &held.journal;
    let (plan, run_config) = RunConfig::of_journal(journal)?;
    forbid_bootstraps(&state, (&plan, &run_config), PodRestart::IfSafe, context).await;
    let cluster = run_config.cluster_without_quorum()?;
    let printer = context.printer;
    let launcher = run_config.launcher.build(None, move |text| printer.say(&text));
    let is_started = from_data(&*launcher, &*cluster, &plan, journal.state()).await?;
    match is_started {
        true => context.printer.say(&format!("started {name} from its data in {}", launcher.data_dir_path().display())),
        false => context.printer.say(&format!("{name} is already running")),
    }
    let interrupt = signals::listen(context.printer);
    let client = plan.client_urls.first().cloned().unwrap_or_default();
    match wait_until_serving(&*launcher, &*cluster, &client, args.start_timeout, &interrupt).await {
        Ok(()) => context.printer.say(&format!("{name} serves at {client}")),
        Err(failure) if failure.outcome == Outcome::TimedOut && launcher.running().await != Running::Yes => {
            context.printer.print_warning(&format!("{name} is not running yet: {}", failure.hints.join("; ")));
        }
        Err(failure) if failure.outcome == Outcome::TimedOut => {
            context
                .printer
                .say(&format!("{name} is running, and serves once a majority of its cluster's members is running"));
        }
        Err(failure) if failure.outcome == Outcome::Interrupted => return Err(failure),
        Err(failure) => {
            return Err(failure.hint("if it was removed, or its cluster was recovered without it, run `runner leave`"));
        }
    }
    if context.global.output == Output::Json {
        let _ = context.printer.data(&serde_json::json!({ "name": name, "changed": is_started }).to_string());
    }
    Ok(ExitStatus::Success)
}

/// Starts the member from its data. Returns false if it runs already, and fails with the reason if it must not start.
pub(super) async fn from_data(
    launcher: &dyn Launcher,
    cluster: &dyn Cluster,
    plan: &JoinPlan,
    state: &JournalState,
) -> Result<bool, Failure> {
    let (path, name) = (launcher.data_dir_name(), &plan.name);
    let refused = |message: String, hint: &str| Err(Failure::new(Outcome::CheckRefused, message).hint(hint));
    match start_from_data(launcher, cluster, plan, state).await? {
        FromData::Started => Ok(true),
        FromData::Runs => Ok(false),
        FromData::NoData(DataDir::Unknown) => {
            Err(Failure::bad_input("runner does not start this member: its launcher is external")
                .hint("start it as you did before"))
        }
        FromData::NoData(DataDir::Incomplete { what, .. }) => {
            Err(Failure::bad_input(format!("{path} holds {what}: {name} must not start without the rest"))
                .hint("if a disk of this node is not mounted, mount it, and run the same command again"))
        }
        FromData::NoData(_) if state.unfinished() => {
            Err(Failure::bad_input(format!("there is no member's data in {path}, and the join of {name} is unfinished"))
                .hint("if a disk of this node is not mounted, mount it first")
                .hint("`runner resume` continues the join, `runner rollback` undoes it"))
        }
        FromData::NoData(_) => {
            let text = format!("there is no member's data in {path}: runner cannot start a member from it");
            Err(Failure::bad_input(text)
                .hint("`runner status` shows whether the cluster still counts this member")
                .hint("if a disk is not mounted, mount it; if the data is lost for good, run `runner leave`, and join again")
                .hint("if no other voter is left, run `runner recover --snapshot FILE`"))
        }
        FromData::Others(theirs) => {
            let text = format!("{path} holds the data of member {}, not of {name}: not started", theirs.member_id);
            Err(Failure::new(Outcome::CheckRefused, text)
                .hint("if you have restored a snapshot there, run `runner start --restored`")
                .hint(
                    "otherwise leave its start to whatever set up that member; `runner rollback` closes an unfinished run",
                ))
        }
        FromData::Replaced(other) => {
            let text = format!("member {} ({}) now has {name}'s peer URL: not started", other.label(), other.id);
            refused(text, "that member has replaced the one in this data directory; `runner status` shows where it runs")
        }
    }
}
