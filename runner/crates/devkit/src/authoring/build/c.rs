//! Builds C plugins: the `wit-bindgen-c` library writes the bindings, zig (or clang with a WASI sysroot) compiles a
//! core module, and `wit-component` makes a component of it.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::Job;
use super::venv::Venv;
use crate::authoring::{Project, contract, files, tools, wasi_adapter};
use runner_core::Problem;

/// The Python package of zig, a C compiler that brings a C library for WebAssembly, and its version.
const PACKAGE: (&str, &str) = ("ziglang", "0.17.1");

/// Builds the project into `job.output`.
pub(super) fn build(job: &Job<'_>) -> Result<(), Problem> {
    let project = job.project;
    let mut sources = Vec::new();
    for role in &project.roles {
        sources.push(super::source_of(project, &format!("src/{}.c", role.name().replace('-', "_")))?);
    }
    let mut compiler = find_or_install(job)?;
    let work = project.work();
    contract::write(project, &work.join("wit"))?;
    files::renew(&work.join("sdk"), files::SDK_C)?;
    bindings(project, &work)?;

    let core = work.join("core.wasm");
    compiler.args(["-mexec-model=reactor", "-std=c11", "-Os", "-s", "-Wall", "-Wextra", "-Wno-unused-parameter"]);
    compiler.arg("-I").arg(work.join("sdk")).arg("-I").arg(work.join("bindings")).arg("-o").arg(&core);
    for role in &project.roles {
        compiler.arg(format!("-DRUNNER_{}", role.name().replace('-', "_").to_ascii_uppercase()));
    }
    let sdk_sources = files::SDK_C.iter().filter(|(path, _)| path.ends_with(".c"));
    compiler.args(&sources).args(sdk_sources.map(|(path, _)| work.join("sdk").join(path)));
    compiler.arg(work.join("bindings/plugin.c"));
    tools::show(&mut compiler).map_err(|problem| super::explain_undeclared(project, &sources, problem, uses_capability))?;
    let bytes = std::fs::read(&core).map_err(|e| files::problem("read", &core, &e))?;
    let component = wasi_adapter::assemble(project, bytes)?;
    std::fs::write(&job.output, component).map_err(|e| files::problem("write", &job.output, &e))
}

/// Writes `plugin.h` and `plugin.c` for the project's world.
fn bindings(project: &Project, work: &Path) -> Result<(), Problem> {
    let bug = |e: &dyn std::fmt::Display| Problem::new(format!("cannot generate the C bindings (a bug in runner): {e}"));
    let mut resolve = wit_bindgen_core::wit_parser::Resolve::default();
    let (package, _) = resolve.push_path(work.join("wit")).map_err(|e| bug(&e))?;
    let world = resolve.select_world(&[package], Some(contract::WORLD)).map_err(|e| bug(&e))?;
    let mut made = wit_bindgen_core::Files::default();
    let mut generator = wit_bindgen_c::Opts::default().build();
    wit_bindgen_core::WorldGenerator::generate(&mut *generator, &mut resolve, world, &mut made)
        .map_err(|e| bug(&format!("{} of {}: {e}", contract::WORLD, project.name)))?;
    for (name, bytes) in made.iter().filter(|(name, _)| !name.ends_with(".o")) {
        files::write(&work.join("bindings").join(name), &String::from_utf8_lossy(bytes))?;
    }
    Ok(())
}

/// Finds a C compiler: zig on the `PATH`, zig as a Python package of the project or of the `PATH`'s Python, or clang
/// with a sysroot. If there is none, installs the Python package into the project.
fn find_or_install(job: &Job<'_>) -> Result<Command, Problem> {
    let cc = |program: &Path, first: &[&str]| {
        let mut command = Command::new(program);
        command.args(first).args(["cc", "-target", "wasm32-wasi"]);
        // zig builds its library for WebAssembly once, and keeps it there.
        command.env("ZIG_GLOBAL_CACHE_DIR", zig_cache(job.project));
        command
    };
    if let Some(zig) = tools::on_path("zig").filter(|zig| tools::run(Command::new(zig).arg("version")).is_ok()) {
        return Ok(cc(&zig, &[]));
    }
    let venv = Venv::of(&job.project.dir);
    let has_zig = |python: &PathBuf| tools::run(Command::new(python).args(["-m", "ziglang", "version"])).is_ok();
    if let Some(python) = venv.command("python").into_iter().chain(tools::on_path("python3")).find(has_zig) {
        return Ok(cc(&python, &["-m", "ziglang"]));
    }
    if let Some(clang) = clang() {
        return Ok(clang);
    }
    venv.install(job, PACKAGE.0, PACKAGE.1, "it compiles C for WebAssembly")?;
    let python = venv.command("python").filter(has_zig).ok_or_else(|| venv.report_broken(PACKAGE.0))?;
    Ok(cc(&python, &["-m", "ziglang"]))
}

/// Returns where zig keeps what it has built: in a folder for all projects of this user, or else in the project.
fn zig_cache(project: &Project) -> OsString {
    let home = || Some(PathBuf::from(std::env::var_os("HOME")?).join(".cache/zig"));
    let given = std::env::var_os("ZIG_GLOBAL_CACHE_DIR");
    given.or_else(|| home().map(PathBuf::into_os_string)).unwrap_or_else(|| project.work().join("zig").into_os_string())
}

/// Returns Debian's clang with its WASI packages, if installed: `apt-get install clang lld wasi-libc
/// libclang-rt-dev-wasm32`.
fn clang() -> Option<Command> {
    let headers = Path::new("/usr/include/wasm32-wasi");
    let clang = tools::on_path("clang").filter(|_| headers.is_dir())?;
    let mut command = Command::new(clang);
    command.args(["--target=wasm32-wasi", "--sysroot=/usr", "-isystem"]).arg(headers);
    Some(command)
}

fn uses_capability(line: &str, capability: &str) -> bool {
    line.contains(&format!("runner_plugin_{capability}_"))
}
