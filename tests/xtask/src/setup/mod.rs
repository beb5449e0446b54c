//! Obtains what the builds, the demo and the tests need, in parallel. Says what is missing, and which command mends
//! that.
//!
//! Every step first checks what is there, and prints nothing if nothing is missing. Half-done work of a killed run is
//! removed and done again; parallel set-ups wait for each other.

pub(crate) mod debian;
pub(crate) mod etcd;
mod etcd_debian;
mod etcd_go;
pub(crate) mod go;
pub(crate) mod javascript;
mod judges;
pub(crate) mod python;
mod services;
pub(crate) mod wasm_target;

use std::{path::PathBuf, thread, time::Duration};

use anyhow::{Result, anyhow, bail};

use crate::{
    context::Context,
    lock::Held,
    parts::{self, Parts},
    say, scratch,
};

/// What a part of the set-up is needed for.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Need {
    /// The full test run.
    Tests,
    /// Nothing: if it is there, more is tested.
    Optional,
}

/// Whether a part of the set-up is there.
pub(crate) enum State {
    /// It is there; the text says which version or variant.
    Here(String),
    /// It is missing.
    Lacks {
        /// Why it is missing, in one line or with the end of a log.
        why: String,
        /// The command that fixes it.
        fix: String,
    },
}

/// One part of the set-up.
pub(crate) struct Item {
    /// The name in the table.
    pub(crate) name: String,
    /// What it is needed for.
    pub(crate) need: Need,
    /// Whether it is there.
    pub(crate) state: State,
}

/// The result of a set-up.
pub(crate) struct Outcome(Vec<Item>);

impl State {
    /// The state of a part that is missing because of an error.
    pub(crate) fn lacks(error: &anyhow::Error, fix: String) -> Self {
        Self::Lacks { why: format!("{error:#}"), fix }
    }
}

impl Item {
    /// Creates an item.
    pub(crate) fn new(name: &str, need: Need, state: State) -> Self {
        Self { name: name.to_owned(), need, state }
    }
}

impl Outcome {
    /// Prints the table. Returns an error if the full test run lacks something; the table says what to type.
    pub(crate) fn require_all(&self) -> Result<()> {
        if !self.0.is_empty() {
            say::plain(&self.table());
        }
        let lacking: Vec<&str> =
            self.0.iter().filter(|item| item.is_needed_and_lacks()).map(|item| item.name.as_str()).collect();
        if lacking.is_empty() {
            return Ok(());
        }
        bail!("lacking for the tests: {}; the table above says why and what to type", lacking.join(", "))
    }

    fn table(&self) -> String {
        let width = self.0.iter().map(|item| item.name.len()).max().unwrap_or(0);
        let row = |item: &Item| {
            let indent = " ".repeat(width + 11);
            match &item.state {
                State::Here(what) => format!("  {:width$}  there    {what}", item.name),
                State::Lacks { why, fix } => {
                    let word = if item.need == Need::Optional { "optional" } else { "LACKING " };
                    let why = why.replace('\n', &format!("\n{indent}"));
                    format!("  {:width$}  {word} {why}\n{indent}  fix: {fix}", item.name)
                }
            }
        };
        self.0.iter().map(row).collect::<Vec<_>>().join("\n")
    }
}

impl Item {
    fn is_needed_and_lacks(&self) -> bool {
        self.need != Need::Optional && matches!(self.state, State::Lacks { .. })
    }
}

/// Obtains everything that the tests need. Returns an error only if the set-up itself cannot work; missing parts are in
/// the outcome.
pub(crate) fn everything(context: &Context) -> Result<Outcome> {
    obtain(context, &Parts::All)
}

/// Obtains these parts, like [`everything`].
pub(crate) fn obtain(context: &Context, parts: &Parts) -> Result<Outcome> {
    let _held = begin(context)?;
    let items = thread::scope(|scope| {
        let crates = scope.spawn(|| parts.has(parts::RUST_TOOLS).then(|| fetch_crates(context)));
        let javascript = scope.spawn(|| parts.has(parts::JAVASCRIPT_TOOLS).then(|| javascript::install(context)));
        let python = scope.spawn(|| parts.has(parts::PYTHON_TOOLS).then(|| python::install(context)));
        // rustup does not lock anything, so its two steps run one after the other.
        let rust = scope.spawn(|| {
            parts.has(parts::RUST_TOOLS).then(|| [wasm_target::guest_target(context), wasm_target::wasi_target(context)])
        });
        let servers = etcd::obtain_lines(context, parts)?;
        // This comes after etcd's packages, because both read the lists of the same Debian release.
        let services = parts.has(parts::SERVICES).then(|| services::obtain(context, &services::ALL));
        let died = |_| anyhow!("a set-up step panicked");
        let mut items = Vec::new();
        items.extend(rust.join().map_err(died)?.into_iter().flatten());
        items.extend(servers);
        // Every other choice of parts has the newest release line, which the demo prefers.
        if *parts != Parts::All && parts.has(parts::DEMO_ETCD) {
            items.push(Item::new("etcd", Need::Tests, State::Here(etcd::newest(context)?.version)));
        }
        items.extend(services.into_iter().flatten());
        items.extend(judges::ALL.iter().filter(|judge| parts.has(judge.part)).map(|judge| judge.obtain(context)));
        items.extend(javascript.join().map_err(died)?);
        items.extend(python.join().map_err(died)?);
        crates.join().map_err(died)?;
        anyhow::Ok(items)
    })?;
    Ok(Outcome(items))
}

