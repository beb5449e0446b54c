//! Builds Rust plugins: cargo compiles for WASI 0.2, and the linker that is part of every toolchain writes a finished
//! component.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::Job;
use crate::authoring::{Project, files, tools};
use runner_core::Problem;

/// The target on which `println!`, `std::time` and the clients of `wasi:http` work.
const TARGET: &str = "wasm32-wasip2";

/// The SDK's manifest for use inside a project. In runner's own sources, the SDK is part of a workspace.
const SDK_MANIFEST: &str = include_str!("sdk.toml");

/// Writes the SDK and the contract into the project, where its manifest looks for them.
pub(in crate::authoring) fn put_sdk(project: &Project) -> Result<(), Problem> {
    let work = project.work();
    files::renew(&work.join("wit"), files::CONTRACT)?;
    let sdk = work.join("rust/sdk");
    for (path, text) in files::SDK_RUST {
        let text = if *path == "Cargo.toml" { SDK_MANIFEST } else { text };
        files::write(&sdk.join(path), text)?;
    }
    Ok(())
}

/// Builds the project into `job.output`.
pub(super) fn build(job: &Job<'_>) -> Result<(), Problem> {
    let project = job.project;
    super::source_of(project, "Cargo.toml")?;
    let add_target = format!("rustup target add {TARGET}");
    let get = ["install Rust: https://rustup.rs", &add_target];
    let cargo = tools::need("cargo", "it is needed to build Rust plugins", &get)?;
    let rustc = tools::need("rustc", "it is needed to build Rust plugins", &get)?;
    if !has_target(project, &rustc)? {
        return Err(Problem::new(format!("the Rust target {TARGET} is not installed")).hint(add_target));
    }
    put_sdk(project)?;
    let component = compile(job, &cargo)?;
    std::fs::write(&job.output, component).map_err(|e| files::problem("write", &job.output, &e))
}

/// Runs cargo, and returns the component.
fn compile(job: &Job<'_>, cargo: &Path) -> Result<Vec<u8>, Problem> {
    let mut command = Command::new(cargo);
    command.args(["build", "--release", "--target", TARGET, "--message-format=json-render-diagnostics"]);
    if job.offline {
        command.arg("--offline");
    }
    // People set flags for their own machine, such as a fast linker. For another target they only break the build. Flags for
    // the target itself take the place of `build.rustflags` in every configuration file, so there is a harmless one.
    for host in ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "CARGO_BUILD_RUSTFLAGS", "CARGO_BUILD_TARGET"] {
        command.env_remove(host);
    }
    let of_target = format!("CARGO_TARGET_{}_RUSTFLAGS", TARGET.replace('-', "_").to_ascii_uppercase());
    command.env(&of_target, format!("{} --cfg=runner_plugin", std::env::var(&of_target).unwrap_or_default()));
    // With this format, cargo prints the diagnostics to stderr as usual, and names the files that it built on stdout.
    let said = tools::read_stdout(command.current_dir(&job.project.dir))?;
    let built = component_of(&said).ok_or_else(|| {
        Problem::new("cargo built no component: the crate has no `cdylib` library")
            .hint("add `crate-type = [\"cdylib\"]` below `[lib]` in Cargo.toml")
    })?;
    std::fs::read(&built).map_err(|e| files::problem("read", &built, &e))
}

/// Whether the toolchain of the project's directory has the standard library for [`TARGET`].
fn has_target(project: &Project, rustc: &Path) -> Result<bool, Problem> {
    let mut command = Command::new(rustc);
    command.args(["--print", "target-libdir", "--target", TARGET]).current_dir(&project.dir);
    let folder = tools::read_stdout(&mut command)?;
    let mut entries = std::fs::read_dir(folder.trim()).into_iter().flatten().flatten();
    Ok(entries.any(|entry| entry.file_name().to_string_lossy().starts_with("libstd-")))
}

/// Returns the last component among the files that cargo reports.
fn component_of(messages: &str) -> Option<PathBuf> {
    let read = messages.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let artifacts = read.filter(|message| message["reason"] == "compiler-artifact");
    let names = artifacts.flat_map(|a| a["filenames"].as_array().cloned().unwrap_or_default());
    names.filter_map(|name| name.as_str().filter(|name| name.ends_with(".wasm")).map(PathBuf::from)).next_back()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_component_is_the_one_that_cargo_names() {
        let said = "{\"reason\":\"compiler-artifact\",\"filenames\":[\"/t/libserde.rlib\"]}\nnot json\n\
                    {\"reason\":\"compiler-artifact\",\"filenames\":[\"/t/caught_up.wasm\"]}\n{\"reason\":\"build-finished\"}";
        assert_eq!(component_of(said), Some("/t/caught_up.wasm".into()));
        assert_eq!(component_of("{\"reason\":\"build-finished\"}"), None);
    }

    #[test]
    fn the_sdks_manifest_is_that_of_the_workspace() {
        let workspace: toml_edit::Document<&str> =
            toml_edit::Document::parse(include_str!("../../../../../../Cargo.toml")).unwrap();
        let ours = toml_edit::Document::parse(include_str!("../../../../../../plugins/sdk/Cargo.toml")).unwrap();
        let carried = toml_edit::Document::parse(SDK_MANIFEST).unwrap();
        let names = |d: &toml_edit::Document<&str>| -> Vec<String> {
            d["dependencies"].as_table().unwrap().iter().map(|(name, _)| name.to_owned()).collect()
        };
        assert_eq!(names(&ours), names(&carried));
        let version = |item: &toml_edit::Item| {
            item.as_str().or_else(|| item.get("version").and_then(|v| v.as_str())).map(str::to_owned)
        };
        for name in names(&carried) {
            let wanted = version(&workspace["workspace"]["dependencies"][name.as_str()]);
            assert_eq!(version(&carried["dependencies"][name.as_str()]), wanted, "{name}");
        }
        let bindgen = &carried["target"]["cfg(target_family = \"wasm\")"]["dependencies"]["wit-bindgen"];
        assert_eq!(version(bindgen), version(&workspace["workspace"]["dependencies"]["wit-bindgen"]));
    }
}
