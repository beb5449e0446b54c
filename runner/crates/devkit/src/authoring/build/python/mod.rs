//! Builds Python plugins: componentize-py makes a component of the author's modules, the SDK and an interpreter.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::Job;
use super::venv::Venv;
use crate::authoring::{Project, contract, files, tools};
use runner_core::Problem;
use runner_host::Role;

mod dependencies;

/// The tool and the release that runner is tested with.
const TOOL: &str = "componentize-py";
const VERSION: &str = "0.25.1";

/// The module that componentize-py starts from.
const ENTRY: &str = "runner_entry";

/// Builds the project into `job.output`.
pub(super) fn build(job: &Job<'_>) -> Result<(), Problem> {
    let project = job.project;
    let mut sources = Vec::new();
    for role in &project.roles {
        sources.push(super::source_of(project, &format!("src/{}.py", snake(*role)))?);
    }
    let tool = find_or_install(job)?;
    let environment = dependencies::install(job)?;
    let work = project.work();
    contract::write(project, &work.join("wit"))?;
    files::renew(&work.join("sdk"), files::SDK_PYTHON)?;
    files::write(&work.join("entry").join(format!("{ENTRY}.py")), &entry_text(project))?;

    let mut componentize = Command::new(tool);
    componentize.arg("-q").arg("-d").arg(work.join("wit")).args(["-w", contract::WORLD, "componentize"]);
    componentize.arg("-p").arg(project.dir.join("src")).arg("-p").arg(work.join("sdk")).arg("-p").arg(work.join("entry"));
    // componentize-py takes the author's other packages from the active environment: that is the project's own, in
    // whatever shell this runs.
    if let Some(folder) = environment {
        componentize.env("VIRTUAL_ENV", folder);
    }
    // Writes no bytecode files beside the author's sources.
    componentize.env("PYTHONDONTWRITEBYTECODE", "1");
    componentize.arg(ENTRY).arg("-o").arg(&job.output);
    tools::show(&mut componentize)
        .map_err(|problem| super::explain_undeclared(project, &sources, problem, imports_capability))
}

/// Returns the module that exports the world's functions, made of the author's functions.
fn entry_text(project: &Project) -> String {
    let mut text = String::from(
        "\"\"\"Written by `runner plugin build`.\"\"\"\n\nfrom runner_plugin import guest_configuration, guest_network\n\n",
    );
    let names: Vec<String> = project.roles.iter().map(|role| snake(*role)).collect();
    for name in &names {
        // The function is imported by name, so that the build reports a missing one.
        text.push_str(&format!("import {name}\nfrom {name} import {name} as _\nfrom runner_plugin import guest_{name}\n"));
    }
    text.push_str("\nguest_network.bind_libraries()\n");
    text.push_str(&format!("\nConfiguration = guest_configuration.export([{}])\n", names.join(", ")));
    for name in &names {
        let class: String = name.split('_').map(|word| word[..1].to_ascii_uppercase() + &word[1..]).collect();
        text.push_str(&format!("{class} = guest_{name}.export({name})\n"));
    }
    text
}

/// Converts `health-check` to `health_check`.
fn snake(role: Role) -> String {
    role.name().replace('-', "_")
}

/// Whether a line imports a capability's module from the SDK or from the generated bindings.
fn imports_capability(line: &str, capability: &str) -> bool {
    let words: Vec<&str> = line.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty()).collect();
    matches!(words.as_slice(), ["from" | "import", "runner_plugin" | "wit_world", names @ ..] if names.contains(&capability))
}

fn find_or_install(job: &Job<'_>) -> Result<PathBuf, Problem> {
    let venv = Venv::of(&job.project.dir);
    if let Some(found) = venv.command(TOOL).into_iter().chain(tools::on_path(TOOL)).find(|file| is_release(file)) {
        return Ok(found);
    }
    venv.install(job, TOOL, VERSION, "it builds the component")?;
    let place = venv.command(TOOL).filter(|file| is_release(file));
    place.ok_or_else(|| venv.report_broken(TOOL))
}

fn is_release(tool: &Path) -> bool {
    tools::run(Command::new(tool).arg("--version")).is_ok_and(|said| said.trim() == format!("{TOOL} {VERSION}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authoring::Language;

    #[test]
    fn the_entry_has_the_classes_of_the_world() {
        let project = Project {
            dir: "p".into(),
            name: "p".into(),
            language: Language::Python,
            roles: vec![Role::HealthCheck, Role::Promotion],
            capabilities: Vec::new(),
        };
        let text = entry_text(&project);
        assert!(text.contains("\nHealthCheck = guest_health_check.export(health_check)\nPromotion = "), "{text}");
        assert!(text.contains("Configuration = guest_configuration.export([health_check, promotion])"), "{text}");
    }

    #[test]
    fn only_the_sdks_modules_are_capabilities() {
        for line in
            ["from runner_plugin import finding, http", "import runner_plugin.http", "from wit_world.imports import http"]
        {
            assert!(imports_capability(line, "http"), "{line}");
        }
        for line in ["import http.client", "from runner_plugin import finding", "# from the http module"] {
            assert!(!imports_capability(line, "http"), "{line}");
        }
    }
}
