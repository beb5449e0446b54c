//! `runner promote`

use runner_node::workflows::promote::{self, PromotionRequest};

use crate::cli::args::change::ChangeArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// Arguments of `runner promote`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The learner, by name or id
    member: String,
    /// Promote it in the place of this voter (a name or an id), which is down, and leaves the cluster permanently right before
    #[arg(long, value_name = "MEMBER")]
    replace: Option<String>,
    /// Do not ask before a voter is replaced
    #[arg(long, short, requires = "replace")]
    yes: bool,
    /// Only run the checks and the policy; change nothing, and call no notifier
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    promotion: ChangeArgs,
}

const EXAMPLES: &str = "\
The learner may run on any machine, and may have been added by any tool:
  runner promote cp-4 --endpoints https://10.0.0.1:2379
  runner promote cp-4 --replace cp-2 --endpoints https://10.0.0.1:2379

It becomes a voter once it has caught up, and has applied an entry that runner writes as a test. Until then, or until the voter that it replaces has left, Ctrl-C leaves everything as it is.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let request =
        PromotionRequest { who: &args.member, replaces: args.replace.as_deref(), yes: args.yes, is_dry_run: args.dry_run };
    Ok(promote::run(args.promotion.to_request()?, request, context).await?.into())
}
