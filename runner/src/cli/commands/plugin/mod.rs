//! `runner plugin`: a file for each of its subcommands.

use clap::Subcommand;

use crate::cli::invocation::context::{CommandResult, Context};

mod add;
mod build;
mod bundle;
mod inspect;
mod list;
mod new;
mod pull;
mod push;
mod remove;
mod replay;
mod test;
mod unbundle;
mod update;
mod verify;
mod wit;

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a plugin project: a small, working plugin with its test scenarios
    New(new::Args),
    /// Build a project's plugin, and check it against the project file
    Build(build::Args),
    /// Print the contract between runner and plugins as WIT, for the tools of other languages
    Wit(wit::Args),
    /// Show a plugin's roles, what it asks for, and whether this runner supports it
    Inspect(inspect::Args),
    /// Fetch a plugin, verify it, show what it asks for, and accept it; the lock pins exactly this component
    Add(add::Args),
    /// List the accepted and the built-in plugins
    List(list::Args),
    /// Verify the accepted plugins again: digest, contract, imports, signature; needs no network
    Verify(verify::Args),
    /// Fetch an accepted plugin again, show what changed, and ask whether to accept it
    Update(update::Args),
    /// End the acceptance of a plugin, or of its other versions
    Remove(remove::Args),
    /// Fetch a plugin from a registry into a file; accepts nothing
    Pull(pull::Args),
    /// Push a component to a registry (CNCF Wasm layout), signed if a key is given
    Push(push::Args),
    /// Put accepted plugins, their signatures, the lock and a policy into one archive, for nodes without a network
    Bundle(bundle::Args),
    /// Accept the plugins or the signed policy of a bundle, after verifying everything in it
    Unbundle(unbundle::Args),
    /// Test a plugin against scenario files: facts in, expected verdict out, no cluster
    Test(test::Args),
    /// Repeat the calls to the plugins of a recorded run, and show any difference
    Replay(replay::Args),
}

pub(crate) async fn run(command: Command, context: &Context) -> CommandResult {
    match command {
        Command::New(args) => new::run(args, context),
        Command::Build(args) => build::run(&args, context),
        Command::Wit(args) => wit::run(&args, context),
        Command::Inspect(args) => inspect::run(&args, context),
        Command::Add(args) => add::run(args, context).await,
        Command::List(args) => list::run(args, context),
        Command::Verify(args) => verify::run(args, context),
        Command::Update(args) => update::run(args, context).await,
        Command::Remove(args) => remove::run(args, context),
        Command::Pull(args) => pull::run(args, context).await,
        Command::Push(args) => push::run(args, context).await,
        Command::Bundle(args) => bundle::run(args, context).await,
        Command::Unbundle(args) => unbundle::run(args, context).await,
        Command::Test(args) => test::run(args, context).await,
        Command::Replay(args) => replay::run(args, context).await,
    }
}
