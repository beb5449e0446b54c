//! The project's own virtual environment, `.venv`, for tools that come as Python packages.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::Job;
use crate::authoring::tools;
use runner_core::Problem;

/// Variables with which people point Python and pip to other folders.
const ELSEWHERE: [&str; 6] = ["PYTHONHOME", "PYTHONPATH", "PIP_PREFIX", "PIP_ROOT", "PIP_TARGET", "PIP_USER"];

const GET_PYTHON: &str = "install Python 3.10 or newer: https://python.org, or `apt-get install python3 python3-venv`";

/// Returns a command that runs this Python with the packages of its own environment. The user's package indexes still count.
fn python(program: &Path) -> Command {
    let mut command = Command::new(program);
    for name in ELSEWHERE {
        command.env_remove(name);
    }
    command
}

/// The virtual environment of a project, which may not exist yet.
pub(super) struct Venv {
    dir: PathBuf,
}

impl Venv {
    /// Returns the virtual environment of the project in this folder.
    pub(super) fn of(project: &Path) -> Self {
        Self { dir: project.canonicalize().unwrap_or_else(|_| project.to_owned()).join(".venv") }
    }

    /// Returns the environment's folder, if it exists.
    pub(super) fn folder(&self) -> Option<&Path> {
        self.dir.is_dir().then_some(&self.dir)
    }

    /// Returns the path of a command in the environment, if it is installed.
    pub(super) fn command(&self, name: &str) -> Option<PathBuf> {
        Some(self.dir.join("bin").join(name)).filter(|file| tools::is_executable(file))
    }

    /// Creates an environment without any package in this folder, in the place of what is there.
    pub(super) fn create_empty(dir: &Path) -> Result<(), Problem> {
        let system = tools::need("python3", "it is needed to install the project's dependencies", &[GET_PYTHON])?;
        tools::run(python(&system).args(["-m", "venv", "--clear", "--without-pip"]).arg(dir)).map(drop)
    }

    /// Returns the error for a package that pip considers installed, but that does not run.
    pub(super) fn report_broken(&self, package: &str) -> Problem {
        Problem::new(format!("pip installed {package}, but it does not run")).hint(tools::suggest_reinstall(&self.dir))
    }

    /// Announces and installs a package. Creates the environment first if it does not exist.
    pub(super) fn install(&self, job: &Job<'_>, package: &str, version: &str, purpose: &str) -> Result<(), Problem> {
        let wanted = format!("{package}=={version}");
        let venv = self.dir.display();
        let by_hand = format!("python3 -m venv {venv} && {venv}/bin/pip install {wanted}");
        if job.offline {
            return Err(Problem::new(format!(
                "{wanted} is not installed ({purpose}), and --offline forbids downloading it"
            ))
            .hint(by_hand));
        }
        let system =
            tools::need("python3", &format!("it is needed to install {package} ({purpose})"), &[GET_PYTHON, &by_hand])?;
        (job.say)(&format!("installing {wanted} with pip into {venv} ..."));
        let mut pip = self.pip(&system).map_err(|trouble| trouble.hint("apt-get install python3-venv"))?;
        tools::show(pip.args([
            "install",
            "--no-user",
            "--quiet",
            "--disable-pip-version-check",
            "--only-binary",
            ":all:",
            &wanted,
        ]))?;
        Ok(())
    }

    /// Announces and installs the project's own dependencies. `arguments` are those of `pip install`.
    pub(super) fn install_dependencies(&self, job: &Job<'_>, arguments: &[&str]) -> Result<(), Problem> {
        let system = tools::need("python3", "it is needed to install the project's dependencies", &[GET_PYTHON])?;
        (job.say)(&format!("installing the project's dependencies with pip into {} ...", self.dir.display()));
        let mut pip = self.pip(&system).map_err(|trouble| trouble.hint("apt-get install python3-venv"))?;
        pip.args(["install", "--no-user", "--quiet", "--disable-pip-version-check"]).args(arguments);
        tools::show(pip.current_dir(&job.project.dir))
    }

    /// Creates the environment if it does not exist, and returns the pip that installs into it. Debian's Python comes
    /// without the module that puts pip into an environment; in that case, a pip from outside is used.
    fn pip(&self, system: &Path) -> Result<Command, Problem> {
        let inside = self.dir.join("bin/python");
        let own = || {
            let mut pip = python(&inside);
            pip.args(["-m", "pip"]);
            pip
        };
        if tools::is_executable(&inside) && tools::run(own().arg("--version")).is_ok() {
            return Ok(own());
        }
        let Err(refused) = tools::run(python(system).args(["-m", "venv"]).arg(&self.dir)) else { return Ok(own()) };
        tools::run(python(system).args(["-m", "venv", "--without-pip"]).arg(&self.dir))?;
        tools::run(python(system).args(["-m", "pip", "--version"])).map_err(|_| refused)?;
        let mut pip = python(system);
        pip.args(["-m", "pip", "--python"]).arg(inside);
        Ok(pip)
    }
}
