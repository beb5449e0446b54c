//! `runner join`

use runner_core::Failure;
use runner_core::terms::Outcome;
use runner_core::workflow::JoinRole;
use runner_launch::MemberExit;
use runner_node::member::launcher::ChosenLauncher;
use runner_node::member::process::supervise;

use crate::cli::args::join::JoinArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::signals;

/// Arguments of `runner join`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    join: JoinArgs,
    /// After the join, stay in the foreground as the member's parent and exit when it exits; for a process supervisor
    #[arg(long, help_heading = "Member")]
    supervise: bool,
    /// Leave the member a learner, which keeps up and has no vote until `runner promote`
    #[arg(long, help_heading = "Member", conflicts_with = "mark_control_plane")]
    standby: bool,
    /// Only run the checks and the policy; change nothing, and call no notifier
    #[arg(long, help_heading = None)]
    dry_run: bool,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let mut request = args.join.to_request()?;
    if args.supervise && !request.launcher.default_to_process(&context.defaults) {
        return Err(Failure::bad_input("--supervise works only with --launcher process")
            .hint("omit --supervise: with any other launcher, whatever starts the member also keeps it running"));
    }
    request.warn_if_insecure(context);
    let mut prepared = request.prepare(!args.dry_run, &context.defaults, context).await?;
    if args.standby {
        prepared.join.role = JoinRole::Standby;
    }
    if args.dry_run {
        return Ok(prepared.dry_run(context).await?.into());
    }
    let outcome = prepared.execute(context).await?;
    if let (Outcome::Joined | Outcome::StandingBy, true, ChosenLauncher::Process(config)) =
        (outcome, args.supervise, prepared.setup.launcher)
    {
        signals::hand_over();
        context.printer.say("staying in the foreground until the member ends");
        let ended = supervise(config).await?;
        context.printer.say(match ended {
            MemberExit::Code(0) | MemberExit::Unknown => "the member has exited",
            MemberExit::Code(_) | MemberExit::Signal(_) => "the member has exited with an error or was killed by a signal",
        });
    }
    Ok(outcome.into())
}
