//! `runner policy pull`

use runner_policy::signed::Obtained;
use runner_policy::signed::PolicySupply;
use runner_supply::Reference;
use serde_json::json;

use super::check_obtained;
use crate::cli::args::signed_policy::parse_reference;
use crate::cli::args::store::{StoreArgs, progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

const DETAILS: &str = "\
The node verifies the policy with its trust entry in /etc/runner/trust.toml, or in the file that RUNNER_TRUST names. Its changes \
under that policy then need no registry. This command does not change which policies apply.";

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(in crate::cli) struct Args {
    /// The policy: oci://host[:port]/repository[:tag][@sha256:…]
    #[arg(value_parser = parse_reference)]
    reference: Reference,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let supply = PolicySupply::new(&args.store.to_absolute(), &context.defaults);
    report_obtained(&supply.obtain_named(&args.reference, &progress(context)).await?, context).await
}

/// Compiles the policy's plugins, and says whether the node is ready.
pub(in crate::cli) async fn report_obtained(obtained: &Obtained, context: &Context) -> CommandResult {
    let checked = check_obtained(obtained, context).await?;
    let is_ready = obtained.missing_secrets.is_none() && checked.list_refusals().is_empty();
    let (id, artifact) = (&obtained.policy.applied.id, obtained.get_reference().to_string());
    let text = format!("this node has verified the policy {id}, from {artifact}");
    show(context, &text, &json!({ "policy": id, "artifact": artifact, "isReady": is_ready }));
    Ok(ExitStatus::Success)
}
