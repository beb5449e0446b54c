//! `runner profile`

use std::path::PathBuf;
use std::sync::Arc;

use clap::Subcommand;
use runner_config::profile::ProfileFile;
use runner_core::Failure;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_policy::profile_rules::{Mandatory, find_in_profile};
use runner_policy::signed::read_key;
use serde::Serialize;

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::active_profile;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show every active default, and whether it is built in or from which line of the profile it comes
    Show,
    /// Check a profile: its syntax, its owner, and that its mandatory plugins exist and match their digests
    Check {
        /// The profile, a `.toml` file
        file: PathBuf,
    },
}

/// An active default.
#[derive(Debug, Serialize)]
struct Row {
    key: String,
    value: String,
    from: String,
}

pub(crate) fn run(command: Command, program: &clap::Command, context: &Context) -> CommandResult {
    let defaults = match command {
        Command::Show => context.defaults.clone(),
        Command::Check { file } => {
            let profile = ProfileFile::read(&absolute(file)).map_err(Failure::bad_input)?;
            active_profile::check_bans(&profile, program)?;
            let bare = Defaults { distribution: context.defaults.distribution.clone(), ..Defaults::built_in() };
            bare.with_profile(Arc::new(profile))
        }
    };
    let rows = rows(&defaults)?;
    let title = defaults.profile.as_ref().map_or_else(|| "no profile".to_owned(), |profile| profile.title());
    show(context, &text(&title, &rows), &serde_json::json!({ "profile": title, "values": rows }));
    Ok(ExitStatus::Success)
}

/// Returns every default with its origin, in the order of a profile.
fn rows(defaults: &Defaults) -> Result<Vec<Row>, Failure> {
    let from = |keys: &[&str]| match defaults.profile.as_ref().and_then(|profile| profile.location(keys)) {
        Some(location) => format!("profile, line {}", location.line),
        None => "built in".to_owned(),
    };
    let mut rows: Vec<Row> = defaults
        .values()?
        .into_iter()
        .map(|(key, value)| Row { from: from(&key.split('.').collect::<Vec<_>>()), key, value })
        .collect();
    let Some(profile) = &defaults.profile else { return Ok(rows) };
    let store = StoreArgs::default().open(defaults)?;
    for (i, plugin) in Mandatory::of(defaults, store.as_ref())?.plugins.iter().enumerate() {
        let value = format!("{} {}", plugin.name, plugin.digest.as_deref().unwrap_or_default());
        rows.push(Row { key: format!("plugins[{i}]"), value, from: from(&["plugins", &i.to_string()]) });
    }
    for (i, name) in profile.profile.adjustable.iter().enumerate() {
        let settings =
            find_in_profile(defaults, &name.0).map(|plugin| serde_json::json!(plugin.settings)).unwrap_or_default();
        rows.push(Row {
            key: format!("adjustable[{i}]"),
            value: format!("{} {settings}", name.0),
            from: from(&["adjustable"]),
        });
    }
    for (i, entry) in profile.profile.trust.iter().enumerate() {
        let repositories = Vec::from_iter(entry.repositories.iter().map(|pattern| pattern.0.as_str())).join(", ");
        let value = format!("{repositories}: {}", read_key(entry).map_err(Failure::bad_input)?.fingerprint().short());
        rows.push(Row { key: format!("trust[{i}]"), value, from: from(&["trust", &i.to_string()]) });
    }
    for (i, banned) in profile.profile.banned.iter().enumerate() {
        let value = format!("{}: {}", banned.flag.0, banned.reason.0);
        rows.push(Row { key: format!("banned[{i}]"), value, from: from(&["banned", &i.to_string()]) });
    }
    Ok(rows)
}

fn text(title: &str, rows: &[Row]) -> String {
    let width = |cell: fn(&Row) -> &str| rows.iter().map(|row| cell(row).chars().count()).max().unwrap_or_default();
    let (keys, values) = (width(|row| &row.key), width(|row| &row.value).min(60));
    let line = |row: &Row| format!("{:keys$}  {:values$}  {}", row.key, row.value, row.from);
    std::iter::once(title.to_owned()).chain(rows.iter().map(line)).collect::<Vec<_>>().join("\n")
}
