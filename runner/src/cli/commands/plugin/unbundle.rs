//! `runner plugin unbundle`: an archive into the store, verified, without a network.

use std::path::PathBuf;

use runner_core::Failure;
use runner_policy::bundled::{self, PendingFile};
use runner_policy::signed::PolicySupply;
use runner_supply::{Candidate, Difference, Digest, Loaded, Lock, PolicyBundle, SupplyError};
use serde_json::json;
use similar::TextDiff;

use super::add::only_signature_differs;
use crate::cli::args::store::{KeyArgs, StoreArgs, accept, progress, show};
use crate::cli::commands::policy::pull::report_obtained;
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
    /// Accept changes to accepted plugins and to the policy's files without asking; give it only after reading them
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    key: KeyArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let key = args.key.key()?;
    if let Some(bundle) = PolicyBundle::read(&args.file)? {
        return install_signed(&bundle, &args, context).await;
    }
    let store = args.store.create(&context.defaults)?;
    let mut change = store.change()?;
    progress(context)(&format!("verifying and compiling the contents of {}", args.file.display()));
    let (file, cache) = (args.file.clone(), context.defaults.plugin_cache());
    let reading = tokio::task::spawn_blocking(move || Loaded::read(&file, key.as_ref(), cache.as_deref()));
    let loaded = reading.await.map_err(|e| Failure::bad_input(format!("the bundle could not be read: {e}")))??;
    args.check_digest(loaded.digest)?;
    if let (Some(path), None) = (&args.policy, &loaded.policy) {
        return Err(Failure::bad_input(format!("the bundle has no policy to write to {}", path.display())));
    }
    let (changed, new) = sort(&loaded.candidates, change.lock());
    for candidate in &new {
        context.printer.say(candidate.description.render_text(&context.renderer).trim_end());
    }
    for (old, candidate) in &changed {
        context.printer.say(Difference { old, new: &candidate.entry }.to_string().trim_end());
    }
    let pending = match (&args.policy, &loaded.policy) {
        (Some(path), Some(policy)) => bundled::list_pending(path, policy, &loaded.files)?,
        _ => Vec::new(),
    };
    let replacements: String = pending.iter().filter_map(describe_replacement).collect();
    replacements.lines().for_each(|line| context.printer.say_verbatim(&context.printer.stderr.style.clean(line)));
    if !changed.is_empty() || pending.iter().any(|file| file.replaced.is_some()) {
        accept("the update from the bundle", "Accept these differences?", args.yes)?;
    }
    if let Some(path) = &args.policy {
        bundled::install(path, &pending)?;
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

impl Args {
    fn check_digest(&self, found: Digest) -> Result<(), SupplyError> {
        match self.digest {
            Some(expected) if expected != found => {
                Err(SupplyError::WrongDigest { what: self.file.display().to_string(), found, expected })
            }
            _ => Ok(()),
        }
    }
}

async fn install_signed(bundle: &PolicyBundle, args: &Args, context: &Context) -> CommandResult {
    args.check_digest(bundle.digest)?;
    if args.policy.is_some() || args.key.key()?.is_some() {
        return Err(Failure::bad_input("the bundle has a signed policy, which needs neither --policy nor --key")
            .hint("omit both: this node's trust entry verifies the policy, and the store keeps it"));
    }
    let obtained = PolicySupply::new(&args.store.to_absolute(), &context.defaults).install(bundle)?;
    report_obtained(&obtained, context).await
}

/// Returns the difference of a file that would be replaced.
fn describe_replacement(file: &PendingFile<'_>) -> Option<String> {
    let (old, name) = (file.replaced.as_ref()?, file.path.display());
    Some(match (str::from_utf8(old), str::from_utf8(file.content)) {
        (Ok(old), Ok(new)) => TextDiff::from_lines(old, new)
            .unified_diff()
            .header(&format!("{name} (now)"), &format!("{name} (bundle)"))
            .to_string(),
        _ => format!("{name}: {} becomes {}\n", Digest::of(old), Digest::of(file.content)),
    })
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
