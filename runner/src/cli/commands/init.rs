//! `runner init`

use std::path::PathBuf;
use std::time::Duration;

use runner_config::kubeadm::NodeKind;
use runner_core::pipeline::Failure;
use runner_core::terms::LauncherKind;
use runner_node::workflows::init;
use runner_node::workflows::init::Founding;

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
    let mut defaults = args.kubeadm.on_top_of(&context.defaults, NodeKind::Init, None, context).await?;
    args.trust.check()?;
    let plain = args.trust.plain();
    let member = args.member.resolve(&defaults, plain)?;
    let planned = &member.planned;
    if let Some(warning) = plain.warning() {
        context.printer.print_warning(warning);
    }
    let state = args.state.resolve(&defaults)?.member(&planned.name);
    init::refuse_unfinished(&state, planned)?;
    let kind = args.launcher.choose(&mut defaults, &state, &member.data_dir).await?;
    if kind == LauncherKind::External {
        return Err(Failure::bad_input("runner must start the first member of a cluster itself")
            .hint("pass --launcher process, static-pod or systemd"));
    }
    let pki = (!plain.all()).then(|| planned.require_hosts(args.trust.pki(&defaults)));
    let (chosen, notes) = args.launcher.resolve(kind, &defaults, &member, pki.as_ref(), state.log_file(), false)?;
    notes.iter().for_each(|note| context.printer.print_warning(&note.message));
    args.trust.check_ca(pki.as_ref())?;
    let founding = Founding {
        planned,
        state,
        chosen: chosen.clone(),
        pki,
        cacert: args.trust.cacert.clone(),
        trust: &|| args.trust.trust(&defaults),
        limits: defaults.to_run_limits(),
        start_timeout: args.start_timeout,
        current_data: args.from_data,
        is_dry_run: args.dry_run,
    };
    let is_started = init::run(founding, context).await?;
    chosen.check_applied(&args.member.etcd_arg)?;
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
