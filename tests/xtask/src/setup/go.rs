//! Programs that are built with Go, each from a folder of the sources whose `go.mod` pins it.

use std::process::Command;

use anyhow::{Result, bail};

use crate::{context::Context, process};

/// The compiler's flags. Go reuses a compiled package, also of its standard library, only for the
/// same flags. The debug information that the linker would drop costs a tenth of the compilation.
pub(crate) const COMPILE_FLAGS: [&str; 2] = ["-trimpath", "-gcflags=all=-dwarf=false"];

/// Prepares `go build` in a source folder, without debug information; the caller adds further arguments and the
/// packages. Without cgo the build needs no C compiler, and the programs run in an empty image. Without version control
/// stamps it works in any checkout.
pub(crate) fn build(context: &Context, folder: &str, link: &str) -> Result<Command> {
    let Some(go) = process::on_path("go") else { bail!("there is no go on the PATH") };
    let mut build = Command::new(go);
    build.arg("build").args(COMPILE_FLAGS).args(["-buildvcs=false", "-ldflags", format!("-s -w {link}").trim_end()]);
    build.current_dir(context.source(folder)).env("CGO_ENABLED", "0").env("GOWORK", "off");
    Ok(build)
}
