//! `runner plugin list`

use runner_core::message::Message;
use runner_core::{message, runner};
use runner_host::Builtin;
use runner_supply::{Entry, Store};

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::table::align;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// List the built-in plugins instead, each with what it is for
    #[arg(long)]
    builtin: bool,
    /// List the other accepted versions instead, which a policy selects by their tag or digest
    #[arg(long, conflicts_with = "builtin")]
    other_versions: bool,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    if args.builtin {
        show_builtins(context);
        return Ok(ExitStatus::Success);
    }
    let store = args.store.open(&context.defaults)?;
    let lock = store.as_ref().map(Store::lock).transpose()?.unwrap_or_default();
    let others = lock.list_other_versions();
    if args.other_versions {
        let text = if others.is_empty() {
            Message::from("no other version is accepted")
        } else {
            table(others, context.printer.stdout.width)
        };
        show(context, &context.render(&text), &others);
        return Ok(ExitStatus::Success);
    }
    show(context, &context.render(&table(lock.entries(), context.printer.stdout.width)), &lock.entries());
    // On stderr, because scripts take every row of stdout for an accepted plugin.
    if context.global.output == Output::Text {
        if !others.is_empty() {
            let text = message!("\nfurther versions are accepted; {} lists them", runner!(PluginList, "--other-versions"));
            context.say(text);
        }
        context.say(message!("\nbuilt in ({} shows the settings):", runner!(PluginInspect, "builtin:NAME")));
        Builtin::all().iter().for_each(|builtin| context.printer.say(&format!("  {}", builtin.source())));
    }
    Ok(ExitStatus::Success)
}

fn show_builtins(context: &Context) {
    let mut lines = Vec::new();
    let mut entries = Vec::new();
    for builtin in Builtin::all() {
        let source = builtin.source();
        let summary = builtin.manual.split("\n\n").nth(1).unwrap_or_default().replace('\n', " ");
        lines.push(format!("{source}\n    {summary}"));
        entries.push(serde_json::json!({
            "name": builtin.name, "source": source, "digest": builtin.component.digest(), "summary": summary,
        }));
    }
    show(context, &lines.join("\n"), &entries);
}

fn table(entries: &[Entry], width: Option<usize>) -> Message {
    if entries.is_empty() {
        return message!("no plugin is accepted yet; add one with {}", runner!(PluginAdd, "SOURCE"));
    }
    let signer = |entry: &Entry| entry.signer.as_ref().map_or_else(|| "-".to_owned(), |signer| signer.key.short());
    let row = |entry: &Entry| {
        [entry.name.clone(), entry.digest.short(), entry.contract.clone(), signer(entry), entry.source.clone()]
    };
    align(["NAME", "DIGEST", "CONTRACT", "SIGNED BY", "SOURCE"], entries.iter().map(row), width).join("\n").into()
}
