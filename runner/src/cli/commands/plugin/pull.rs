//! `runner plugin pull`: from a registry to a file, verified; accepts nothing.

use std::path::PathBuf;

use runner_core::Failure;
use runner_supply as supply;
use runner_supply::{Candidate, Digest, FetchSpec, Source};
use serde_json::json;

use crate::cli::args::store::{KeyArgs, RegistryArgs, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// oci://host[:port]/repository[:tag][@sha256:…]
    source: Source,
    /// Where to write it [default: the repository's name with .wasm, in the current folder]
    #[arg(long = "to", value_name = "FILE")]
    file: Option<PathBuf>,
    /// The digest that the component must have
    #[arg(long, value_name = "sha256:…")]
    digest: Option<Digest>,
    #[command(flatten)]
    key: KeyArgs,
    #[command(flatten)]
    registry: RegistryArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let Source::Oci(reference) = &args.source else {
        return Err(Failure::bad_input(format!("{} is a file, not a registry reference", args.source))
            .hint("give a reference such as oci://host/repository:tag"));
    };
    let file = args.file.unwrap_or_else(|| format!("{}.wasm", reference.last_part()).into());
    crate::cli::invocation::output_file::COMPONENT.check_replaceable(&file)?;
    let spec = FetchSpec {
        digest: args.digest,
        key: args.key.key()?,
        signed_as: args.key.signed_as.clone(),
        access: args.registry.access(),
        ..FetchSpec::default()
    };
    let pulled = Candidate::bytes_of(&args.source, &spec, &progress(context)).await?;
    supply::write_file(&file, &pulled.component)?;
    let digest = Digest::of(&pulled.component);
    let manifest = pulled.manifest.map_or_else(String::new, |digest| digest.to_string());
    let text = format!("{}\n  digest    {digest}\n  manifest  {manifest}", file.display());
    show(context, &text, &json!({ "path": file, "digest": digest, "manifest": manifest }));
    Ok(ExitStatus::Success)
}
