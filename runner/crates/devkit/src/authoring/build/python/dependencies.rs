//! Installs the packages that `requirements.txt` and `pyproject.toml` name into the project's environment.

use std::fs;

use super::TOOL;
use crate::authoring::build::Job;
use crate::authoring::build::venv::Venv;
use crate::authoring::files;
use runner_core::Problem;

const REQUIREMENTS_FILE: &str = "requirements.txt";

/// The file in the environment that says what was installed last. pip takes seconds to find that it has nothing to do.
const STAMP_FILE: &str = "runner-installed.txt";

/// Runs pip if the project's dependencies have changed. An offline build uses the packages that are there.
pub(super) fn install(job: &Job<'_>) -> Result<(), Problem> {
    // pip also reads the UTF-16 that PowerShell writes, so such a file must not pass for an empty one.
    let read = |name: &str| String::from_utf8_lossy(&fs::read(job.project.dir.join(name)).unwrap_or_default()).into_owned();
    let requirements = list_requirements(&read(REQUIREMENTS_FILE));
    let dependencies = list_project_dependencies(&read("pyproject.toml"))?;
    let wanted = [requirements.as_slice(), &dependencies].concat().join("\n");

    let venv = Venv::of(&job.project.dir);
    let stamp = venv.join(STAMP_FILE);
    if wanted.is_empty() || job.offline || fs::read_to_string(&stamp).is_ok_and(|installed| installed == wanted) {
        return Ok(());
    }
    let mut arguments = dependencies;
    if !requirements.is_empty() {
        arguments.extend(["--requirement".to_owned(), REQUIREMENTS_FILE.to_owned()]);
    }
    let installed = venv.install_dependencies(job, &arguments);
    installed.map_err(|problem| problem.hint("with --offline, the build uses the packages that .venv has already"))?;
    files::write(&stamp, &wanted)
}

/// Returns the lines that ask for anything but the build's own tool.
fn list_requirements(text: &str) -> Vec<String> {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#') && !line.starts_with(TOOL)).map(str::to_owned).collect()
}

fn list_project_dependencies(text: &str) -> Result<Vec<String>, Problem> {
    let invalid =
        |error: toml_edit::TomlError| Problem::new(format!("pyproject.toml is not valid TOML: {}", error.message()));
    let document = toml_edit::Document::parse(text).map_err(invalid)?;
    let listed = document.get("project").and_then(|project| project.get("dependencies")?.as_array());
    Ok(listed.into_iter().flatten().filter_map(|dependency| dependency.as_str()).map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_project_needs_no_pip() {
        assert!(list_requirements(include_str!("../../../../templates/python/requirements.txt")).is_empty());
        assert_eq!(list_requirements("\u{feff}componentize-py==1\r\n# a comment\r\n\r\nsemver>=3\r\n"), ["semver>=3"]);
        assert_eq!(list_project_dependencies("[project]\ndependencies = ['semver']\n").unwrap(), ["semver"]);
        assert!(list_project_dependencies("[tool.ruff]\n").unwrap().is_empty());
    }
}
