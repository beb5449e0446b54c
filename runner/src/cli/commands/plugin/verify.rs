//! `runner plugin verify`: everything in the lock again, without a network.

use runner_core::Failure;
use runner_supply::{Entry, SupplyError};
use serde::Serialize;

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// Only these plugins
    names: Vec<String>,
    #[command(flatten)]
    store: StoreArgs,
}

#[derive(Serialize)]
struct Verification {
    name: String,
    good: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    let store = args.store.existing(&context.defaults)?;
    let lock = store.lock()?;
    let entries: Vec<&Entry> = match args.names.as_slice() {
        [] => lock.entries().iter().collect(),
        names => {
            let find = |name: &String| lock.get(name).ok_or_else(|| SupplyError::NotLocked(format!("named {name}")));
            names.iter().map(find).collect::<Result<_, _>>()?
        }
    };
    let (mut verdicts, mut hints) = (Vec::new(), Vec::new());
    for entry in entries {
        let reason = store.verified(entry).err().map(|error| {
            hints.extend(error.hints().into_iter().filter(|hint| !hints.contains(hint)).collect::<Vec<_>>());
            error.to_string()
        });
        verdicts.push(Verification { name: entry.name.clone(), good: reason.is_none(), reason });
    }
    let line = |verdict: &Verification| match &verdict.reason {
        None => format!("good  {}", verdict.name),
        Some(reason) => format!("BAD   {}: {reason}", verdict.name),
    };
    show(context, &verdicts.iter().map(line).collect::<Vec<_>>().join("\n"), &verdicts);
    let bad = verdicts.iter().filter(|verdict| !verdict.good).count();
    if bad == 0 {
        return Ok(ExitStatus::Success);
    }
    let mut failure = Failure::bad_input(format!("{bad} of {} plugins failed verification", verdicts.len()));
    failure.hints = hints;
    Err(failure)
}
