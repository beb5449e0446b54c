//! The packaging tools, pinned, in `target/tools/dist`.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs,
    path::Path,
    process::Command,
};

use anyhow::{Result, ensure};

use crate::{context::Context, process, say, setup::python};

/// zig compiles C and links for both architectures; certifi has the image's trust anchors.
const PYTHON_PACKAGES: [&str; 3] = ["ziglang==0.17.1", "cargo-zigbuild==0.24.1", "certifi==2026.10.19.post1"];
/// The module that pins nfpm and umoci.
const GO_MODULE: &str = "tests/tools/packaging";
const NFPM_PACKAGE: &str = "github.com/goreleaser/nfpm/v2/cmd/nfpm";
const SBOM_CRATE: &str = "cargo-sbom@0.10.0";

/// Runs programs with the tools first on the PATH.
pub(super) struct Tools<'a> {
    context: &'a Context,
    path: OsString,
}

impl<'a> Tools<'a> {
    /// Installs the tools, unless these versions are there.
    pub(super) fn install(context: &'a Context) -> Result<Self> {
        let _held = context.lock.hold()?;
        let folder = context.tools.join("dist");
        let stamp = folder.join("installed.txt");
        let module = fs::read_to_string(context.source(GO_MODULE).join("go.mod"))?;
        let wanted = format!("{} {SBOM_CRATE}\n{module}", PYTHON_PACKAGES.join(" "));
        if !fs::read_to_string(&stamp).is_ok_and(|installed| installed == wanted) {
            say::timed("packaging tools", || download(context, &folder))?;
            fs::write(stamp, wanted)?;
        }
        Self::in_folder(context, &folder)
    }

    /// Installs only nfpm, which is enough to pack a program that is built already.
    pub(super) fn install_packager(context: &'a Context) -> Result<Self> {
        let _held = context.lock.hold()?;
        let folder = context.tools.join("dist");
        ensure!(process::on_path("go").is_some(), "the packaging tools need go, which is not on the PATH");
        say::timed("nfpm", || install_go_tools(context, &folder, NFPM_PACKAGE))?;
        Self::in_folder(context, &folder)
    }

    fn in_folder(context: &'a Context, folder: &Path) -> Result<Self> {
        // Rust's own objcopy reads programs of every architecture.
        let libraries = process::output(context.command("rustc").args(["--print", "target-libdir"]))?;
        let own = [folder.join("bin"), Path::new(libraries.trim()).with_file_name("bin")];
        let path = env::join_paths(own.into_iter().chain(env::split_paths(&env::var_os("PATH").unwrap_or_default())))?;
        Ok(Self { context, path })
    }

    pub(super) fn command(&self, program: impl AsRef<OsStr>, folder: &Path) -> Command {
        let mut command = self.context.command(program);
        command.env("PATH", &self.path).current_dir(folder);
        command
    }
}

fn download(context: &Context, folder: &Path) -> Result<()> {
    for program in ["python3", "go"] {
        ensure!(process::on_path(program).is_some(), "the packaging tools need {program}, which is not on the PATH");
    }
    let mut pip = python::environment(context, Path::new("python3"), folder)?;
    process::stream(pip.args(["install", "--no-user", "--quiet", "--only-binary", ":all:"]).args(PYTHON_PACKAGES))?;
    install_go_tools(context, folder, "tool")?;
    process::stream(context.cargo(&["install", "--quiet", "--locked", "--debug", SBOM_CRATE, "--root"]).arg(folder))
}

fn install_go_tools(context: &Context, folder: &Path, pattern: &str) -> Result<()> {
    let mut go = Command::new("go");
    go.args(["install", "-trimpath", "-buildvcs=false", pattern]).current_dir(context.source(GO_MODULE));
    process::stream(go.env("GOBIN", folder.join("bin")).env("CGO_ENABLED", "0").env("GOWORK", "off"))
}