/// Obtains what the demo needs: one etcd, the newest installed one.
pub(crate) fn for_demo(context: &Context) -> Result<etcd::Server> {
    let _held = begin(context)?;
    etcd::newest(context)
}

/// Obtains the target that Rust guests are built for.
pub(crate) fn require_guest_target(context: &Context) -> Result<()> {
    let _held = begin(context)?;
    if let State::Lacks { why, fix } = wasm_target::guest_target(context).state {
        bail!("{why}\nhint: {fix}");
    }
    Ok(())
}

/// Obtains what the measurements need: the guest target, and an etcd of every release line that can be had here. The
/// measurements use those that are there.
pub(crate) fn for_bench(context: &Context) -> Result<()> {
    require_guest_target(context)?;
    let _held = begin(context)?;
    let servers = Outcome(etcd::obtain_lines(context, &Parts::All)?);
    say::plain(&servers.table());
    if servers.0.iter().all(Item::is_needed_and_lacks) {
        bail!("there is no etcd to measure; the table above says why and what to type");
    }
    Ok(())
}

/// Obtains what the faults on real hosts need: every etcd, and the checker of histories.
pub(crate) fn for_host_faults(context: &Context) -> Result<()> {
    let _held = begin(context)?;
    let mut items = etcd::obtain_lines(context, &Parts::All)?;
    items.push(judges::PORCUPINE.obtain(context));
    Outcome(items).require_all()
}

/// Obtains the newest etcd, and returns it with the path of an `etcdctl`, which only Debian's servers bring.
pub(crate) fn for_machine(context: &Context) -> Result<(etcd::Server, PathBuf)> {
    let _held = begin(context)?;
    let server = etcd::newest(context)?;
    etcd::obtain(context, &etcd_debian::SOURCES[1])?;
    let clients = etcd::at_hand(context)?.into_iter().map(|server| server.program.with_file_name("etcdctl"));
    let client = clients.rev().find(|client| client.exists()).ok_or_else(|| anyhow!("no etcd has an etcdctl beside it"))?;
    Ok((server, client))
}

/// Takes the lock, and removes what killed runs left behind.
fn begin(context: &Context) -> Result<Held<'_>> {
    let held = context.lock.hold()?;
    scratch::sweep(&context.tools)?;
    scratch::sweep(&context.tools.join("etcd"))?;
    Ok(held)
}

/// Downloads the crates while the cores are busy with other steps. If that fails, the build will say why.
fn fetch_crates(context: &Context) {
    let _ = context.quiet("cargo-fetch", &mut context.cargo(&["fetch", "--quiet"]), Duration::from_secs(600));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_says_what_lacks_and_what_to_type() {
        let lacks = |why: &str, fix: &str| State::Lacks { why: why.to_owned(), fix: fix.to_owned() };
        let outcome = Outcome(vec![
            Item::new("etcd 3.5", Need::Tests, State::Here("3.5.16, 3.5.35".to_owned())),
            Item::new("Node tools", Need::Tests, lacks("there is no node on the PATH", "apt-get install nodejs npm")),
            Item::new("Rust WASI target", Need::Optional, lacks("offline", "rustup target add wasm32-wasip2")),
        ]);
        assert_eq!(
            outcome.table(),
            "  etcd 3.5          there    3.5.16, 3.5.35\n\
             \x20 Node tools        LACKING  there is no node on the PATH\n\
             \x20                            fix: apt-get install nodejs npm\n\
             \x20 Rust WASI target  optional offline\n\
             \x20                            fix: rustup target add wasm32-wasip2"
        );
        let error = outcome.require_all().unwrap_err().to_string();
        assert!(error.starts_with("lacking for the tests: Node tools;"), "{error}");
    }
}
