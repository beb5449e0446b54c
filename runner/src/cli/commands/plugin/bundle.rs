//! `runner plugin bundle`: one archive for nodes without a network.

use std::path::{Path, PathBuf};

use runner_policy::signed::PolicySupply;
use serde_json::json;

use runner_config::policy::PolicyFile;
use runner_core::{Failure, message, runner};
use runner_policy::bundled::list_needs;
use runner_policy::paths::absolute;
use runner_report::human::bytes;
use runner_supply as supply;
use runner_supply::{Bundle, MAX_POLICY, Reference};

use crate::cli::args::signed_policy::parse_artifact;
use crate::cli::args::store::{StoreArgs, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The archive to write
    file: PathBuf,
    /// Only these plugins [default: all that are accepted]
    names: Vec<String>,
    /// A policy file to include, with its rule files and its plugins; or a signed policy as oci://…, which gets a bundle of its own
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    crate::cli::invocation::output_file::BUNDLE.check_replaceable(&args.file)?;
    let artifact = args.policy.as_deref().map(parse_artifact).transpose()?.flatten();
    let (bundle, names) = match (&artifact, &args.policy) {
        (Some(reference), _) => collect_signed(reference, &args, context).await?,
        (None, Some(path)) => with_names(collect_with_policy(&absolute(path.clone()), &args, context)?),
        (None, None) => {
            with_names(Bundle::collect(&args.store.existing(&context.defaults)?, &args.names, Vec::new(), None)?)
        }
    };
    if names.is_empty() && args.policy.is_none() {
        return Err(Failure::bad_input("no plugin is accepted, so there is nothing to bundle")
            .hint(message!("accept one with {}", runner!(PluginAdd, "SOURCE"))));
    }
    let (digest, size) = bundle.write(&args.file)?;
    let text = format!(
        "{}\n  digest    {digest}\n  size      {}\n  plugins   {}\nOn the target node: {} plugin unbundle {}",
        args.file.display(),
        bytes(size),
        names.join(", "),
        context.defaults.get_program_name(),
        args.file.display()
    );
    show(context, &text, &json!({ "path": args.file, "digest": digest, "size": size, "plugins": names }));
    Ok(ExitStatus::Success)
}

fn with_names(bundle: Bundle) -> (Bundle, Vec<String>) {
    let names = bundle.names().into_iter().map(str::to_owned).collect();
    (bundle, names)
}

async fn collect_signed(reference: &Reference, args: &Args, context: &Context) -> Result<(Bundle, Vec<String>), Failure> {
    if !args.names.is_empty() {
        return Err(Failure::bad_input("the bundle of a signed policy has only that policy's plugins")
            .hint("make another bundle for the accepted plugins"));
    }
    let supply = PolicySupply::new(&args.store.to_absolute(), &context.defaults);
    let obtained = supply.obtain_named(reference, &progress(context)).await?;
    Ok((obtained.to_bundle()?, obtained.policy.plugins.into_iter().map(|plugin| plugin.name).collect()))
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
    let mut bundle = match store {
        Some(store) => Bundle::collect(&store, &args.names, needs.accepted, Some(policy))?,
        None => Bundle::of_policy(policy),
    };
    bundle
        .add_policy_files(&needs.files)
        .map_err(|excess| Failure::bad_input(format!("the policy's files have {excess}")))?;
    Ok(bundle)
}
