//! `runner resume` and `runner rollback`

use runner_core::Failure;
use runner_node::workflows::resume::WhichRun;
use runner_node::workflows::{recover, resume};

use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::policy::ResumedPolicyArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::recovery::{print_ending, print_outcome};

/// Arguments of `runner resume` and `runner rollback`: which run they are about.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    state: StateArgs,
    /// The name of the run's member; needed only if this node has several unfinished runs
    #[arg(long)]
    name: Option<String>,
    /// Client URLs of the cluster to try first, before those that the run began with and those that it has found since
    #[arg(long, value_delimiter = ',', value_name = "URL", help_heading = "Cluster")]
    endpoints: Vec<String>,
    #[command(flatten)]
    departure: DepartureArgs,
}

/// Arguments of `runner resume`.
#[derive(Debug, clap::Args)]
pub(crate) struct ResumeArgs {
    #[command(flatten)]
    which: Args,
    #[command(flatten)]
    policy: ResumedPolicyArgs,
}

impl Args {
    fn resolve(self, context: &Context) -> Result<WhichRun, Failure> {
        Ok(WhichRun {
            folder: self.state.resolve(&context.defaults)?,
            name: self.name,
            endpoints: self.endpoints,
            ignores_api_endpoint: self.departure.ignore_api_endpoint,
        })
    }
}

pub(crate) async fn resume(args: ResumeArgs, context: &Context) -> CommandResult {
    let which = args.which.resolve(context)?;
    match recover::find_unfinished(&which.folder, which.name.as_deref())? {
        Some(state) => print_ending(recover::resume(&state, context).await?, context),
        None => Ok(resume::run(&which, Some(args.policy.into()), context).await?.into()),
    }
}

/// Arguments of `runner rollback`.
#[derive(Debug, clap::Args)]
pub(crate) struct RollbackArgs {
    #[command(flatten)]
    which: Args,
    /// Close the run without undoing it, only for a cluster that is permanently lost: the member, if it still exists,
    /// stays as it is. Also closes a recovery that can no longer be undone
    #[arg(long)]
    abandon: bool,
}

pub(crate) async fn rollback(args: RollbackArgs, context: &Context) -> CommandResult {
    let which = args.which.resolve(context)?;
    match (recover::find_unfinished(&which.folder, which.name.as_deref())?, args.abandon) {
        (Some(state), true) => recover::abandon(&state, context).await?,
        (Some(state), false) => print_outcome(&recover::roll_back(&state, context).await?, true, context)?,
        (None, true) => resume::abandon(&which, context)?,
        (None, false) => return Ok(resume::run(&which, None, context).await?.into()),
    }
    Ok(ExitStatus::Success)
}
