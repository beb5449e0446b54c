//! Builds Go plugins: `go build` for WASI's command-line target, with everything of WASI taken away again.
//!
//! This works with the stock Go of any release since 1.24. The SDK is built into this program and written into the
//! project, so nothing is downloaded. An adapter of our own (`deny.wat`) answers what Go asks of WASI, and denies it.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::{Job, Project, files, tools};
use runner_config::grants::Capability;
use runner_core::Problem;

mod link;

/// The minor version of the oldest Go 1 that exports functions with their own types from WebAssembly.
const OLDEST: u32 = 24;

/// The SDK's module, and the folder where a project finds it.
const MODULE: &str = "runner.dev/plugin";
const SDK: &str = "./.runner/sdk-go";

const PLATFORM: [(&str, &str); 3] = [("GOOS", "wasip1"), ("GOARCH", "wasm"), ("CGO_ENABLED", "0")];

const GET: [&str; 2] = [
    "install Go: https://go.dev/dl/",
    "or install it from your distribution if that has 1.24 or newer: `apt-get install golang`",
];

/// Writes the SDK where the project's `go.mod` looks for it, so that editors, `go vet` and `go test` find it too.
///
/// # Errors
///
/// Fails if a file cannot be written.
pub(super) fn put_sdk(dir: &Path) -> Result<(), Problem> {
    files::renew(&dir.join(SDK), files::SDK_GO)
}

/// Builds the project into `job.output`.
pub(super) fn build(job: &Job<'_>) -> Result<(), Problem> {
    let (project, go) = (job.project, tools::need("go", "it is needed to build Go plugins", &GET)?);
    let go = |arguments: &[&str]| {
        let mut command = Command::new(&go);
        command.args(arguments).current_dir(&project.dir).env("GOWORK", "off");
        // In place of the author's flags, which are for other programs: `-mod=vendor`, for example.
        command.env("GOFLAGS", "-buildvcs=false");
        if job.offline {
            command.env("GOPROXY", "off").env("GOTOOLCHAIN", "local");
        }
        command
    };
    if !project.dir.join("go.mod").is_file() {
        return Err(Problem::new(format!("there is no go.mod in {}", project.dir.display()))
            .hint(format!("run `go mod init example.org/{}` in that directory", project.name)));
    }
    require_version(&tools::read_stdout(&mut go(&["env", "GOVERSION"]))?)?;
    find_sdk(job, &go)?;

    let work = fs::canonicalize(&project.dir).map_err(|e| files::problem("find", &project.dir, &e))?;
    // With `-e`, the compiler reports a mistake in the sources, and not this command.
    let packages = tools::read_stdout(go(&["list", "-e", "-deps", "."]).envs(PLATFORM))?;
    let bindings = choose_bindings(project, &packages);
    let (overlay, core) = (write_exports(job, &work, &bindings)?, project.work().join("core.wasm"));
    let mut command = go(&["build", "-trimpath", "-buildvcs=false", "-buildmode=c-shared", "-ldflags=-s -w"]);
    // A plugin has no files, so `time.LoadLocation` needs the database inside.
    command.arg("-tags=timetzdata");
    command.arg("-overlay").arg(&overlay).arg("-o").arg(work.join(".runner/core.wasm")).arg(".");
    tools::show(command.envs(PLATFORM))?;

    let module = fs::read(&core).map_err(|e| files::problem("read", &core, &e))?;
    let component = link::link(project, &module)?;
    // The component is written beside its place first, so that it can be moved there in one step.
    let unfinished = job.output.with_extension("wasm.unfinished");
    fs::write(&unfinished, component).map_err(|e| files::problem("write", &unfinished, &e))?;
    fs::rename(&unfinished, &job.output).map_err(|e| files::problem("write", &job.output, &e))?;
    let _ = fs::remove_file(&core);
    Ok(())
}

