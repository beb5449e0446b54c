//! `cargo xtask dist`: makes the files of a release in `target/dist/package`.

mod image;
mod inventory;
mod notices;
mod tools;

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};

use self::tools::Tools;
use crate::{context::Context, process, say, scratch::Scratch};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Each architecture by Rust's name, and by that of Debian and OCI.
const ARCHITECTURES: [(&str, &str); 2] = [("x86_64", "amd64"), ("aarch64", "arm64")];

/// The folder of the finished files.
pub(crate) fn output_folder(context: &Context) -> PathBuf {
    context.target.join("dist/package")
}

/// Builds and packs everything. The output folder is replaced only once all of it is there.
pub(crate) fn run(context: &Context) -> Result<()> {
    let tools = Tools::install(context)?;
    build_programs(context, &tools)?;

    let output = Scratch::new(&context.target.join("dist"), "package")?;
    let staging = Scratch::new(&context.target.join("dist"), "contents")?;
    let contents = staging.path();
    write_common_files(context, &tools, &built_program(context, std::env::consts::ARCH), contents)?;
    inventory::write(context, &tools, contents)?;
    for file in [inventory::SBOM_FILE, inventory::NOTICES_FILE] {
        fs::copy(contents.join(file), output.path().join(file))?;
    }

    for (architecture, package_architecture) in ARCHITECTURES {
        let name = format!("runner-{VERSION}-{architecture}");
        let program = output.path().join(&name);
        split_debug_information(&tools, &built_program(context, architecture), output.path(), &name)?;
        fs::copy(&program, contents.join("runner"))?;
        for format in ["deb", "rpm"] {
            pack(context, &tools, contents, format, package_architecture, output.path())?;
        }
        image::write(&tools, contents, package_architecture, &output.path().join(format!("{name}.oci.tar")))?;
    }

    let sums = process::output(tools.command("sh", output.path()).args(["-c", "sha256sum -- *"]))?;
    fs::write(output.path().join("SHA256SUMS"), &sums)?;
    output.publish(output.path(), &output_folder(context))?;
    say::plain(&format!("{}:\n{sums}", output_folder(context).display()));
    Ok(())
}

/// Packs any x86_64 program as a release's is packed, but without the list of its crates' licences.
pub(crate) fn write_test_deb(context: &Context, program: &Path, package: &Path) -> Result<()> {
    let tools = Tools::install_packager(context)?;
    let staging = Scratch::new(&context.target.join("dist"), "test-contents")?;
    let contents = staging.path();
    process::stream(tools.command("rust-objcopy", contents).arg("--strip-all").arg(program).arg("runner"))?;
    write_common_files(context, &tools, &contents.join("runner"), contents)?;
    fs::write(contents.join(inventory::NOTICES_FILE), "This package is for tests. Do not distribute it.\n")?;
    pack(context, &tools, contents, "deb", "amd64", package)
}

/// Writes the files that are the same for every architecture.
fn write_common_files(context: &Context, tools: &Tools<'_>, program: &Path, contents: &Path) -> Result<()> {
    process::stream(tools.command("cp", contents).arg("-R").arg(context.source("runner/packaging/.")).arg("."))?;
    fs::copy(context.source("LICENSE"), contents.join("LICENSE"))?;
    fs::copy(context.source("runner/CHANGELOG.md"), contents.join("changelog"))?;
    process::stream(tools.command("gzip", contents).args(["--best", "--no-name", "changelog"]))?;
    write_manuals(tools, program, contents)
}

/// Writes a package to `target`, which is its file or its folder.
fn pack(
    context: &Context,
    tools: &Tools<'_>,
    contents: &Path,
    format: &str,
    architecture: &str,
    target: &Path,
) -> Result<()> {
    let mut nfpm = tools.command("nfpm", contents);
    nfpm.env("VERSION", VERSION)
        .env("ARCHITECTURE", architecture)
        .env("MAINTAINER_ADDRESS", find_maintainer_address(context)?);
    process::stream(nfpm.args(["package", "--packager", format, "--target"]).arg(target))
}

/// Debian's policy requires an address. `DEBEMAIL` is where Debian's own tools look for it.
fn find_maintainer_address(context: &Context) -> Result<String> {
    if let Some(address) = std::env::var("DEBEMAIL").ok().filter(|address| !address.is_empty()) {
        return Ok(address);
    }
    let author = process::output(context.command("git").args(["log", "-1", "--format=%ae"]).current_dir(&context.root));
    Ok(author.context("the packages need a maintainer's address; hint: set DEBEMAIL")?.trim().to_owned())
}

fn target_name(architecture: &str) -> String {
    format!("{architecture}-unknown-linux-musl")
}

fn built_program(context: &Context, architecture: &str) -> PathBuf {
    context.target.join(target_name(architecture)).join("dist/runner")
}

fn build_programs(context: &Context, tools: &Tools<'_>) -> Result<()> {
    let mut cargo = tools.command("cargo-zigbuild", &context.root);
    cargo.args(["zigbuild", "--locked", "--profile", "dist", "--package", "runner"]);
    for (architecture, _) in ARCHITECTURES {
        let target = target_name(architecture);
        process::output(tools.command("rustup", &context.root).args(["target", "add", &target]))?;
        cargo.args(["--target", &target]);
    }
    say::timed("building runner, optimised as a whole: half an hour on two cores", || process::stream(&mut cargo))
}

/// Writes the stripped program, and `NAME.debug`, which gdb and addr2line find beside it.
fn split_debug_information(tools: &Tools<'_>, built: &Path, folder: &Path, name: &str) -> Result<()> {
    let debug = format!("{name}.debug");
    let link = format!("--add-gnu-debuglink={debug}");
    for (flags, file) in
        [(["--only-keep-debug", "--compress-debug-sections"], debug.as_str()), (["--strip-all", &link], name)]
    {
        process::stream(tools.command("rust-objcopy", folder).args(flags).arg(built).arg(file))?;
    }
    Ok(())
}

fn write_manuals(tools: &Tools<'_>, program: &Path, contents: &Path) -> Result<()> {
    process::stream(tools.command(program, contents).args(["man", "man"]))?;
    process::stream(tools.command("gzip", contents).args(["--best", "--no-name", "--recursive", "man"]))?;
    for shell in ["bash", "fish", "zsh"] {
        let script = process::output(tools.command(program, contents).args(["completion", shell]))?;
        fs::write(contents.join(format!("completion.{shell}")), script)?;
    }
    Ok(())
}
