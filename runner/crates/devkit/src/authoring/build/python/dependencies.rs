//! Lets the project's own tool install its packages: uv, Poetry or pip.
//!
//! Only that tool knows where a package comes from and whether it has changed, so it runs at every build.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::authoring::build::Job;
use crate::authoring::build::venv::Venv;
use crate::authoring::{files, tools};
use runner_core::Problem;

const REQUIREMENTS_FILE: &str = "requirements.txt";
const PROJECT_FILE: &str = "pyproject.toml";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Manager {
    Uv,
    Poetry,
    Pip,
}

/// Installs the packages. Returns the environment that has them, if there is one.
pub(super) fn install(job: &Job<'_>) -> Result<Option<PathBuf>, Problem> {
    let dir = fs::canonicalize(&job.project.dir).map_err(|error| files::problem("find", &job.project.dir, &error))?;
    // These tools remove from an environment what the project does not name, so they get one of their own.
    let own = dir.join(".runner/env");
    match find_manager(&dir) {
        Manager::Uv => install_with_uv(job, &own).map(|()| Some(own)),
        Manager::Poetry => install_with_poetry(job, &own).map(|()| Some(own)),
        Manager::Pip => install_with_pip(job).map(|()| Venv::of(&dir).folder().map(Path::to_owned)),
    }
}

fn find_manager(dir: &Path) -> Manager {
    let has_marks =
        |dir: &Path, tool: &str| dir.join(format!("{tool}.lock")).is_file() || has_table(dir, &format!("[tool.{tool}"));
    if has_marks(dir, "poetry") && !dir.join("uv.lock").is_file() {
        Manager::Poetry
    // A member of a workspace has its lock file and its sources at the workspace's root.
    } else if has_table(dir, "[project]") && dir.ancestors().any(|dir| has_marks(dir, "uv")) {
        Manager::Uv
    } else {
        Manager::Pip
    }
}

fn has_table(dir: &Path, start: &str) -> bool {
    fs::read_to_string(dir.join(PROJECT_FILE)).is_ok_and(|text| text.contains(start))
}

fn install_with_uv(job: &Job<'_>, environment: &Path) -> Result<(), Problem> {
    let mut uv =
        Command::new(tools::need("uv", "it installs this project's packages", &["install uv: https://docs.astral.sh/uv/"])?);
    // uv builds a local package again only if its pyproject.toml has changed, or if it is told to.
    uv.args(["sync", "--quiet", "--no-dev", "--no-install-project", "--no-editable", "--reinstall"]);
    uv.args(job.offline.then_some("--offline")).env("UV_PROJECT_ENVIRONMENT", environment).env_remove("VIRTUAL_ENV");
    (job.say)("installing the project's packages with uv ...");
    tools::show(uv.current_dir(&job.project.dir))
}

fn install_with_poetry(job: &Job<'_>, environment: &Path) -> Result<(), Problem> {
    let poetry =
        tools::need("poetry", "it installs this project's packages", &["install Poetry: https://python-poetry.org/"])?;
    if job.offline {
        return Err(Problem::new("Poetry installs this project's packages, and has no offline mode").hint("omit --offline"));
    }
    // Poetry keeps a local package whose version is the same.
    Venv::create_empty(environment)?;
    (job.say)("installing the project's packages with Poetry ...");
    let mut install = Command::new(poetry);
    install.args(["install", "--no-interaction", "--no-root", "--only=main"]).env("VIRTUAL_ENV", environment);
    tools::show(install.current_dir(&job.project.dir))
}

/// An offline build uses the packages that are there.
fn install_with_pip(job: &Job<'_>) -> Result<(), Problem> {
    let mut arguments = Vec::new();
    if job.project.dir.join(REQUIREMENTS_FILE).is_file() {
        arguments.extend(["--requirement", REQUIREMENTS_FILE]);
    }
    if has_table(&job.project.dir, "[project]") {
        arguments.extend(["--editable", "."]);
    }
    if arguments.is_empty() || job.offline {
        return Ok(());
    }
    let installed = Venv::of(&job.project.dir).install_dependencies(job, &arguments);
    installed.map_err(|problem| problem.hint("with --offline, the build uses the packages that .venv has already"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_projects_files_tell_its_tool() {
        for (of_root, of_project, expected) in [
            ("", "", Manager::Pip),
            ("", "[project]\n", Manager::Pip),
            ("", "[project]\n[tool.uv.sources]\n", Manager::Uv),
            ("[tool.uv.workspace]\n", "[project]\n", Manager::Uv),
            ("[tool.uv.workspace]\n", "[tool.ruff]\n", Manager::Pip),
            ("", "[tool.poetry.dependencies]\n", Manager::Poetry),
        ] {
            let root = tempfile::tempdir().unwrap();
            files::write(&root.path().join(PROJECT_FILE), of_root).unwrap();
            files::write(&root.path().join("p").join(PROJECT_FILE), of_project).unwrap();
            assert_eq!(find_manager(&root.path().join("p")), expected, "{of_root}{of_project}");
        }
    }
}
