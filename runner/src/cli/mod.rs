//! The command line, which turns arguments into objects, runs them and prints the result.

use std::io::IsTerminal;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use runner_core::Failure;
use runner_policy::defaults::Defaults;
use runner_policy::distribution::Edition;
use runner_report::{ColorChoice, Printer};
use tracing_subscriber::EnvFilter;

use self::args::kubeadm_line;
use self::commands::{
    alerts, certs, check, demo, explain, fence, history, init, join, kubeadm, kubeadm_join, leave, plan, plugin, policy,
    profile, promote, rbac, recover, reference, remove, replace, report, resume, runs, snapshot, start, status, watch,
};
use self::help::{habits, long_help, program_name, short_help};
use self::invocation::context::{CommandResult, Context, Global};
use self::invocation::renderer::CommandRenderer;
use self::invocation::telemetry::{self, Telemetry};
use self::invocation::{active_profile, core_files};
use self::print::failure::{FailurePrinter, print_usage_json};

mod args;
mod commands;
mod help;
mod host;
mod invocation;
mod print;

/// The environment variable for `--profile`.
const PROFILE_VARIABLE: &str = "RUNNER_PROFILE";

/// Changes the members of a Kubernetes control plane's etcd safely.
///
/// A new member starts as a learner without a vote, and is promoted once it has caught up. If anything fails before the
/// promotion, the join is undone. runner also replaces and removes members, and recovers a lost quorum. Your own rules
/// and WebAssembly plugins decide whether a change may start, when a learner may vote, and who is notified.
#[derive(Debug, Parser)]
#[command(name = "runner", version, after_long_help = EXIT_STATUS, mut_subcommands = telemetry::add_metrics_file)]
pub(crate) struct Cli {
    /// The subcommand.
    #[command(subcommand)]
    command: Command,

    #[command(flatten)]
    global: Global,

    /// The distribution's profile, a TOML file [default: /etc/runner/profile.toml, if it exists]
    #[arg(long, value_name = "FILE", env = PROFILE_VARIABLE, global = true)]
    profile: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Start the first member of a new cluster on this node, with a private CA and certificates
    Init(Box<init::Args>),
    /// Join this node's member to a cluster: learner, start, sync, promote, verify
    Join(Box<join::Args>),
    /// Join this node to a kubeadm cluster's control plane: `kubeadm join` with etcd's member joined by runner
    KubeadmJoin(Box<kubeadm_join::Args>),
    /// Stand in for kubeadm, for tools that call it: a control-plane join becomes `kubeadm-join`
    Kubeadm(kubeadm::Args),
    /// Promote a learner that runs already to a voter, once it has caught up
    Promote(Box<promote::Args>),
    /// Promote learners as soon as they are ready, until it is stopped
    Watch(Box<watch::Args>),
    /// Remove a member from the cluster permanently, unless the cluster would stop
    Remove(Box<remove::Args>),
    /// Take this node out of its cluster: remove its member, stop its etcd permanently and move its data aside
    Leave(Box<leave::Args>),
    /// Join this node's member in the place of another one, which leaves permanently
    Replace(Box<replace::Args>),
    /// Check whether a join would be accepted now; changes nothing
    Check(Box<check::Args>),
    /// Predict how etcd answers a membership change and why, and which losses the cluster survives afterwards; changes
    /// nothing
    Plan(plan::Args),
    /// Save the cluster's database in a file, for `etcdutl snapshot restore`
    Snapshot(snapshot::Args),
    /// Show the cluster's members, what is wrong and what to do, and this node's unfinished runs
    #[command(visible_alias = "members")]
    Status(status::Args),
    /// Show who has changed the cluster's members and policies, and when
    History(history::Args),
    /// Say what a code or an exit status means, and what to do
    Explain(explain::Args),
    /// Start this node's member from its existing data after a reboot or a power cut; needs no quorum
    Start(start::Args),
    /// Make a cluster of one voter on this node, from its data or a snapshot, after the quorum is permanently lost
    Recover(Box<recover::Args>),
    /// Keep this node's member stopped once a cluster has removed it; runs until it is ended
    Fence(fence::Args),
    /// Resume an interrupted run
    Resume(resume::ResumeArgs),
    /// Undo an interrupted run
    Rollback(resume::RollbackArgs),
    /// List the runs of this node: when, what, and how each ended
    Runs(runs::Args),
    /// Write the report of a run as one HTML page, for a change ticket
    Report(report::Args),
    /// Renew the certificates that runner issued on this node
    #[command(subcommand)]
    Certs(certs::Command),
    /// Run whole joins on this machine: a small cluster, a plugin of each role and a client that writes all the time
    Demo(demo::Args),
    /// Print the permissions that runner needs in Kubernetes, as manifests for `kubectl apply`
    Rbac(rbac::Args),
    /// Print alert rules for Prometheus, for the metrics of the watcher and of single runs
    Alerts(alerts::Args),
    /// Print a script that completes this program's commands and flags in a shell
    Completion(reference::CompletionArgs),
    /// Print the version
    Version,
    /// Write the manual pages of all commands to a directory, for packages
    Man(reference::ManArgs),
    /// Create, build, test, accept and publish plugins
    #[command(subcommand)]
    Plugin(plugin::Command),
    /// Check or test a policy file, or store one in the cluster
    #[command(subcommand)]
    Policy(policy::Command),
    /// Show the active defaults and profile, or check a profile file
    #[command(subcommand)]
    Profile(profile::Command),
}

