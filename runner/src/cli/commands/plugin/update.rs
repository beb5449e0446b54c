//! `runner plugin update`: fetch again, show the difference, ask.

use runner_core::{message, runner};
use runner_supply::{Candidate, Difference, Digest, FetchSpec, Source, SupplyError};

use super::add::only_signature_differs;
use crate::cli::args::store::{KeyArgs, RegistryArgs, StoreArgs, accept, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin
    name: String,
    /// A new source [default: the one that it was accepted from]
    source: Option<Source>,
    /// The digest that the component must have
    #[arg(long, value_name = "sha256:…")]
    digest: Option<Digest>,
    /// Accept the difference without asking; give it only after reading the difference
    #[arg(long)]
    yes: bool,
    /// Accept it without a signature, although the accepted one is signed
    #[arg(long, conflicts_with = "key")]
    unsigned: bool,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    key: KeyArgs,
    #[command(flatten)]
    registry: RegistryArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let store = args.store.existing(&context.defaults)?;
    let mut change = store.change()?;
    let old = change.lock().get(&args.name).cloned();
    let old = old.ok_or_else(|| SupplyError::NotLocked(format!("named {}", args.name)))?;
    let source = match args.source {
        Some(source) => source,
        None => old.source.parse()?,
    };
    // The new component must have the same signer as the accepted one, unless `--key` or `--unsigned` is given.
    let key = match args.key.key()? {
        Some(key) => Some(key),
        None if args.unsigned => None,
        None => store.key_of(&old)?,
    };
    let spec = FetchSpec {
        name: Some(args.name),
        digest: args.digest,
        key,
        signed_as: args.key.signed_as.clone(),
        access: args.registry.access(),
        cache: context.defaults.plugin_cache(),
    };
    let candidate = Candidate::fetch_update(&source, spec, &store, &old, &progress(context)).await?;
    let new = &candidate.entry;
    if only_signature_differs(&old, new) && store.verified(&old).is_ok() {
        show(context, &format!("{} has not changed since it was accepted", old.name), &old);
        return Ok(ExitStatus::Success);
    }
    if let Some(note) = moved_tag(&source, &old, new) {
        context.printer.say(&note);
    }
    // A damaged store is repaired without a question, as there is nothing new to accept.
    if !only_signature_differs(&old, new) {
        context.printer.say(Difference { old: &old, new }.to_string().trim_end());
        accept(&format!("the update of {}", old.name), "Accept this difference?", args.yes)?;
    }
    change.accept(std::slice::from_ref(&candidate))?;
    show(context, &format!("{} is accepted: {}", new.name, new.digest), new);
    if new.digest != old.digest {
        let command = runner!(PluginRemove, old.name, "--other-versions");
        let text = message!(
            "a policy that names the earlier version by its digest, or by a tag that has not moved, still gets it, until {}",
            command
        );
        context.say(text);
    }
    Ok(ExitStatus::Success)
}

/// Returns a note if the tag points to another manifest than when the plugin was accepted.
fn moved_tag(source: &Source, old: &runner_supply::Entry, new: &runner_supply::Entry) -> Option<String> {
    let Source::Oci(reference) = source else { return None };
    let tag = reference.tag.as_ref().filter(|_| old.source == new.source && old.manifest != new.manifest)?;
    let (before, now) = (old.manifest?, new.manifest?);
    Some(format!("the tag {tag} now points to {now}; the accepted manifest is {before}"))
}
