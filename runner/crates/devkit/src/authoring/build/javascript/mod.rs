//! Builds JavaScript and TypeScript plugins: esbuild bundles the author's sources and the SDK into one file, and
//! componentize-qjs makes a component of it.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::Job;
use crate::authoring::{Language, Project, contract, files, tools};
use runner_config::grants::Capability;
use runner_core::Problem;
use runner_host::Role;

mod imports;
mod types;

/// The tools that every build needs.
const PACKAGES: [Package; 2] = [
    Package { name: "componentize-qjs", command: "componentize-qjs", version: "0.4.5" },
    Package { name: "esbuild", command: "esbuild", version: "0.28.2" },
];

/// The interfaces of the contract that every plugin may import.
const ALWAYS: [&str; 6] = ["facts", "change", "logging", "clock", "settings", "random"];

/// A tool from npm, with the release that runner is tested with.
#[derive(Clone, Copy)]
struct Package {
    name: &'static str,
    command: &'static str,
    version: &'static str,
}

/// Builds the project into `job.output`.
pub(super) fn build(job: &Job<'_>) -> Result<(), Problem> {
    let project = job.project;
    for role in &project.roles {
        super::source_of(project, &source(project.language, *role))?;
    }
    let must_check_types = project.language == Language::Ts;
    let packages: Vec<Package> = PACKAGES.into_iter().chain(must_check_types.then_some(types::PACKAGE)).collect();
    let tools = find_or_install(job, &packages)?;
    install_dependencies(job)?;
    let work = project.work();
    contract::write(project, &work.join("wit"))?;
    files::renew(&work.join("sdk"), files::SDK_JS)?;
    // The source map's paths are relative to the bundle, and esbuild resolves links only in those of the sources.
    let work = absolute(&work);
    let (entry, bundle) = (work.join("entry.js"), work.join("bundle.mjs"));
    files::write(&entry, &entry_text(project))?;

    let aliases = imports::write(project, &work)?;
    let program = find_native_esbuild(&tools[1]).unwrap_or_else(|| tools[1].clone());
    let esbuild = || {
        let mut esbuild = tool(&program);
        // esbuild renames functions whose names collide, and stacks would show that.
        esbuild.arg("--keep-names");
        esbuild.arg(&entry).args([
            "--bundle",
            "--format=esm",
            "--target=es2023",
            "--external:runner:*",
            "--log-level=warning",
        ]);
        esbuild.arg(format!("--alias:runner-plugin={}", work.join("sdk").display())).args(&aliases);
        esbuild.arg(format!("--outfile={}", bundle.display())).args(["--sourcemap=external", "--sources-content=false"]);
        esbuild
    };
    tools::show(&mut esbuild())?;
    // The engine runs its own promises only while the plugin is built. So `async` is rewritten to use the SDK's promises.
    // That fails only for a top-level `await`, and the first bundle is then still there.
    if tools::run(esbuild().arg("--supported:async-await=false")).is_err() {
        (job.say)("warning: because of an `await` at the top level of a module, the plugin cannot use `async` in a call");
    }
    let script = std::fs::read_to_string(&bundle).map_err(|e| files::problem("read", &bundle, &e))?;
    declared(project, &script)?;
    if must_check_types {
        types::check(project, &tools[2])?;
    }
    files::write(&bundle, &append_source_map(&script, &work.join("bundle.mjs.map"))?)?;

    let mut componentize = tool(&tools[0]);
    componentize.arg("-w").arg(work.join("wit")).args(["-n", contract::WORLD]).arg("-j").arg(&bundle);
    // Without `--sync` the component needs the asynchronous ABI, which runner's host does not offer.
    componentize.args(["--sync", "--stub-wasi"]).arg("-o").arg(&job.output);
    // Its stdout only repeats the arguments.
    tools::read_stdout(&mut componentize).map(drop)
}

/// Returns the bundle with a last line that hands its source map to the SDK's `stack.js`.
fn append_source_map(script: &str, map_file: &Path) -> Result<String, Problem> {
    let map = std::fs::read_to_string(map_file).map_err(|e| files::problem("read", map_file, &e))?;
    Ok(format!("{script}\nglobalThis[Symbol.for('runner.useSourceMap')]({map});\n"))
}

/// Returns the command for a tool that runs in Node.js, without the options that people set for their own programs.
fn tool(path: &Path) -> Command {
    let mut command = Command::new(path);
    command.env_remove("NODE_OPTIONS");
    command
}

