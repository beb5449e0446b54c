//! `runner policy push`

use std::path::PathBuf;

use runner_core::{Failure, message, runner};
use runner_policy::paths::absolute;
use runner_policy::signed::PackedPolicy;
use runner_supply::{Reference, SigningKey};
use serde_json::json;

use super::{check_plugins, list_blocked_grants};
use crate::cli::args::signed_policy::parse_reference;
use crate::cli::args::store::{RegistryArgs, StoreArgs, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

const DETAILS: &str = "\
The artifact has the policy, its rule files and its components, and no secret. Sign it here or with cosign, and then apply \
its reference. Each node fetches the artifact if its trust entry has the repository and the key.";

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(in crate::cli) struct Args {
    /// The policy, a `.yaml` file
    file: PathBuf,
    /// The target: oci://host[:port]/repository:tag
    #[arg(value_parser = parse_reference)]
    reference: Reference,
    /// Sign it with this key (unencrypted PKCS#8 in PEM; ECDSA P-256 or Ed25519), as `cosign sign --key` would
    #[arg(long, value_name = "FILE")]
    sign_key: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    registry: RegistryArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let key = args.sign_key.as_deref().map(SigningKey::read).transpose()?;
    let file = absolute(args.file);
    let store = args.store.open(&context.defaults)?;
    let PackedPolicy { document, components, policy } = PackedPolicy::read(&file, &args.reference, store.as_ref())?;
    let id = &policy.applied.id;
    let plugins = policy.list_checkable_plugins();
    if let Some(blocked) = list_blocked_grants(&plugins).pop() {
        return Err(Failure::bad_input(blocked));
    }
    let checked = check_plugins(id.clone(), file, &plugins, None, context).await?;
    checked.warnings.iter().for_each(|warning| context.printer.print_warning(warning));

    let pushed =
        document.push(components, &args.reference, &args.registry.access(), key.as_ref(), &progress(context)).await?;
    if let (Some(before), Some(tag)) = (pushed.before, &args.reference.tag) {
        context.printer.say(&format!("the tag {tag} now points to {}; before, it pointed to {before}", pushed.manifest));
    }
    let pinned = Reference { digest: Some(pushed.manifest), ..args.reference.clone() };
    let signer = key.as_ref().map(|key| key.public().fingerprint());
    let mut lines = vec![pinned.to_string(), format!("  policy    {} {}", id.name, id.digest)];
    lines.extend(document.components.iter().map(|component| format!("  plugin    {} {}", component.name, component.digest)));
    lines.extend(signer.map(|signer| format!("  signed by {signer}")));
    let for_cosign = format!("{}/{}@{}", pinned.host, pinned.repository, pushed.manifest);
    let shown = json!({
        "reference": pinned.to_string(), "image": for_cosign, "manifest": pushed.manifest, "policy": id,
        "components": document.components, "signer": signer,
    });
    show(context, &lines.join("\n"), &shown);

    if signer.is_none() {
        context.printer.say(&format!("sign it with `cosign sign --key cosign.key {for_cosign}`"));
        context.printer.say("cosign writes to a public log, unless you give it a --signing-config without one");
    }
    context.printer.say(&context.render(&message!("apply it with {}", runner!(PolicyApply, pinned).elsewhere())));
    Ok(ExitStatus::Success)
}
