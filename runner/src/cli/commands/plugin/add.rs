//! `runner plugin add`: fetch, verify, show, accept.

use runner_core::{message, runner};
use runner_supply::{Candidate, Difference, Digest, Entry, FetchSpec, Source, SupplyError};

use crate::cli::args::store::{KeyArgs, RegistryArgs, StoreArgs, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// A component's file, or oci://host[:port]/repository[:tag][@sha256:…]
    source: Source,
    /// Its name in messages, settings and policies [default: the name of its file or repository]
    #[arg(long)]
    name: Option<String>,
    /// The digest that the component must have
    #[arg(long, value_name = "sha256:…")]
    digest: Option<Digest>,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    key: KeyArgs,
    #[command(flatten)]
    registry: RegistryArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let spec = FetchSpec {
        name: args.name,
        digest: args.digest,
        key: args.key.key()?,
        signed_as: args.key.signed_as.clone(),
        access: args.registry.access(),
        cache: context.defaults.plugin_cache(),
    };
    let store = args.store.create(&context.defaults)?;
    let mut change = store.change()?;
    let candidate = Candidate::fetch(&args.source, &spec, &progress(context)).await.map_err(|error| {
        let failure = runner_core::Failure::from(error);
        runner_policy::builtins::suggest(failure.problem, &args.source.to_string()).into_failure(failure.outcome)
    })?;
    let entry = &candidate.entry;
    if let Some(old) = change.lock().get(&entry.name) {
        let difference = Difference { old, new: entry };
        if entry.is_other_version_of(old) {
            context.printer.say(difference.to_string().trim_end());
            let text = message!(
                "{} is accepted beside {}, for policies that name it\nthe name {} stands for the earlier one until {}",
                entry.source,
                old.source,
                entry.name,
                runner!(PluginUpdate, entry.name, entry.source)
            );
            change.accept_other_version(&candidate)?;
            show(context, &context.render(&text), entry);
            return Ok(ExitStatus::Success);
        }
        if !only_signature_differs(old, entry) {
            context.printer.say(&difference.to_string());
            return Err(SupplyError::NameTaken(entry.name.clone()).into());
        }
        store.verified(old)?;
        show(context, &format!("{} is already accepted", entry.name), old);
        return Ok(ExitStatus::Success);
    }
    change.accept(std::slice::from_ref(&candidate))?;
    let signer = match &entry.signer {
        Some(signer) => format!("It is signed by {}.", signer.key),
        None => "No signature was required.".to_owned(),
    };
    let text = format!(
        "{}\n{signer}\n{} is accepted: {}",
        candidate.description.render_text(&context.renderer),
        entry.name,
        store.path().display()
    );
    show(context, &text, entry);
    Ok(ExitStatus::Success)
}

/// Whether two entries differ at most in the signature's bytes: ECDSA produces another signature each time.
pub(super) fn only_signature_differs(old: &Entry, new: &Entry) -> bool {
    let signer = |entry: &Entry| entry.signer.as_ref().map(|signer| signer.key);
    Entry { signer: None, ..old.clone() } == Entry { signer: None, ..new.clone() } && signer(old) == signer(new)
}