/// Returns the source file of a role, relative to the project's folder.
fn source(language: Language, role: Role) -> String {
    let ending = if language == Language::Ts { "ts" } else { "js" };
    format!("src/{role}.{ending}")
}

/// Returns the module that componentize-qjs starts from. It exports the world's functions, made of the author's
/// functions.
fn entry_text(project: &Project) -> String {
    let mut text = String::from("// Written by `runner plugin build`.\nimport * as guest from 'runner-plugin/guest';\n");
    if project.capabilities.contains(&Capability::Http) {
        text.push_str("import 'runner-plugin/bind/fetch.js';\n");
    }
    let (mut modules, mut exports) = (Vec::new(), String::new());
    for role in &project.roles {
        let name = camel(role.name());
        let path = source(project.language, *role);
        // The function is also imported by name, so that esbuild reports a missing one.
        text.push_str(&format!(
            "import * as {name}Module from '../{path}';\nimport {{ {name} as {name}Function }} from '../{path}';\n"
        ));
        exports.push_str(&format!("export const {name} = guest.{name}({{ ...{name}Module, {name}: {name}Function }});\n"));
        modules.push(format!("{name}Module"));
    }
    text + &format!("export const configuration = guest.configuration([{}]);\n{exports}", modules.join(", "))
}

/// Converts `health-check` to `healthCheck`.
fn camel(kebab: &str) -> String {
    let mut words = kebab.split('-');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |text, word| text + &word[..1].to_ascii_uppercase() + &word[1..])
}

/// Checks that the project file declares every capability that the sources import.
fn declared(project: &Project, script: &str) -> Result<(), Problem> {
    for (at, _) in script.match_indices("runner:plugin/") {
        let name: String = script[at + 14..].chars().take_while(|c| c.is_ascii_lowercase() || *c == '-').collect();
        if ALWAYS.contains(&name.as_str()) || project.capabilities.iter().any(|c| c.name() == name) {
            continue;
        }
        if let Some(capability) = Capability::of_name(&name) {
            return Err(super::undeclared(project, &[capability]));
        }
    }
    Ok(())
}

/// Finds the tools in the project's `node_modules`, in one above it, or on the `PATH`. Otherwise installs them into
/// the project.
fn find_or_install(job: &Job<'_>, packages: &[Package]) -> Result<Vec<PathBuf>, Problem> {
    let dir = absolute(&job.project.dir);
    let find_all = || packages.iter().map(|package| find(&dir, package)).collect::<Option<Vec<_>>>();
    if let Some(found) = find_all() {
        return Ok(found);
    }
    let wanted: Vec<String> = packages.iter().map(|Package { name, version, .. }| format!("{name}@{version}")).collect();
    let by_hand = format!("npm install --save-dev {}   # in {}", wanted.join(" "), dir.display());
    if job.offline {
        check_installed(&dir, packages)?;
        return Err(Problem::new(format!(
            "{} are not installed, and --offline forbids downloading them",
            wanted.join(" and ")
        ))
        .hint(by_hand));
    }
    let mut install = prepare_npm_install(&dir, &wanted.join(" and ")).map_err(|problem| problem.hint(&by_hand))?;
    (job.say)(&format!("installing {} with npm into {} ...", wanted.join(" and "), dir.join("node_modules").display()));
    tools::show(install.args(["--save-dev", "--save-exact"]).args(&wanted))?;
    check_installed(&dir, packages)?;
    find_all().ok_or_else(|| Problem::new("npm installed the tools, but they are not in node_modules/.bin").hint(by_hand))
}

/// Runs `npm install` if `package.json` has a dependency that is not installed.
fn install_dependencies(job: &Job<'_>) -> Result<(), Problem> {
    let dir = absolute(&job.project.dir);
    let text = std::fs::read_to_string(dir.join("package.json")).unwrap_or_default();
    let manifest: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
    let is_installed = |name: &String| dir.ancestors().any(|folder| folder.join("node_modules").join(name).exists());
    let is_complete = manifest["dependencies"].as_object().is_none_or(|dependencies| dependencies.keys().all(is_installed));
    if is_complete || job.offline {
        return Ok(());
    }
    let mut install = prepare_npm_install(&dir, "the project's dependencies")?;
    (job.say)(&format!("installing the project's dependencies with npm into {} ...", dir.join("node_modules").display()));
    tools::show(&mut install)
}

