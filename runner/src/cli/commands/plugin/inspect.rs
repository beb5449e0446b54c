//! `runner plugin inspect`

use std::path::PathBuf;

use runner_core::Failure;
use runner_host as plugins;
use runner_host::{About, Builtin};
use runner_policy::{plugin_entries, resolver};

use crate::cli::args::store::StoreArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner plugin inspect`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin: a `.wasm` component, `builtin:NAME`, or an accepted plugin by its name or as `oci://…`
    file: PathBuf,
    /// A policy file: also show what it grants this plugin
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) fn run(args: &Args, context: &Context) -> CommandResult {
    let defaults = &context.defaults;
    let path = resolver::locate(&args.file, &args.store.to_absolute(), defaults)?.path;
    let mut description = plugins::inspect(&path, defaults.plugin_cache().as_deref()).map_err(Failure::bad_input)?;
    if let Some(policy) = &args.policy {
        // A store that cannot be read has none of the policy's entries.
        let store = args.store.open(defaults).unwrap_or_default();
        description = description.with_grants(&plugin_entries::granted(policy, &path, store.as_ref())?);
    }
    let manual = Builtin::find(&path).map(|builtin| builtin.manual);
    let mut about = About::read(&path);
    if manual.is_some() {
        about.version = Some(format!("that of runner {}", env!("CARGO_PKG_VERSION")));
    }
    let shown = match context.global.output {
        Output::Text => format!(
            "{}{}{}",
            description.render_text(&context.renderer),
            render_about(&about),
            manual.map(render_manual).unwrap_or_default()
        ),
        Output::Json => {
            let mut document = description.render_json(&context.renderer);
            document["about"] = serde_json::json!(about);
            if let Some(manual) = manual {
                document["manual"] = manual.into();
            }
            format!("{document:#}")
        }
    };
    let _ = context.printer.data(shown.trim_end());
    Ok(ExitStatus::Success)
}

fn render_about(about: &About) -> String {
    let mut lines = Vec::new();
    lines.extend(about.version.as_ref().map(|version| format!("Version: {version}\n")));
    lines.extend(about.description.as_ref().filter(|text| !text.is_empty()).map(|text| format!("{text}\n")));
    if !about.settings.is_empty() {
        lines.push("Settings:\n".to_owned());
        lines.extend(about.settings.iter().map(|(name, meaning)| format!("  {name}\n      {meaning}\n")));
    }
    if lines.is_empty() { String::new() } else { format!("\n{}", lines.concat()) }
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
