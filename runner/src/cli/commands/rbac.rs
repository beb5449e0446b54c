//! `runner rbac`

use runner_kubernetes::rbac;

use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner rbac`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {}

/// Prints the manifests. Sends no request.
pub(crate) async fn run(_: Args, context: &Context) -> CommandResult {
    // It is not an error if nothing reads stdout any more.
    let _ = context.printer.data(rbac::manifests(&context.defaults.kubernetes).trim_end());
    Ok(ExitStatus::Success)
}
