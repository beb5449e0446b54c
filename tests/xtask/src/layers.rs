//! Checks that no module of the crate `core` uses a module above it.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use crate::command_line::{Module, list_paths, read_sources};
use crate::context::Context;

const FOLDER: &str = "runner/crates/core/src";

/// The modules of each layer, from the top. Those of one layer may use each other.
const LAYERS: [&[&str]; 5] =
    [&["lib", "pipeline", "workflow"], &["diagnosis"], &["ports"], &["cluster", "event", "policy"], &["base"]];

pub(crate) fn check(context: &Context) -> Result<()> {
    let mut sources = BTreeMap::new();
    read_sources(&context.source(FOLDER), &[], &mut sources)?;
    let faults = list_faults(&sources);
    ensure!(faults.is_empty(), "in {FOLDER}:\n  {}", faults.join("\n  "));
    Ok(())
}

fn list_faults(sources: &BTreeMap<Module, String>) -> Vec<String> {
    let mut faults = Vec::new();
    for (module, text) in sources {
        let Some(depth) = LAYERS.iter().position(|layer| layer.contains(&module[0].as_str())) else {
            faults.push(format!("{} is in no layer", module[0]));
            continue;
        };
        let above = LAYERS[..depth].concat();
        for path in list_paths(text) {
            if let ["crate", name, ..] = path[..]
                && above.contains(&name)
            {
                faults.push(format!("{} uses {name}, which is above it", module.join("::")));
            }
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_uses_only_its_own_layer_and_those_below() {
        for (module, text, count) in [
            ("cluster", "use crate::pipeline::Run;", 1),
            ("base", "use crate::{clock, policy};", 1),
            ("extra", "", 1),
            ("cluster", "use crate::policy::Gate;", 0),
            ("pipeline", "use crate::diagnosis::Fact;", 0),
        ] {
            let sources = BTreeMap::from([(vec![module.to_owned()], text.to_owned())]);
            assert_eq!(list_faults(&sources).len(), count, "{module}: {text}");
        }
    }
}