const EXIT_STATUS: &str = "\
Exit status:
    0  done
    1  a bug in runner
    2  the arguments or files cannot be used; nothing was changed
    3  a plugin's test failed, or a replayed run gave different answers
    4  `status --check` found warnings
    5  `status --check` found errors
   10  a built-in check refused
   11  a plugin refused
   12  a plugin failed to answer
   13  the cluster (or a registry) could not be reached or read
   14  something took too long
   15  something failed
   16  stuck: an operator must act; the message says what to do
   17  overtaken: somebody else has taken over the node or removed the member; the run is closed
  130  interrupted; undone or resumable, as the message says

After 10 to 15 the members are as they were, unless the message says that a replaced member has left, or that a removal or a \
promotion was requested and may still take effect. The command `explain` says what to do.";

/// Parses the process's arguments, runs the command and returns its exit status.
///
/// Errors are printed here, once, to stderr: `error: …` and a line for each hint.
pub fn main() -> ExitCode {
    run(Edition::runner())
}

impl crate::Distribution {
    /// Parses the process's arguments, runs the command and returns its exit status, as runner's own `main` does.
    pub fn main(self) -> ExitCode {
        run(self.0)
    }
}

fn run(distribution: Edition) -> ExitCode {
    let words: Vec<_> = std::env::args_os().collect();
    if let Some(arguments) = kubeadm::find_arguments(&words) {
        return kubeadm::run(words[0].as_ref(), arguments, distribution.name()).unwrap_or_else(|failure| {
            CommandRenderer::named(distribution.name()).print_error(&failure, Printer::detect(ColorChoice::default()));
            ExitCode::from(failure.outcome.exit_status())
        });
    }

    // An unreadable profile is reported once the arguments are parsed. The help then shows the built-in defaults.
    let named = std::env::var_os(PROFILE_VARIABLE).map(PathBuf::from);
    let helpful = active_profile::defaults(&distribution, named)
        .unwrap_or_else(|_| Defaults { distribution: distribution.clone(), ..Defaults::built_in() });
    let mut command = command(&helpful);
    if short_help::is_requested() {
        command = short_help::shorten(command);
    } else if let Some(detail) = long_help::find_request() {
        command = long_help::arrange(command, detail);
    }
    let words = kubeadm_line::respell_verbosity(words);
    let matches = command.try_get_matches_from_mut(&words).unwrap_or_else(|mut error| {
        habits::add_tip(&mut error, &words, helpful.get_program_name());
        print_usage_json(&error, &words, &command);
        error.exit()
    });
    let cli = match Cli::from_arg_matches(&matches) {
        Ok(cli) => cli,
        Err(error) => error.exit(),
    };
    let printer = Printer::detect(cli.global.color);
    trace(cli.global.verbose);
    core_files::forbid();
    let defaults = active_profile::defaults(&distribution, cli.profile);
    let in_force = defaults.as_ref().unwrap_or(&helpful);
    command = command.name(leak_program_name(in_force));
    let renderer = CommandRenderer::new(&command, &matches, kubeadm_line::is_kubeadm_flag);
    let telemetry = Telemetry::new(&matches);
    let subcommand = matches.subcommand_name().unwrap_or_default().to_owned();
    let failures =
        FailurePrinter { printer, output: cli.global.output, subcommand, renderer: renderer.clone(), tally: Arc::default() };
    let failed = |error: &Failure| {
        failures.print(error);
        ExitCode::from(error.outcome.exit_status())
    };
    let defaults = defaults.and_then(|defaults| {
        args::cluster::refuse_passwords(&matches)?;
        if let Some(profile) = &defaults.profile {
            active_profile::refuse_banned(profile, &command, &matches)?;
        }
        Ok(defaults)
    });
    let defaults = match defaults {
        Ok(defaults) => defaults,
        Err(failure) => {
            telemetry.finish(failure.outcome.exit_status(), printer);
            return failed(&failure);
        }
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            printer.print_error(&format!("cannot start the runtime: {error}"), &[]);
            return ExitCode::FAILURE;
        }
    };
    let tally = Arc::clone(&failures.tally);
    let context = Context { global: cli.global, printer, defaults, renderer, telemetry: telemetry.clone(), tally };
    let ended = runtime.block_on(cli.command.run(&context));
    telemetry.finish(ended.as_ref().map_or_else(|error| error.outcome.exit_status(), |status| status.code()), printer);
    // Threads that still compile plugins must not delay the exit.
    runtime.shutdown_background();
    match ended {
        Ok(status) => ExitCode::from(status.code()),
        Err(failure) => failed(&failure),
    }
}

