//! Checks that the program does not use the `compat` modules, which exist only for the released Rust API.

use std::collections::BTreeMap;

use anyhow::{Result, bail};

use crate::command_line::{Module, list_paths, read_sources};
use crate::context::Context;

const FOLDER: &str = "runner";

/// A file may import `compat` if its path has one of these names.
const EXEMPT_NAMES: [&str; 3] = ["api", "compat", "tests"];

pub(crate) fn check(context: &Context) -> Result<()> {
    let mut sources = BTreeMap::new();
    read_sources(&context.source(FOLDER), &[], &mut sources)?;
    let users = list_users(&sources);
    if !users.is_empty() {
        bail!(
            "only api.rs and the compat modules may import compat, but so do these files in {FOLDER}:\n  {}",
            users.join("\n  ")
        );
    }
    Ok(())
}

fn list_users(sources: &BTreeMap<Module, String>) -> Vec<String> {
    let mut users = Vec::new();
    for (module, text) in sources {
        let is_exempt = module.iter().any(|name| EXEMPT_NAMES.contains(&name.as_str()));
        if !is_exempt && list_paths(text).iter().any(|path| path.contains(&"compat")) {
            users.push(module.join("/"));
        }
    }
    users
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_api_may_import_compat() {
        let text = "use runner_core::compat::Cluster;";
        let files = ["src/api", "crates/launch/src/compat", "crates/node/src/host"];
        let sources = files.map(|name| (name.split('/').map(str::to_owned).collect(), text.to_owned()));
        assert_eq!(list_users(&sources.into()), ["crates/node/src/host"]);
    }
}
