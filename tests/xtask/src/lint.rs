//! `cargo xtask lint`: the checks besides the tests. All checks run; then the failed ones are named.

use std::fs;

use anyhow::{Context as _, Result, bail};

use crate::{
    builtins, command_line, context::Context, crates, features, layers, links, linters, process, say, setup, tiers,
};

/// Runs every check with `word` in its name.
pub(crate) fn run(context: &Context, word: &str) -> Result<()> {
    type Check = (&'static str, fn(&Context) -> Result<()>);
    let checks: [Check; 17] = [
        ("formatting (cargo fmt)", |context| process::stream(&mut context.cargo(&["fmt", "--all", "--check"]))),
        ("clippy", |context| {
            process::stream(&mut context.cargo(&["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"]))
        }),
        ("documentation (cargo doc)", |context| {
            let mut cargo = context.cargo(&["doc", "--workspace", "--no-deps"]);
            process::stream(cargo.env("RUSTDOCFLAGS", "-D warnings"))
        }),
        ("one choice of features", features::check),
        ("every test is in a tier", tiers::check),
        ("the table of crates", crates::check),
        ("the layers of core", layers::check),
        ("the command line's imports", command_line::check),
        ("links of the pages", links::check),
        ("built-in plugins match their sources", builtins::check),
        ("clippy of rego, which is built for WebAssembly only", |context| {
            setup::require_guest_target(context)?;
            // With the guests' profile, whose macros are compiled already.
            let mut cargo = context.cargo(&["clippy", "--package", "rego", "--no-deps", "--profile", "plugin"]);
            cargo.args(crate::guests::patched::prepare(context)?);
            process::stream(cargo.args(["--target", setup::wasm_target::GUEST, "--", "-D", "warnings"]))
        }),
        ("lock files name no host", lock_files),
        ("new Go files (gofmt, go vet)", linters::go::check),
        ("new JavaScript and TypeScript files (Biome, tsc)", linters::javascript::check),
        ("new Python files (Ruff, mypy)", linters::python::check),
        ("new C files (compiler warnings)", linters::c::check),
        ("the playbook (ansible-lint)", linters::ansible::check),
    ];
    let checks: Vec<Check> = checks.into_iter().filter(|(name, _)| name.contains(word)).collect();
    if checks.is_empty() {
        bail!("no check has {word:?} in its name");
    }
    let mut failed = Vec::new();
    for (name, check) in checks {
        if let Err(error) = say::timed(&format!("lint: {name}"), || check(context)) {
            say::line(&format!("lint: {name}: {error:#}"));
            failed.push(name);
        }
    }
    if !failed.is_empty() {
        bail!("lint failed: {}", failed.join(", "));
    }
    Ok(())
}

/// Checks that no lock file names a registry: packages must come from the registry that the machine is set up with.
fn lock_files(context: &Context) -> Result<()> {
    for folder in ["tests/tools/javascript", "tests/tools/lint"] {
        let file = context.source(folder).join("package-lock.json");
        let text = fs::read_to_string(&file).with_context(|| format!("failed to read {}", file.display()))?;
        if text.contains("\"resolved\"") || text.contains("://") {
            let fix = "npm install --package-lock-only --omit-lockfile-registry-resolved";
            bail!("{} names hosts; hint: in its folder, {fix}, then delete any `funding`", file.display());
        }
    }
    Ok(())
}
