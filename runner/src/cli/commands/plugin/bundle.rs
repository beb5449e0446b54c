//! `runner plugin bundle`: one archive for nodes without a network.

use std::path::PathBuf;

use serde_json::json;

use runner_core::runner;

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::pipeline::Failure;
use crate::report::human::bytes;
use crate::supply::{self, Bundle, MAX_POLICY};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The archive to write
    file: PathBuf,
    /// Only these plugins [default: all that are accepted]
    names: Vec<String>,
    /// A policy file to include
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    crate::cli::invocation::output_file::BUNDLE.check_replaceable(&args.file)?;
    let store = args.store.existing(&context.defaults)?;
    let policy = args.policy.map(|path| supply::read_file(&path, MAX_POLICY, "the policy")).transpose()?;
    let bundle = Bundle::collect(&store, &args.names, policy)?;
    let names: Vec<String> = bundle.names().into_iter().map(str::to_owned).collect();
    if names.is_empty() {
        return Err(Failure::bad_input("no plugin is accepted, so there is nothing to bundle")
            .hint(format!("accept one with {}", runner!("plugin add SOURCE"))));
    }
    let (digest, size) = bundle.write(&args.file)?;
    let text = format!(
        "{}\n  digest    {digest}\n  size      {}\n  plugins   {}\nOn the target node: runner plugin unbundle {}",
        args.file.display(),
        bytes(size),
        names.join(", "),
        args.file.display()
    );
    show(context, &text, &json!({ "path": args.file, "digest": digest, "size": size, "plugins": names }));
    Ok(ExitStatus::Success)
}
