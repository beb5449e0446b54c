//! `go vet` and `go test` for the Go SDK, and for the projects that use it.

use std::{fs, path::Path, process::Command};

use anyhow::{Context as _, Result};

use crate::{context::Context, process, say, scratch::Scratch, setup::go::COMPILE_FLAGS};

/// The path at which projects expect the SDK: `runner plugin build` puts it there.
const BESIDE: &str = "./.runner/sdk-go";

const SDK: &str = "plugins/sdk-go";
const PROJECTS: [&str; 2] = ["plugins/examples/go-caught-up", "tests/guests/go/stress"];

/// Whether [`run`] runs the tests in this file.
pub(crate) fn runs(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "go")
        && PROJECTS.iter().chain([&SDK]).any(|folder| file.starts_with(folder))
}

/// Runs all Go tests. If there is no Go, says so and succeeds.
pub(crate) fn run(context: &Context) -> Result<()> {
    if process::on_path("go").is_none() {
        say::line("the Go SDK's own tests are NOT run; fix: install Go 1.24 or newer");
        return Ok(());
    }
    let sdk = context.source(SDK);
    say::timed("go test", || {
        go(&sdk, "vet", &[])?;
        go(&sdk, "test", &[])?;
        let scratch = Scratch::new(&context.tools, "go-test")?;
        for project in PROJECTS {
            let folder = context.source(project);
            let text =
                fs::read_to_string(folder.join("go.mod")).with_context(|| format!("failed to read {project}/go.mod"))?;
            let modfile = scratch.path().join("go.mod");
            fs::write(&modfile, text.replace(BESIDE, &sdk.to_string_lossy()))?;
            let modfile = format!("-modfile={}", modfile.display());
            go(&folder, "vet", &[&modfile])?;
            go(&folder, "test", &[&modfile])?;
        }
        // These are the files that only components are built from.
        // With the flags of `runner plugin build`, which then reuses the standard library.
        let mut vet = command(&sdk);
        vet.args(["vet", "-trimpath", "-unsafeptr=false", "./..."]).env("GOOS", "wasip1").env("GOARCH", "wasm");
        process::output(&mut vet).map(drop)
    })
}

/// Runs a subcommand on all packages of a folder. It reuses the standard library of etcd's builds.
fn go(folder: &Path, subcommand: &str, flags: &[&str]) -> Result<()> {
    process::output(command(folder).arg(subcommand).args(COMPILE_FLAGS).args(flags).arg("./...")).map(drop)
}

fn command(folder: &Path) -> Command {
    let mut command = Command::new("go");
    command.current_dir(folder).env("GOWORK", "off").env("CGO_ENABLED", "0");
    command
}
