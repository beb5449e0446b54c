//! `runner plugin bundle`: one archive for nodes without a network.

use std::path::{Path, PathBuf};

use serde_json::json;

use runner_config::policy::PolicyFile;
use runner_core::pipeline::Failure;
use runner_core::runner;
use runner_node::paths::absolute;
use runner_node::policy::bundled::list_needs;
use runner_report::human::bytes;
use runner_supply as supply;
use runner_supply::{Bundle, MAX_POLICY};

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The archive to write
    file: PathBuf,
    /// Only these plugins [default: all that are accepted]
    names: Vec<String>,
    /// A policy file to include, with its rule files and its plugins
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    crate::cli::invocation::output_file::BUNDLE.check_replaceable(&args.file)?;
    let bundle = match &args.policy {
        Some(path) => collect_with_policy(&absolute(path.clone()), &args, context)?,
        None => Bundle::collect(&args.store.existing(&context.defaults)?, &args.names, None)?,
    };
    let names: Vec<String> = bundle.names().into_iter().map(str::to_owned).collect();
    if names.is_empty() && args.policy.is_none() {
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

fn collect_with_policy(path: &Path, args: &Args, context: &Context) -> Result<Bundle, Failure> {
    let policy = supply::read_file(path, MAX_POLICY, "the policy")?;
    let store = if args.names.is_empty() {
        args.store.open(&context.defaults)?
    } else {
        Some(args.store.existing(&context.defaults)?)
    };
    let needs = list_needs(&PolicyFile::of_bytes(path, &policy).map_err(Failure::bad_input)?, store.as_ref())?;
    for file in &needs.outside {
        context
            .printer
            .print_warning(&format!("the bundle lacks {file}, which is not below the policy's directory: copy it yourself"));
    }
    let names = if args.names.is_empty() { Vec::new() } else { [args.names.clone(), needs.accepted].concat() };
    let mut bundle = match store {
        Some(store) => Bundle::collect(&store, &names, Some(policy))?,
        None => Bundle::of_policy(policy),
    };
    bundle
        .add_policy_files(&needs.files)
        .map_err(|excess| Failure::bad_input(format!("the policy's files have {excess}")))?;
    Ok(bundle)
}
