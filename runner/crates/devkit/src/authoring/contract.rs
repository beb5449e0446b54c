//! The contract that is built into this program, and the world of a project: the parts of the contract that it exports
//! and imports.

use std::path::Path;

use wit_parser::{Resolve, SourceMap, UnresolvedPackageGroup, WorldId};

use super::Project;
use super::files;
use runner_config::grants::Capability;
use runner_core::Problem;

/// The contract's version.
pub const VERSION: &str = "0.1.5";

/// The versions that a JavaScript plugin's imports may name, oldest first.
pub(crate) const SUPPORTED_VERSIONS: &[&str] = &["0.1.1", "0.1.2", "0.1.3", "0.1.4", VERSION];

/// The name of every project's world, in the package [`PACKAGE`].
pub const WORLD: &str = "plugin";

/// The package that contains a project's world.
pub const PACKAGE: &str = "local:plugin";

/// The versions that `runner plugin wit` prints. A world names one version, so a project's script asks for that one.
pub const PRINTED_VERSIONS: [&str; 2] = ["0.1.4", VERSION];

/// Returns the files of one of the [`PRINTED_VERSIONS`], as paths and texts.
fn list_files(version: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    let files = if version == VERSION { files::CONTRACT } else { files::CONTRACT_0_1_4 };
    files.iter().copied()
}

/// Returns one of the [`PRINTED_VERSIONS`] as one WIT text, for tools that take a single file.
pub fn print_text(version: &str) -> String {
    // A package's name is written once, at the top of its first file.
    let mut texts: Vec<&str> = list_files(version).map(|(_, text)| text.trim_end()).collect();
    texts.sort_by_key(|text| !text.lines().any(|line| line.starts_with("package ")));
    texts.join("\n\n") + "\n"
}

/// Returns one of the [`PRINTED_VERSIONS`] as a binary WIT package: the form in which registries keep packages, and which
/// `wkg` and `wasm-tools` read.
///
/// # Errors
///
/// An error is a bug in runner, and says so.
pub fn encode_package(version: &str) -> Result<Vec<u8>, Problem> {
    let mut resolve = Resolve::default();
    let package = resolve.push_group(parse(list_files(version))?).map_err(|e| bug(&e))?;
    wit_component::encode(&resolve, package).map_err(|e| bug(&e))
}

/// Returns a project's world as WIT: the world of each of its roles, and an import for random bytes and for each
/// capability that it declares.
pub fn world(project: &Project) -> String {
    let mut lines = vec![format!("package {PACKAGE};"), String::new(), format!("world {WORLD} {{")];
    lines.extend(project.roles.iter().map(|role| format!("  include runner:plugin/{role}-plugin@{VERSION};")));
    let declared = project.capabilities.iter().filter(|capability| **capability != Capability::Random);
    lines.extend(declared.chain([&Capability::Random]).map(|c| format!("  import runner:plugin/{}@{VERSION};", c.name())));
    lines.push("}\n".to_owned());
    lines.join("\n")
}

/// Writes a project's world and the contract into a folder, in the layout that every WIT tool expects: the world at the
/// top, the contract under `deps/`. Files that are already up to date are left alone.
///
/// # Errors
///
/// Fails if a file cannot be written.
pub fn write(project: &Project, folder: &Path) -> Result<(), Problem> {
    files::write(&folder.join("world.wit"), &world(project))?;
    files::renew(&folder.join("deps/runner-plugin"), files::CONTRACT)
}

/// Resolves a project's world, for tools that are libraries.
///
/// # Errors
///
/// Never fails for a project that could be loaded. An error is a bug in runner, and says so.
pub fn resolve(project: &Project) -> Result<(Resolve, WorldId), Problem> {
    resolve_text(&world(project))
}

/// Resolves the world [`WORLD`] of a WIT text, which may refer to anything in the contract.
///
/// # Errors
///
/// Fails if the text is not valid WIT, or has no such world.
pub(crate) fn resolve_text(text: &str) -> Result<(Resolve, WorldId), Problem> {
    let mut resolve = Resolve::default();
    resolve.push_group(parse(list_files(VERSION))?).map_err(|e| bug(&e))?;
    let package = resolve.push_group(parse([("world.wit", text)])?).map_err(|e| bug(&e))?;
    let world = resolve.select_world(&[package], Some(WORLD)).map_err(|e| bug(&e))?;
    Ok((resolve, world))
}

fn parse<'a>(files: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<UnresolvedPackageGroup, Problem> {
    let mut sources = SourceMap::default();
    files.into_iter().for_each(|(path, text)| sources.push_str(path, text));
    sources.parse().map_err(|(_, e)| bug(&e))
}

fn bug(error: &dyn std::fmt::Display) -> Problem {
    Problem::new(format!("the contract cannot be read (a bug in runner): {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authoring::Language;
    use runner_config::grants::Capability;
    use runner_host::Role;

    fn project(roles: &[Role], capabilities: &[Capability]) -> Project {
        Project {
            dir: ".".into(),
            name: "p".into(),
            language: Language::C,
            roles: roles.into(),
            capabilities: capabilities.into(),
        }
    }

    #[test]
    fn a_world_has_the_roles_and_capabilities_that_are_declared() {
        let text = world(&project(&[Role::Promotion], &[Capability::Http]));
        let expected = "package local:plugin;\n\nworld plugin {\n  include runner:plugin/promotion-plugin@0.1.5;\n  import \
                        runner:plugin/http@0.1.5;\n  import runner:plugin/random@0.1.5;\n}\n";
        assert_eq!(text, expected);
    }

    /// Returns the lines of the contract's package, whatever form it was in. Their order is that of the files.
    fn printed(resolve: &Resolve) -> Vec<String> {
        let (package, _) = resolve.packages.iter().next().unwrap();
        let mut printer = wit_component::WitPrinter::default();
        printer.print(resolve, package, &[]).unwrap();
        let mut lines: Vec<_> = String::from(printer.output).lines().map(str::to_owned).collect();
        lines.sort();
        lines
    }

    #[test]
    fn the_text_and_the_package_are_the_whole_contract() {
        let wit = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../wit");
        for version in PRINTED_VERSIONS {
            let folder = if version == VERSION { wit.clone() } else { wit.join("released").join(version) };
            let mut of_files = Resolve::default();
            of_files.push_path(folder).unwrap();
            let mut of_text = Resolve::default();
            of_text.push_str("contract.wit", &print_text(version)).unwrap();
            assert_eq!(printed(&of_text), printed(&of_files), "{version}");
            let of_package = wit_component::decode(&encode_package(version).unwrap()).unwrap();
            assert_eq!(printed(of_package.resolve()), printed(&of_files), "{version}");
        }
    }

    #[test]
    fn every_world_resolves_to_its_exports() {
        let (resolve, world) = resolve(&project(&Role::ALL, &Capability::ALL)).unwrap();
        let world = &resolve.worlds[world];
        let names = |items: &mut dyn Iterator<Item = &wit_parser::WorldKey>| -> Vec<String> {
            items.map(|key| resolve.name_world_key(key)).collect()
        };
        let exports = names(&mut world.exports.keys());
        assert_eq!(exports.len(), Role::ALL.len() + 1, "{exports:?}");
        let imports = names(&mut world.imports.keys());
        for capability in Capability::ALL {
            assert!(imports.contains(&format!("runner:plugin/{}@0.1.5", capability.name())), "{imports:?}");
        }
        let released =
            include_str!("../../../../../wit/plugin.wit").lines().find_map(|l| l.strip_prefix("package runner:plugin@"));
        assert_eq!(released, Some("0.1.5;"), "contract::VERSION is the contract's");
    }
}
