//! Checks that the table in the architecture page names the dependencies between our crates correctly.

use std::fs;

use anyhow::{Context as _, Result, bail};
use serde_json::Value;

use crate::{context::Context, process};

const PAGE: &str = "docs/dev/architecture.md";

/// Compares the page with the manifests of the crates in `runner/crates/`. Dependencies that only tests need do not
/// count.
pub(crate) fn check(context: &Context) -> Result<()> {
    let text = process::output(&mut context.cargo(&["metadata", "--no-deps", "--format-version", "1"]))?;
    let metadata: Value = serde_json::from_str(&text).context("failed to read cargo's metadata")?;
    let rows = rows(&metadata);
    if rows.is_empty() {
        bail!("there are no crates in runner/crates");
    }
    let page = fs::read_to_string(context.source(PAGE)).with_context(|| format!("failed to read {PAGE}"))?;
    let missing: Vec<_> = rows.into_iter().filter(|row| !page.lines().any(|line| line.starts_with(row))).collect();
    if !missing.is_empty() {
        bail!("{PAGE} has no rows that begin with:\n  {}", missing.join("\n  "));
    }
    Ok(())
}

/// The beginning of each crate's row. The crate `features` is left out, because it has no code.
fn rows(metadata: &Value) -> Vec<String> {
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let ours = packages.filter(|package| package["manifest_path"].as_str().is_some_and(|at| at.contains("/runner/crates/")));
    let row = |package: &Value| {
        let name = package["name"].as_str()?.strip_prefix("runner-")?;
        let mut below: Vec<_> = package["dependencies"].as_array()?.iter().filter_map(used).collect();
        below.sort_unstable();
        let below: String = below.join(", ");
        let space = if below.is_empty() { "" } else { " " };
        (name != "features").then(|| format!("| [`{name}`](../../runner/crates/{name}) |{space}{below} |"))
    };
    ours.filter_map(row).collect()
}

fn used(dependency: &Value) -> Option<String> {
    let name = dependency["name"].as_str()?.strip_prefix("runner-")?;
    (dependency["kind"].is_null() && name != "features").then(|| format!("`{name}`"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_row_names_what_the_crate_itself_uses() {
        let on = |name: &str, kind: Option<&str>| json!({ "name": name, "kind": kind });
        let below = [on("runner-tls", None), on("runner-core", None), on("runner-report", Some("dev")), on("tokio", None)];
        let package = |name: &str, below: &[Value]| json!({ "name": name, "manifest_path": format!("/x/runner/crates/{name}/Cargo.toml"), "dependencies": below });
        let other = json!({ "name": "runner", "manifest_path": "/x/runner/Cargo.toml", "dependencies": [] });
        let packages = [package("runner-etcd", &below), package("runner-core", &[on("runner-features", None)]), other];
        let expected =
            ["| [`etcd`](../../runner/crates/etcd) | `core`, `tls` |", "| [`core`](../../runner/crates/core) | |"];
        assert_eq!(rows(&json!({ "packages": packages })), expected);
    }
}
