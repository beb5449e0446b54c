//! `runner plugin inspect`

use std::path::PathBuf;

use runner_core::pipeline::Failure;
use runner_host as plugins;
use runner_host::Builtin;
use runner_node::policy::{builtins, plugin_entries};

use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner plugin inspect`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin, a `.wasm` component or `builtin:NAME`
    file: PathBuf,
    /// A policy file: also show what it grants this plugin
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
}

pub(super) fn run(args: &Args, context: &Context) -> CommandResult {
    let mut description = plugins::inspect_cached(&args.file, context.defaults.plugin_cache().as_deref())
        .map_err(|problem| Failure::bad_input(builtins::suggest(problem, &args.file.to_string_lossy())))?;
    if let Some(policy) = &args.policy {
        description = description.with_grants(&plugin_entries::granted(policy, &args.file)?);
    }
    let manual = Builtin::find(&args.file).map(|builtin| builtin.manual);
    let shown = match context.global.output {
        Output::Text => format!("{description}{}", manual.map(render_manual).unwrap_or_default()),
        Output::Json => {
            let mut document = serde_json::json!(description);
            if let Some(manual) = manual {
                document["manual"] = manual.into();
            }
            format!("{document:#}")
        }
    };
    let _ = context.printer.data(shown.trim_end());
    Ok(ExitStatus::Success)
}

/// Turns a plugin's page into text for a terminal: without its title, and with tables as lists.
fn render_manual(manual: &str) -> String {
    let mut lines = Vec::new();
    for line in manual.lines().skip(1).filter(|line| !line.starts_with("```")) {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        lines.push(match cells[..] {
            ["", "---", ..] => continue,
            ["", "setting", ..] => "Settings:".to_owned(),
            ["", heading, .., "meaning", ""] => format!("{heading}:"),
            ["", name, meaning, ""] | ["", name, "", meaning, ""] => format!("  {name}\n      {meaning}").replace('`', ""),
            ["", name, default, meaning, ""] => format!("  {name} [default: {default}]\n      {meaning}").replace('`', ""),
            _ => line.to_owned(),
        });
    }
    lines.join("\n")
}
