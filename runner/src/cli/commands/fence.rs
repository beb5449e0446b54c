//! `runner fence`

use runner_node::request::trust::TrustRequest;
use runner_node::workflows::fence;

use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// Arguments of `runner fence`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
runner's package runs this as runner-fence.service. Without the package, run it as a service on each node whose etcd is a static pod \
or another tool's unit:
  runner fence

When etcd exits because a cluster has removed its member, the command writes a file into the data directory that keeps etcd from starting. \
It reads only this node's files and logs, and never stops an etcd that runs.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let connection = |stored: Option<&_>| TrustRequest::default().merge(stored, &context.defaults);
    fence::run(&folder, &connection, context).await
}
