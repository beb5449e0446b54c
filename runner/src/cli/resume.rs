//! `runner resume` and `runner rollback`

use runner_core::close::{self, NodeFiles as _};

use super::builtins;
use super::context::{CommandResult, Context};
use super::execution::execute_run;
use super::exit_status::ExitStatus;
use super::policy_args::ResumedPolicyArgs;
use super::profile_rules;
use super::recover;
use super::reset::{RunFiles, print_notice};
use super::resumed_policy::{self, GivenPolicy};
use super::run_config::RunConfig;
use super::state_dir::{MemberState, StateArgs, StateDir};
use super::urls::endpoint;
use crate::Problem;
use crate::launch::UNFINISHED;
use crate::pipeline::{Failure, JournalState, Operation};

/// Arguments of `runner resume` and `runner rollback`: which run they are about.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    state: StateArgs,
    /// The name of the run's member; needed only if this node has several unfinished runs
    #[arg(long)]
    name: Option<String>,
    /// Client URLs of the cluster to try first, before those that the run began with and those that it has found since
    #[arg(long, value_delimiter = ',', value_name = "URL", help_heading = "Cluster")]
    endpoints: Vec<String>,
}

/// Arguments of `runner resume`.
#[derive(Debug, clap::Args)]
pub(super) struct ResumeArgs {
    #[command(flatten)]
    which: Args,
    #[command(flatten)]
    policy: ResumedPolicyArgs,
}

pub(super) async fn resume(args: ResumeArgs, context: &Context) -> CommandResult {
    match find_recovery(&args.which, context)? {
        Some(state) => recover::resume(&state, context).await,
        None => run(args.which, Some(args.policy.into()), context).await,
    }
}

fn find_recovery(args: &Args, context: &Context) -> Result<Option<MemberState>, Failure> {
    recover::find_unfinished(&args.state.resolve(&context.defaults)?, args.name.as_deref())
}

/// Arguments of `runner rollback`.
#[derive(Debug, clap::Args)]
pub(super) struct RollbackArgs {
    #[command(flatten)]
    which: Args,
    /// Close the run without undoing it, only for a cluster that is permanently lost: the member, if it still exists,
    /// stays as it is. Also closes a recovery that can no longer be undone
    #[arg(long)]
    abandon: bool,
}

pub(super) async fn rollback(args: RollbackArgs, context: &Context) -> CommandResult {
    match (find_recovery(&args.which, context)?, args.abandon) {
        (Some(state), true) => recover::abandon(&state, context).await,
        (Some(state), false) => recover::roll_back(&state, context).await,
        (None, true) => abandon(args.which, context),
        (None, false) => run(args.which, None, context).await,
    }
}

fn abandon(args: Args, context: &Context) -> CommandResult {
    let (name, state) = chosen(&args, context)?;
    let mut journal = state.unfinished_journal()?;
    let discard_copy = |state: &JournalState| {
        let config = RunConfig::of_state(state).map_err(|failure| failure.problem);
        config.and_then(|(_, config)| RunFiles(&config).discard_copy(state)).map_err(|problem| {
            Problem::new(problem.message).hint(format!("remove `{UNFINISHED}` in the member's data directory"))
        })
    };
    close::abandon(&mut journal, &name, discard_copy, &|notice| print_notice(context.printer, notice))?;
    Ok(ExitStatus::Success)
}

/// Finds the run by its member's name. Refuses a name without a run, as opening its journal would create one.
fn chosen(args: &Args, context: &Context) -> Result<(String, MemberState), Failure> {
    let folder = args.state.resolve(&context.defaults)?;
    let name = match &args.name {
        Some(name) => name.clone(),
        None => only_one(&folder)?,
    };
    let state = folder.member(&name);
    if !state.journal_path().is_file() {
        return Err(Failure::bad_input(format!("there is no run of {name} in {}", folder.path.display())));
    }
    Ok((name, state))
}

/// Resumes the run with what the command says about its policy, or without that undoes the run.
async fn run(args: Args, policy: Option<GivenPolicy>, context: &Context) -> CommandResult {
    let operation = if policy.is_some() { Operation::Resume } else { Operation::Rollback };
    let (_, state) = chosen(&args, context)?;
    let mut journal = state.unfinished_journal()?;
    let (mut plan, mut run_config) = RunConfig::of_journal(&journal)?;
    builtins::restore_versions(&mut run_config.plugins, state.folder(), context.printer);
    let given: Result<Vec<_>, _> = args.endpoints.iter().map(|e| endpoint(e, run_config.trust.insecure)).collect();
    plan.endpoints.splice(0..0, given?);
    let judged = journal.state().promoted || journal.state().undo_intended;
    if operation == Operation::Resume && !judged {
        profile_rules::check_resumed(&context.defaults, &run_config.plugins)?;
    }
    if let Some(lost) = run_config.trust.lost() {
        let notify = |notice| print_notice(context.printer, notice);
        let files = RunFiles(&run_config);
        return Ok(close::close_without_certificate(operation, &lost, &plan, &mut journal, &files, &notify).await?.into());
    }
    match policy {
        Some(policy) => resumed_policy::apply(policy, &mut run_config, journal.state(), &context.defaults)?,
        None => run_config = run_config.without_absent(&context.defaults.distribution, context.printer),
    }
    Ok(execute_run(operation, plan, &run_config, journal, &state, context).await?.into())
}

/// Returns the only member with an unfinished run.
fn only_one(state: &StateDir) -> Result<String, Failure> {
    let mut unfinished = Vec::new();
    for name in state.members() {
        // A journal that cannot be read is an error, as its run may be unfinished.
        if state.member(&name).peek()?.is_some_and(|seen| seen.state.unfinished()) {
            unfinished.push(name);
        }
    }
    match unfinished.as_slice() {
        [name] => Ok(name.clone()),
        [] => Err(Failure::bad_input(format!("no run in {} is unfinished", state.path.display()))
            .hint("there is nothing to resume or to undo; `runner status` shows the members")),
        names => {
            Err(Failure::bad_input(format!("several runs are unfinished: {}", names.join(", ")))
                .hint("choose one with --name"))
        }
    }
}
