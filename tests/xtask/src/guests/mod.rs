//! Builds the plugins and the test guests into `target/guests/<name>.wasm`. The contents of the source folders decide
//! what there is to build.

mod compiled;
pub(crate) mod examples;
mod javascript;
pub(crate) mod patched;
mod python;
mod rust;
mod stamp;
mod wasi;

use std::{
    fs,
    path::{Path, PathBuf},
    thread,
};

use anyhow::{Context as _, Result, anyhow};

use crate::{
    context::Context,
    lock::Held,
    parts::{self, Parts},
    process,
    scratch::{self, Scratch},
};

/// Builds the guests of all languages. Needs the whole set-up.
pub(crate) fn everything(context: &Context) -> Result<()> {
    build(context, &Parts::All)
}

/// Builds the guests and the runner among these parts. Needs the set-up of the same parts.
pub(crate) fn build(context: &Context, parts: &Parts) -> Result<()> {
    without_runner(context, parts)?;
    by_runner(context, parts)
}

/// Builds the guests that need only the tools of their languages, and no runner.
pub(crate) fn without_runner(context: &Context, parts: &Parts) -> Result<()> {
    let _held = begin(context)?;
    thread::scope(|scope| {
        // cargo runs one build at a time; the other tools run beside it.
        let others = scope.spawn(|| javascript::build(context, parts).and(python::build(context, parts)));
        let packages = context.rust_guests.iter().map(|guest| guest.package.as_str());
        let chosen: Vec<&str> = packages.filter(|package| parts.has_guest(package)).collect();
        let rust = rust::build(context, &chosen).and_then(|()| wasi::build(context, parts));
        let others = others.join().map_err(|_| anyhow!("building a guest panicked"))?;
        rust.and(others)
    })
}

/// Builds runner and, with it, the worked examples. Then compiles the large guests into the cache that the tests share.
/// Call it after [`without_runner`].
pub(crate) fn by_runner(context: &Context, parts: &Parts) -> Result<()> {
    if !parts.has(parts::RUNNER) {
        return Ok(());
    }
    process::stream(&mut context.cargo(&["build", "--package", "runner"]))?;
    let _held = begin(context)?;
    examples::build(context, &context.runner(), parts)?;
    compiled::fill(context, &context.runner(), parts)
}

/// Builds some of the workspace's plugins, given by package name. Needs only the Rust guest target.
pub(crate) fn plugins(context: &Context, packages: &[&str]) -> Result<()> {
    let _held = begin(context)?;
    rust::build(context, packages)
}

/// The path of the component with this name.
pub(crate) fn component(context: &Context, name: &str) -> PathBuf {
    context.guests.join(format!("{name}.wasm"))
}

/// Takes the lock, and removes what killed runs left behind.
fn begin(context: &Context) -> Result<Held<'_>> {
    fs::create_dir_all(&context.guests).with_context(|| format!("failed to create {}", context.guests.display()))?;
    let held = context.lock.hold()?;
    scratch::sweep(&context.guests)?;
    Ok(held)
}

/// Puts a built file in its place by a rename, so that a process that has mapped the old file keeps it. An unchanged
/// file is left alone.
fn publish(context: &Context, built: &Path, name: &str) -> Result<()> {
    let place = component(context, name);
    let bytes = fs::read(built).with_context(|| format!("failed to read {}", built.display()))?;
    if fs::read(&place).is_ok_and(|there| there == bytes) {
        return Ok(());
    }
    let scratch = Scratch::new(&context.guests, &format!("publish-{name}"))?;
    let unfinished = scratch.path().join(name);
    fs::write(&unfinished, bytes).with_context(|| format!("failed to write {}", unfinished.display()))?;
    fs::rename(&unfinished, &place).with_context(|| format!("failed to write {}", place.display()))
}

/// The entries of a source folder, sorted by name; empty if there is no such folder.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    found.sort();
    found
}

/// The last part of a path, without its extension.
fn stem(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}
