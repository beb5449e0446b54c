//! Builds a project into a component: runs the language's build, then checks the result against the project file and
//! the contract.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::{Language, PROJECT_FILE, Project, files, go};
use runner_config::grants::Capability;
use runner_core::{Problem, message, runner};
use runner_host::{ComponentReport, Role};
use wasm_encoder::{ComponentSection as _, CustomSection};

mod c;
mod javascript;
mod python;
pub(super) mod rust;
mod venv;

/// The inputs of a language's build.
pub struct Job<'a> {
    /// The project.
    pub project: &'a Project,
    /// Where to write the component. The folder exists, the component does not.
    pub output: PathBuf,
    /// Whether the build must not download anything.
    pub offline: bool,
    /// Reports progress to the author: one line before each step that may take long, and before anything is installed.
    pub say: &'a (dyn Fn(&str) + Sync),
}

/// A finished component.
#[derive(Clone, Debug)]
pub struct Built {
    /// The description of the component.
    pub description: ComponentReport,
    /// How long the language's tools took.
    pub took: Duration,
    /// How long it took to compile the component for this machine. The compiled code is kept.
    pub compiled: Duration,
}

/// Builds a project into the file `place`, and checks that the result keeps the promises of the project file. Compiled
/// code is kept in `cache`, so that the first use of the plugin does not have to wait for it. A component that does not
/// keep the promises does not replace an older one.
///
/// Blocks for as long as the tools take. The tools write their messages to this process's stderr.
///
/// # Errors
///
/// Fails if a tool is missing or fails, or if the component does not keep the promises of the project file.
pub fn build(
    project: &Project,
    place: &Path,
    offline: bool,
    cache: Option<&Path>,
    say: &(dyn Fn(&str) + Sync),
) -> Result<Built, Problem> {
    let unfinished = project.work().join("unfinished").join(format!("{}.wasm", project.name));
    for folder in [place.parent(), unfinished.parent()].into_iter().flatten() {
        std::fs::create_dir_all(folder).map_err(|e| files::problem("create", folder, &e))?;
    }
    let _ = std::fs::remove_file(&unfinished);
    let job = Job { project, output: unfinished.clone(), offline, say };
    say(&format!("building {} ({}) ...", project.name, project.language.title()));
    let start = Instant::now();
    match project.language {
        Language::Rust => rust::build(&job)?,
        Language::Go => go::build(&job)?,
        Language::Js | Language::Ts => javascript::build(&job)?,
        Language::Python => python::build(&job)?,
        Language::C => c::build(&job)?,
    }
    append_about(project, &unfinished)?;
    let took = start.elapsed();
    say(&format!("compiling {} for this machine ...", project.name));
    let start = Instant::now();
    let mut description = runner_host::inspect(&unfinished, cache)?;
    let compiled = start.elapsed();
    keeps_promises(project, &description)?;
    put(&unfinished, place)?;
    description.path = place.to_owned();
    Ok(Built { description, took, compiled })
}

/// Adds the project file's version, description and settings to the component.
fn append_about(project: &Project, component: &Path) -> Result<(), Problem> {
    let mut sections = Vec::new();
    for (name, text) in project.read_about()?.list_sections() {
        CustomSection { name: name.into(), data: text.as_bytes().into() }.append_to_component(&mut sections);
    }
    // The toolchain's file may be read-only, or a link to the one in its cache.
    let read = std::fs::read(component).map_err(|e| files::problem("read", component, &e))?;
    let written = std::fs::remove_file(component).and_then(|()| std::fs::write(component, [read, sections].concat()));
    written.map_err(|e| files::problem("write", component, &e))
}

/// Puts the finished component in its place in one step.
fn put(from: &Path, place: &Path) -> Result<(), Problem> {
    let component = std::fs::read(from).map_err(|e| files::problem("read", from, &e))?;
    runner_core::whole_file::write_public(place, &component).map_err(|e| files::problem("write", place, &e))?;
    std::fs::remove_file(from).map_err(|e| files::problem("remove", from, &e))
}

/// Checks that a component keeps the promises of its project file.
fn keeps_promises(project: &Project, description: &ComponentReport) -> Result<(), Problem> {
    let file = project.dir.join(PROJECT_FILE);
    let roles: Vec<Role> = project.roles.iter().copied().filter(|role| !description.roles.contains(role)).collect();
    if !roles.is_empty() {
        let names = |roles: &[Role]| match roles {
            [] => "none".to_owned(),
            roles => roles.iter().map(Role::to_string).collect::<Vec<_>>().join(", "),
        };
        let what = format!("{} declares the roles {}", file.display(), names(&project.roles));
        return Err(Problem::new(format!("{what}, but the built component exports {}", names(&description.roles)))
            .hint(format!("export {} too, or remove it from `roles`", names(&roles))));
    }
    if let Some(more) = description.roles.iter().find(|role| !project.roles.contains(role)) {
        return Err(Problem::new(format!(
            "the built component exports the role {more}, which {} does not declare",
            file.display()
        ))
        .hint(format!("add \"{more}\" to `roles`")));
    }
    let silent: Vec<Capability> =
        description.capabilities.iter().copied().filter(|c| !project.capabilities.contains(c)).collect();
    if !silent.is_empty() {
        return Err(undeclared(project, &silent));
    }
    if let Some(refused) = description.refusals.first() {
        let mut trouble =
            Problem::new(format!("{} was built, but this runner refuses to load it: it {}", project.name, refused.reason));
        trouble.hints.clone_from(&refused.hints);
        return Err(trouble);
    }
    Ok(())
}

/// Returns the error for capabilities that the sources use and the project file does not declare.
fn undeclared(project: &Project, capabilities: &[Capability]) -> Problem {
    let names = |list: &[Capability]| list.iter().map(|c| c.name()).collect::<Vec<_>>().join(", ");
    let all: Vec<String> =
        project.capabilities.iter().chain(capabilities).map(|capability| format!("{:?}", capability.name())).collect();
    let file = project.dir.join(PROJECT_FILE);
    Problem::new(format!("{} imports {}, which {} does not declare", project.name, names(capabilities), file.display()))
        .hint(format!("set `capabilities = [{}]` in that file; the operator must also grant them", all.join(", ")))
}

/// Explains a failed build if the sources use a capability that the project file does not declare. The compiler only says
/// that a name is missing. `is_used` gets a line of a source and the name of a capability.
fn explain_undeclared(project: &Project, sources: &[PathBuf], problem: Problem, is_used: fn(&str, &str) -> bool) -> Problem {
    let texts: Vec<String> = sources.iter().filter_map(|source| std::fs::read_to_string(source).ok()).collect();
    let mut missing = Vec::new();
    for capability in Capability::ALL {
        let is_in_sources = texts.iter().flat_map(|text| text.lines()).any(|line| is_used(line, capability.name()));
        if is_in_sources && !project.capabilities.contains(&capability) {
            missing.push(capability);
        }
    }
    if missing.is_empty() { problem } else { undeclared(project, &missing) }
}

/// Returns the path of a source file. Fails if the file is missing.
fn source_of(project: &Project, path: &str) -> Result<PathBuf, Problem> {
    let file = project.dir.join(path);
    if file.is_file() {
        return Ok(file);
    }
    Err(Problem::new(format!("{} is missing", file.display())).hint(message!(
        "run {} in another directory to see which files a project has",
        runner!(PluginNew, project.name, "--lang", project.language)
    )))
}
