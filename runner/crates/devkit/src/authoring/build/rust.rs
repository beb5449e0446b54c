//! Builds Rust plugins: cargo compiles for WASI 0.2, and the linker that is part of every toolchain writes a finished
//! component.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::Job;
use crate::authoring::{Project, files, tools};
use runner_core::Problem;

/// The target on which `println!`, `std::time` and the clients of `wasi:http` work.
const TARGET: &str = "wasm32-wasip2";

/// The target without WASI, which the projects of earlier releases were built for.
const BARE_TARGET: &str = "wasm32-unknown-unknown";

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
    let target = choose_target(job, &rustc)?;
    put_sdk(project)?;
    let component = compile(job, &cargo, target)?;
    std::fs::write(&job.output, component).map_err(|e| files::problem("write", &job.output, &e))
}

/// Returns [`TARGET`], unless only [`BARE_TARGET`] is installed or fits the project.
fn choose_target(job: &Job<'_>, rustc: &Path) -> Result<&'static str, Problem> {
    let config = std::fs::read_to_string(job.project.dir.join(".cargo/config.toml")).unwrap_or_default();
    let has_target = is_installed(job.project, rustc, TARGET)?;
    if has_target && !is_set_up_for_bare_target(&config) {
        return Ok(TARGET);
    }
    let add_target = format!("rustup target add {TARGET}");
    if !is_installed(job.project, rustc, BARE_TARGET)? {
        return if has_target {
            Ok(TARGET)
        } else {
            Err(Problem::new(format!("the Rust target {TARGET} is not installed")).hint(add_target))
        };
    }
    (job.say)(&format!("warning: building for {BARE_TARGET}, where println! shows nothing and std::time panics"));
    if has_target {
        (job.say)(&format!(
            "hint: to use WASI, add [target.{TARGET}] to .cargo/config.toml, with the same rustflags if there are any"
        ));
    } else {
        (job.say)(&format!("hint: {add_target}"));
    }
    Ok(BARE_TARGET)
}

/// Whether cargo's configuration has a table, or flags, for [`BARE_TARGET`] alone. The project may not build without them.
fn is_set_up_for_bare_target(config: &str) -> bool {
    let Ok(config) = toml_edit::Document::parse(config) else { return false };
    let find_table = |target: &str| config.get("target")?.get(target);
    match (find_table(BARE_TARGET), find_table(TARGET)) {
        (Some(bare), Some(wasi)) => bare.get("rustflags").is_some() && wasi.get("rustflags").is_none(),
        (Some(_), None) => true,
        (None, _) => false,
    }
}

/// Runs cargo, and returns the component.
fn compile(job: &Job<'_>, cargo: &Path, target: &str) -> Result<Vec<u8>, Problem> {
    let mut command = Command::new(cargo);
    command.args(["build", "--release", "--target", target, "--message-format=json-render-diagnostics"]);
    if job.offline {
        command.arg("--offline");
    }
    // People set flags for their own machine, such as a fast linker. For another target they only break the build. Flags for
    // the target itself take the place of `build.rustflags` in every configuration file, so there is a harmless one.
    for host in ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "CARGO_BUILD_RUSTFLAGS", "CARGO_BUILD_TARGET"] {
        command.env_remove(host);
    }
    let of_target = format!("CARGO_TARGET_{}_RUSTFLAGS", target.replace('-', "_").to_ascii_uppercase());
    command.env(&of_target, format!("{} --cfg=runner_plugin", std::env::var(&of_target).unwrap_or_default()));
    // With this format, cargo prints the diagnostics to stderr as usual, and names the files that it built on stdout.
    let said = tools::read_stdout(command.current_dir(&job.project.dir))?;
    let built = component_of(&said).ok_or_else(|| {
        Problem::new("cargo built no component: the crate has no `cdylib` library")
            .hint("add `crate-type = [\"cdylib\"]` below `[lib]` in Cargo.toml")
    })?;
    std::fs::read(&built).map_err(|e| files::problem("read", &built, &e))
}

/// Whether the toolchain of the project's directory has the standard library for a target.
fn is_installed(project: &Project, rustc: &Path, target: &str) -> Result<bool, Problem> {
    let mut command = Command::new(rustc);
    command.args(["--print", "target-libdir", "--target", target]).current_dir(&project.dir);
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
    fn an_earlier_project_keeps_the_target_that_it_has_flags_for() {
        let bare = "[target.wasm32-unknown-unknown]\nlinker = 'wasm-component-ld'\n";
        let (wasi, flags) = ("[target.wasm32-wasip2]\n", "rustflags = ['--cfg=mine']\n");
        for (config, expected) in [
            (String::new(), false),
            (include_str!("../../../templates/rust/cargo-config.toml").to_owned(), false),
            (format!("{bare}{flags}{wasi}{flags}"), false),
            (bare.to_owned(), true),
            (format!("{bare}{flags}{wasi}"), true),
        ] {
            assert_eq!(is_set_up_for_bare_target(&config), expected, "{config}");
        }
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
