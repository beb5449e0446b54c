//! Checks that the command line only parses, wires and prints: it leaves journals and launchers to the crate `node`, and its
//! modules import each other in one direction.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, bail};

use crate::context::Context;

const FOLDER: &str = "runner/src/cli";

/// What opens a journal or reaches a launcher in the crates below `node`. Its own functions for that are private.
const FORBIDDEN_NAMES: [&str; 9] = [
    "Journal",
    "RecoveryJournal",
    "Launcher",
    "Installation",
    "ProcessLauncher",
    "StaticPodLauncher",
    "SystemdLauncher",
    "ExternalLauncher",
    "Staging",
];

/// What `cli` may import from its own crate. All else there is the released API.
const OWN_NAMES: [&str; 2] = ["cli", "Distribution"];

/// A module's path below the directory that is checked.
pub(crate) type Module = Vec<String>;

pub(crate) fn check(context: &Context) -> Result<()> {
    let mut sources = BTreeMap::new();
    read_sources(&context.source(FOLDER), &[], &mut sources)?;
    let faults = list_faults(&sources);
    if !faults.is_empty() {
        bail!("in {FOLDER}:\n  {}", faults.join("\n  "));
    }
    Ok(())
}

pub(crate) fn read_sources(folder: &Path, parent: &[String], sources: &mut BTreeMap<Module, String>) -> Result<()> {
    for entry in fs::read_dir(folder).with_context(|| format!("failed to read {}", folder.display()))? {
        let path = entry?.path();
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let module: Module = parent.iter().cloned().chain((name != "mod").then_some(name)).collect();
        if path.is_dir() {
            read_sources(&path, &module, sources)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            sources.insert(module, fs::read_to_string(&path).with_context(|| format!("failed to read {}", path.display()))?);
        }
    }
    Ok(())
}

fn list_faults(sources: &BTreeMap<Module, String>) -> Vec<String> {
    let mut faults = Vec::new();
    let mut imports: BTreeMap<&[String], BTreeSet<&[String]>> = BTreeMap::new();
    for (module, text) in sources.iter().filter(|(module, _)| module.last().is_none_or(|name| name != "tests")) {
        for path in list_paths(text) {
            let forbidden = path.iter().filter(|name| FORBIDDEN_NAMES.contains(name));
            faults
                .extend(forbidden.map(|name| format!("{} uses {name}, which belongs in the crate node", module.join("::"))));

            if let ["crate", name, ..] = path[..]
                && !OWN_NAMES.contains(&name)
            {
                faults
                    .push(format!("{} uses the public name crate::{name}: import the crate that has it", module.join("::")));
            }

            let Some(target) = resolve(module, &path) else { continue };
            let Some(target) = sources.keys().filter(|known| target.starts_with(known)).max_by_key(|known| known.len())
            else {
                continue;
            };
            // An import counts between the two modules where the paths part, so folders must not form a cycle either.
            if let Some(depth) = module.iter().zip(target).position(|(own, other)| own != other) {
                imports.entry(&module[..=depth]).or_default().insert(&target[..=depth]);
            }
        }
    }
    let cyclic = imports.keys().filter(|module| imports_itself(module, &imports));
    faults.extend(cyclic.map(|module| format!("{} is part of an import cycle", module.join("::"))));
    faults
}

/// Returns every path of several segments outside of comments and tests, with the lists of `use` expanded.
pub(crate) fn list_paths(text: &str) -> Vec<Vec<&str>> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    let (mut paths, mut prefixes, mut path) = (Vec::new(), Vec::<Vec<&str>>::new(), Vec::new());
    for line in lines {
        let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
        for piece in line.split_inclusive(is_separator) {
            let word = piece.trim_end_matches(is_separator);
            path.extend((!word.is_empty()).then_some(word));
            match &piece[word.len()..] {
                ":" => continue,
                "{" if word.is_empty() && !path.is_empty() => prefixes.push(path.clone()),
                end => {
                    paths.extend((path.len() > 1).then(|| path.clone()));
                    if end == "}" {
                        prefixes.pop();
                    }
                }
            }
            path = prefixes.last().cloned().unwrap_or_default();
        }
    }
    paths
}

/// Returns a path as seen from `cli`, or `None` if it leads elsewhere.
fn resolve(module: &[String], path: &[&str]) -> Option<Module> {
    let ups = path.iter().take_while(|name| **name == "super").count();
    let (base, rest) = match path {
        ["crate", "cli", rest @ ..] => (&[][..], rest),
        ["super", ..] => (&module[..module.len().checked_sub(ups)?], &path[ups..]),
        _ => return None,
    };
    Some(base.iter().cloned().chain(rest.iter().map(|name| (*name).to_owned())).collect())
}

fn imports_itself(start: &[String], imports: &BTreeMap<&[String], BTreeSet<&[String]>>) -> bool {
    let (mut reached, mut pending) = (BTreeSet::new(), vec![start]);
    while let Some(module) = pending.pop() {
        pending.extend(imports.get(module).into_iter().flatten().filter(|next| reached.insert(**next)));
    }
    reached.contains(start)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faults(files: &[(&str, &str)]) -> Vec<String> {
        list_faults(
            &files.iter().map(|(name, text)| (name.split('/').map(str::to_owned).collect(), text.to_string())).collect(),
        )
    }

    #[test]
    fn cycles_of_files_and_of_folders_are_found() {
        let (one, two) = (("a/one", "use super::two::X;"), ("a/two", "use crate::cli::b::{\n    other, three::Y,\n};"));
        assert_eq!(faults(&[one, two, ("b/three", "// use crate::cli::a::one;")]), [""; 0]);
        assert_eq!(faults(&[one, two, ("b/three", "fn f() { crate::cli::a::one::g() }")]).len(), 2);
        assert_eq!(
            faults(&[one, ("a/two", "use super::{one, three};")]),
            ["a::one is part of an import cycle", "a::two is part of an import cycle"]
        );
    }

    #[test]
    fn a_second_name_of_a_module_is_found() {
        assert_eq!(faults(&[("a", "use crate::pipeline::Failure;\nuse crate::Distribution;")]).len(), 1);
    }

    #[test]
    fn journals_and_launchers_are_found() {
        let text = "use runner_core::pipeline::{Failure, Journal};\nuse runner_core::terms::LauncherKind;";
        assert_eq!(faults(&[("a", text)]), ["a uses Journal, which belongs in the crate node"]);
    }
}
