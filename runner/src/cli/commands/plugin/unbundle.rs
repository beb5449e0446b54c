//! `runner plugin unbundle`: an archive into the store, verified, without a network.

use std::path::PathBuf;

use runner_core::pipeline::Failure;
use runner_node::policy::bundled;
use runner_supply::{Candidate, Difference, Digest, Loaded, Lock, SupplyError};
use serde_json::json;

use super::add::only_signature_differs;
use crate::cli::args::store::{KeyArgs, StoreArgs, accept, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The archive
    file: PathBuf,
    /// The digest that the archive must have, as `runner plugin bundle` printed it
    #[arg(long, value_name = "sha256:…")]
    digest: Option<Digest>,
    /// Where to write the bundle's policy; its rule files and components go beside it
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Accept changes to accepted plugins without asking; give it only after reading them
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    key: KeyArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let key = args.key.key()?;
    let store = args.store.create(&context.defaults)?;
    let mut change = store.change()?;
    progress(context)(&format!("verifying and compiling the contents of {}", args.file.display()));
    let (file, cache) = (args.file.clone(), context.defaults.plugin_cache());
    let reading = tokio::task::spawn_blocking(move || Loaded::read_with_files(&file, key.as_ref(), cache.as_deref()));
    let (loaded, files) = reading.await.map_err(|e| Failure::bad_input(format!("the bundle could not be read: {e}")))??;
    if let Some(expected) = args.digest.filter(|digest| *digest != loaded.digest) {
        let what = args.file.display().to_string();
        return Err(SupplyError::WrongDigest { what, found: loaded.digest, expected }.into());
    }
    if let (Some(path), None) = (&args.policy, &loaded.policy) {
        return Err(Failure::bad_input(format!("the bundle has no policy to write to {}", path.display())));
    }
    let (changed, new) = sort(&loaded.candidates, change.lock());
    for candidate in &new {
        context.printer.say(candidate.description.to_string().trim_end());
    }
    for (old, candidate) in &changed {
        context.printer.say(Difference { old, new: &candidate.entry }.to_string().trim_end());
    }
    if !changed.is_empty() {
        accept("the update from the bundle", "Accept these differences?", args.yes)?;
    }
    if let (Some(path), Some(policy)) = (&args.policy, &loaded.policy) {
        bundled::install(path, policy, &files)?;
    }
    change.accept(&loaded.candidates)?;
    let names: Vec<&str> = loaded.candidates.iter().map(|candidate| candidate.entry.name.as_str()).collect();
    let mut text = format!(
        "accepted: {} ({})",
        if names.is_empty() { "no plugin".to_owned() } else { names.join(", ") },
        store.path().display()
    );
    match (&loaded.policy, &args.policy) {
        (Some(_), Some(path)) => text += &format!("\npolicy: {}", path.display()),
        (Some(_), None) => text += "\nthe bundle also has a policy; write it to a file with --policy FILE",
        (None, _) => {}
    }
    show(context, &text, &json!({ "accepted": names, "digest": loaded.digest, "policy": args.policy }));
    Ok(ExitStatus::Success)
}

/// Returns the candidates that differ from an accepted plugin, and those that are new.
fn sort<'a>(candidates: &'a [Candidate], lock: &Lock) -> (Vec<(runner_supply::Entry, &'a Candidate)>, Vec<&'a Candidate>) {
    let (mut changed, mut new) = (Vec::new(), Vec::new());
    for candidate in candidates {
        match lock.get(&candidate.entry.name) {
            Some(old) if only_signature_differs(old, &candidate.entry) => {}
            Some(old) => changed.push((old.clone(), candidate)),
            None => new.push(candidate),
        }
    }
    (changed, new)
}