/// Returns the command that installs packages into the project. `packages` names them in the error for a missing npm.
fn prepare_npm_install(dir: &Path, packages: &str) -> Result<Command, Problem> {
    let get = "install Node.js 18 or newer, which brings it: https://nodejs.org, or `apt-get install nodejs npm`";
    let mut install = Command::new(tools::need("npm", &format!("it is needed to install {packages}"), &[get])?);
    // The tools contain their binaries, and a plugin can use no native code. So no install script is needed, and none is run.
    install.args(["install", "--ignore-scripts", "--no-audit", "--no-fund"]).current_dir(dir);
    // People's own settings (`.npmrc`, `NODE_ENV=production`) may leave out what is needed here, or install it elsewhere. Their
    // registries and credentials still count.
    install.args([
        "--include=dev",
        "--include=optional",
        "--bin-links",
        "--location=project",
        "--no-global",
        "--no-dry-run",
    ]);
    Ok(install)
}

/// Fails if the project has a tool that does not run. npm does not always repair that.
fn check_installed(dir: &Path, packages: &[Package]) -> Result<(), Problem> {
    let modules = dir.join("node_modules");
    let installed = packages.iter().map(|package| modules.join(".bin").join(package.command));
    installed.filter(|file| file.exists()).try_for_each(|file| show_if_broken(&file)).map_err(|problem| {
        if tools::on_path("node").is_none() {
            problem.hint("install Node.js 18 or newer")
        } else {
            problem.hint(tools::suggest_reinstall(&modules))
        }
    })
}

/// Starts a tool. Its native part is a package of its own, for one platform.
fn try_tool(path: &Path) -> Result<(), Problem> {
    tools::run(tool(path).arg("--help")).map(drop)
}

/// Starts a broken tool a second time, so that the author sees its output.
fn show_if_broken(path: &Path) -> Result<(), Problem> {
    try_tool(path).or_else(|_| tools::show(tool(path).arg("--help")))
}

/// Returns the binary that esbuild's script for Node.js starts. The script prints a stack of its own after every error.
fn find_native_esbuild(script: &Path) -> Option<PathBuf> {
    let platforms = script.canonicalize().ok()?.ancestors().nth(3)?.join("@esbuild");
    let mut binaries = std::fs::read_dir(platforms).ok()?.flatten().map(|platform| platform.path().join("bin/esbuild"));
    binaries.find(|binary| try_tool(binary).is_ok())
}

fn find(dir: &Path, Package { command, version, .. }: &Package) -> Option<PathBuf> {
    let above = dir.ancestors().map(|folder| folder.join("node_modules/.bin").join(command));
    let mut there = above.filter(|file| tools::is_executable(file)).chain(tools::on_path(command));
    there.find(|file| is_release(file, version) && try_tool(file).is_ok())
}

/// Whether a command has this release, according to the manifest of its package. Any release of esbuild will do,
/// because its output is plain JavaScript. So will any TypeScript from 5 on, which authors choose for their editors.
fn is_release(command: &Path, version: &str) -> bool {
    let Ok(real) = command.canonicalize() else { return false };
    let manifests = real.ancestors().skip(1).take(3).map(|folder| folder.join("package.json"));
    let texts = manifests.filter_map(|file| std::fs::read_to_string(file).ok());
    let packages: Vec<serde_json::Value> = texts.filter_map(|text| serde_json::from_str(&text).ok()).collect();
    packages.iter().any(|package| package["name"] == "esbuild" || types::is_usable(package) || package["version"] == version)
}

fn absolute(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn names_are_those_of_the_bindings() {
        assert_eq!(Role::ALL.map(|role| camel(role.name())), ["healthCheck", "promotion", "notifier"]);
    }

    #[test]
    fn what_is_imported_must_be_declared() {
        let mut project = Project {
            dir: "p".into(),
            name: "p".into(),
            language: Language::Js,
            roles: vec![Role::Promotion],
            capabilities: Vec::new(),
        };
        let script =
            "import { send } from \"runner:plugin/http@0.1.1\";\nimport { log } from \"runner:plugin/logging@0.1.1\";";
        let trouble = declared(&project, script).unwrap_err();
        assert!(trouble.message.plain().contains("imports http"), "{trouble:?}");
        project.capabilities.push(Capability::Http);
        assert_eq!(declared(&project, script), Ok(()));
    }
}
