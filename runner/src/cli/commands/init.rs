//! `runner init`

use std::path::PathBuf;
use std::time::Duration;

use runner_node::request::init::{InitRequest, Initialized};

use crate::cli::args::cluster::TrustArgs;
use crate::cli::args::kubeadm::KubeadmArgs;
use crate::cli::args::launcher::{LauncherArgs, hide_external};
use crate::cli::args::member::MemberArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::output::print_dry_run;

/// Arguments of `runner init`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("launcher", hide_external))]
pub(crate) struct Args {
    /// Only run the checks; change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    kubeadm: KubeadmArgs,
    #[command(flatten)]
    member: MemberArgs,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    launcher: LauncherArgs,
    /// If the member's unit or manifest is lost: confirms that this data directory has its current data
    #[arg(long, value_name = "DIR", help_heading = "A lost unit or manifest")]
    from_data: Option<PathBuf>,
    /// Time for the member to serve its first read
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, default_value = "1m", help_heading = "Limits")]
    start_timeout: Duration,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let request = InitRequest {
        kubeadm: args.kubeadm.to_request(),
        member: args.member.to_request(),
        trust: args.trust.to_request(),
        launcher: args.launcher.to_request(),
        state_dir: args.state.get_given(),
        current_data: args.from_data,
        start_timeout: args.start_timeout,
        is_dry_run: args.dry_run,
    };
    let Initialized { planned, is_started } = request.run(context).await?;
    if args.dry_run {
        return Ok(print_dry_run("the checks would accept this node now; nothing was changed", context));
    }

    let data = match context.global.output {
        Output::Text => planned.client_urls.first().cloned().unwrap_or_default(),
        Output::Json => serde_json::json!({
            "name": planned.name, "clientUrls": planned.client_urls, "peerUrls": planned.peer_urls,
            "changed": is_started,
        })
        .to_string(),
    };
    let _ = context.printer.data(&data);
    Ok(ExitStatus::Success)
}