/// Returns the command line under the program's own name, with these defaults in its help.
fn command(defaults: &Defaults) -> clap::Command {
    let program = &defaults.distribution;
    // A vendor's program has a version of its own, to which runner's commit does not belong.
    let version = if *program == Edition::runner() { env!("RUNNER_VERSION_TEXT") } else { program.version() };
    let name = leak_program_name(defaults);
    let command = Cli::command().name(name).bin_name(name).version(version);
    let command = help::with_defaults(command, defaults);
    short_help::group_commands(program_name::rename(command, name))
}

/// clap takes only names that last as long as the program.
fn leak_program_name(defaults: &Defaults) -> &'static str {
    defaults.get_program_name().to_owned().leak()
}

impl Command {
    async fn run(self, context: &Context) -> CommandResult {
        if matches!(self, Self::Join(_) | Self::Replace(_) | Self::Promote(_) | Self::Remove(_) | Self::Leave(_)) {
            invocation::stopwatch::start();
        }
        Ok(match self {
            Self::Init(args) => init::run(*args, context).await?,
            Self::Join(args) => join::run(*args, context).await?,
            Self::KubeadmJoin(args) => kubeadm_join::run(*args, context).await?,
            Self::Kubeadm(_) => return Err(kubeadm::refuse_flags()),
            Self::Check(args) => check::run(*args, context).await?,
            Self::Plan(args) => plan::run(args, context).await?,
            Self::Replace(args) => replace::run(*args, context).await?,
            Self::Remove(args) => remove::run(*args, context).await?,
            Self::Leave(args) => leave::run(*args, context).await?,
            Self::Promote(args) => promote::run(*args, context).await?,
            Self::Watch(args) => watch::run(*args, context).await?,
            Self::Snapshot(args) => snapshot::run(args, context).await?,
            Self::Status(args) => status::run(args, context).await?,
            Self::History(args) => history::run(args, context).await?,
            Self::Explain(args) => explain::run(&args, context)?,
            Self::Start(args) => start::run(args, context).await?,
            Self::Recover(args) => recover::run(*args, context).await?,
            Self::Fence(args) => fence::run(args, context).await?,
            Self::Resume(args) => resume::resume(args, context).await?,
            Self::Rollback(args) => resume::rollback(args, context).await?,
            Self::Runs(args) => runs::run(&args, context)?,
            Self::Report(args) => report::run(args, context)?,
            Self::Certs(command) => certs::run(command, context).await?,
            Self::Demo(args) => demo::run(args, context).await?,
            Self::Rbac(args) => rbac::run(args, context).await?,
            Self::Alerts(args) => alerts::run(&args, context)?,
            Self::Completion(args) => reference::completion(&args, command(&context.defaults), context)?,
            Self::Version => reference::version(&command(&context.defaults), context),
            Self::Man(args) => reference::man(&args, command(&context.defaults))?,
            Self::Plugin(command) => plugin::run(command, context).await?,
            Self::Policy(command) => policy::run(command, context).await?,
            Self::Profile(command) => profile::run(command, &self::command(&context.defaults), context)?,
        })
    }
}

fn trace(verbose: u8) {
    let level = if verbose >= 2 { "runner=debug" } else { "warn,etcd_client=error,kube_client::client::builder=off" };
    let filter = EnvFilter::try_from_env("RUNNER_LOG").unwrap_or_else(|_| EnvFilter::new(level));
    let _ = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal())
        .with_target(false)
        .try_init();
}

#[cfg(test)]
mod tests {
    use runner_core::terms::Outcome;

    use super::*;
    use crate::cli::invocation::exit_status::ExitStatus;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    /// The test above checks nothing without clap's own assertions, which the workspace's profile turns on.
    #[test]
    #[should_panic(expected = "in use by both")]
    fn claps_assertions_are_there() {
        let flag = |id: &'static str| clap::Arg::new(id).long("same");
        clap::Command::new("two flags").arg(flag("one")).arg(flag("two")).debug_assert();
    }

    #[test]
    fn the_help_names_every_exit_status() {
        let outcomes = <Outcome as runner_core::terms::Word>::ALL.iter().map(|outcome| ExitStatus::from(*outcome));
        for status in outcomes.chain([ExitStatus::Success, ExitStatus::Differs, ExitStatus::Warnings, ExitStatus::Errors]) {
            let line = format!("\n{:>5}  ", status.code());
            assert!(EXIT_STATUS.contains(&line), "{status:?} ({}) is not in the help", status.code());
        }
    }
}
