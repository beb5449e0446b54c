//! `runner start`

use std::path::PathBuf;
use std::time::Duration;

use runner_node::request::trust::TrustRequest;
use runner_node::workflows::start::{self, StartOrder};

use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner start`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    #[command(flatten)]
    state: StateArgs,
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// The data directory holds a snapshot that was restored by hand: take it as this node's member
    #[arg(long)]
    restored: bool,
    /// Start a member that a recovery has removed by mistake; refused while the recovered cluster answers
    #[arg(long, conflicts_with = "restored")]
    unfence: bool,
    /// A member, by name or id, that is not asked; use it only under the condition in a refusal's hint; may be repeated
    #[arg(long, value_name = "NAME")]
    ignore_member: Vec<String>,
    /// The directory with the member's current data
    #[arg(long, value_name = "DIR", help_heading = "A lost unit or manifest")]
    from_data: Option<PathBuf>,
    /// The etcd image for the new manifest, if etcd was upgraded since the join
    #[arg(long, value_name = "IMAGE", help_heading = "A lost unit or manifest")]
    image: Option<String>,
    /// The version of etcd in that image, if its tag does not show it
    #[arg(long, value_name = "VERSION", requires = "image", help_heading = "A lost unit or manifest")]
    etcd_version: Option<String>,
    /// Time for the member to serve a read; after it, the member keeps running and waits for the other members
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, default_value = "10s", help_heading = "Limits")]
    start_timeout: Duration,
}

const EXAMPLES: &str = "\
After a power cut of all nodes, run this on each of them:
  runner start

It needs no quorum, and changes nothing in the cluster. It refuses if the member was replaced, or if \
another member's node runs a different cluster.

If a majority of the voters has permanently lost its data, see `runner recover`.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let connection = |stored: Option<&_>| TrustRequest::default().merge(stored, &context.defaults);
    let order = StartOrder {
        name: args.name,
        is_restored: args.restored,
        unfences: args.unfence,
        current_data: args.from_data,
        image: args.image,
        etcd_version: args.etcd_version,
        ignored_members: args.ignore_member,
        timeout: args.start_timeout,
        connection: &connection,
    };
    let (name, is_started) = start::run(&folder, order, context).await?;
    if context.global.output == Output::Json {
        let _ = context.printer.data(&serde_json::json!({ "name": name, "changed": is_started }).to_string());
    }
    Ok(ExitStatus::Success)
}