/// Refuses a Go that is too old.
fn require_version(version: &str) -> Result<(), Problem> {
    let version = version.trim();
    let minor = version.strip_prefix("go1.").and_then(|rest| rest.split(|c: char| !c.is_ascii_digit()).next());
    match minor.and_then(|minor| minor.parse::<u32>().ok()) {
        Some(minor) if minor < OLDEST => {
            let trouble = Problem::new(format!("{version} is too old: Go plugins need Go 1.{OLDEST} or newer"));
            Err(GET.iter().fold(trouble, |trouble, hint| trouble.hint(*hint)))
        }
        // Any other form is a development version, which is newer than every release.
        _ => Ok(()),
    }
}

/// Makes sure that the project has the SDK. If its `go.mod` does not mention the SDK, adds a line for the copy in the
/// project.
fn find_sdk(job: &Job<'_>, go: &dyn Fn(&[&str]) -> Command) -> Result<(), Problem> {
    let text = tools::read_stdout(&mut go(&["mod", "edit", "-json"]))?;
    let module: Value = serde_json::from_str(&text)
        .map_err(|e| Problem::new(format!("cannot parse the output of `go mod edit -json`: {e}")))?;
    let all = |key: &str| module[key].as_array().cloned().unwrap_or_default();
    let replaced = all("Replace").iter().find(|r| r["Old"]["Path"] == MODULE).map(|r| r["New"]["Path"].clone());
    let required = all("Require").iter().any(|r| r["Path"] == MODULE);
    let place = match &replaced {
        Some(place) => place.as_str().unwrap_or_default().to_owned(),
        // The project gets the SDK from a proxy, like any other module.
        None if required => return Ok(()),
        None => SDK.to_owned(),
    };
    if !required || replaced.is_none() {
        (job.say)(&format!("adding {MODULE} to go.mod, from {place}"));
        let (require, replace) = (format!("-require={MODULE}@v0.0.0"), format!("-replace={MODULE}={place}"));
        tools::show(&mut go(&["mod", "edit", &require, &replace]))?;
    }
    if place == SDK { put_sdk(&job.project.dir) } else { Ok(()) }
}

/// Returns the SDK's packages that connect the standard library to runner. `packages` has a line for each package that
/// the program links, so a plugin without `net/http` stays small.
fn choose_bindings(project: &Project, packages: &str) -> Vec<&'static str> {
    let links = |name: &str| packages.lines().any(|line| line == name);
    let mut bindings = Vec::new();
    if links("net/http") {
        let is_declared = project.capabilities.contains(&Capability::Http);
        bindings.push(if is_declared { "export/nethttp" } else { "export/nohttp" });
    }
    bindings
}

/// Writes a file that exports the project's roles. It belongs to the package `main`, but an overlay keeps it out of the
/// project's own files. Returns the path of the overlay.
fn write_exports(job: &Job<'_>, dir: &Path, bindings: &[&str]) -> Result<std::path::PathBuf, Problem> {
    let (work, mut text) = (dir.join(".runner"), String::from("package main\n\nimport (\n"));
    let roles = job.project.roles.iter().map(|role| role.name().replace('-', ""));
    for package in roles.chain(["configuration".to_owned()]) {
        text.push_str(&format!("\t_ \"{MODULE}/export/{package}\"\n"));
    }
    for package in bindings {
        text.push_str(&format!("\t_ \"{MODULE}/{package}\"\n"));
    }
    text.push_str(&format!("\t\"{MODULE}/export/started\"\n)\n\nfunc init() {{ started.Done() }}\n"));
    let (exports, overlay) = (work.join("exports.go"), work.join("overlay.json"));
    files::write(&exports, &text)?;
    // Go runs init functions in the order of the file names, so this file comes last.
    let place = dir.join("zzz_runner_exports.go").to_string_lossy().into_owned();
    files::write(&overlay, &json!({ "Replace": { place: exports } }).to_string())?;
    Ok(overlay)
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn an_old_go_is_refused_by_its_version() {
        for good in ["go1.24", "go1.26.8\n", "go1.27rc1", "devel go1.28-abcdef"] {
            assert_eq!(require_version(good), Ok(()), "{good}");
        }
        let old = require_version("go1.23.4").unwrap_err();
        assert_eq!(old.message.plain(), "go1.23.4 is too old: Go plugins need Go 1.24 or newer");
        assert_eq!(old.hints.plain(), GET);
    }
}
