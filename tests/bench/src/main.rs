//! Measures joins and decisions in one run, in which all ways take turns: joins by the bare floor, by kubeadm's
//! sequence and by the real `runner join`, with and without a copy of the database first; and decisions by a plugin and
//! by exec hooks. Prints medians with their spread, ratios within the same round, and which goals are met.
//!
//! `cargo xtask bench` builds this program and calls it.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "the table is its output, the talk goes to stderr")]

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use runner_harness::{EtcdBinary, Scratch, etcd_versions};

use goals::Goal;
use join::{Bench, Contender, RESTARTED};
use machine::Machine;
use report::{Report, Rows};

mod goals;
mod join;
mod machine;
mod plugin;
mod report;
mod results;
mod rolling;
mod starts;
mod startup;
mod stats;
mod table;
mod watcher;

/// Measure joins and plugin calls.
#[derive(Parser)]
#[command(name = "runner-bench")]
struct Arguments {
    /// The runner to measure
    #[arg(long, value_name = "FILE")]
    runner: PathBuf,
    /// The plugins to join with; `steady-sync.wasm` must be among them
    #[arg(long, value_name = "FILE", num_args = 1.., required = true)]
    plugins: Vec<PathBuf>,
    /// Further plugins that decide on promotions, to be measured beside wasmtime alone
    #[arg(long, value_name = "FILE", num_args = 1..)]
    languages: Vec<PathBuf>,
    /// Rounds of joins on each etcd; each round joins once in every way
    #[arg(long, value_name = "N", default_value_t = 10)]
    rounds: usize,
    /// Rounds of joins on each etcd that may itself stall for 7 s at each join (3.6 and later)
    #[arg(long, value_name = "N", default_value_t = 3)]
    stalling_rounds: usize,
    /// Rounds of decisions
    #[arg(long, value_name = "N", default_value_t = 300)]
    decisions: usize,
    /// Rounds of loading 1, 10 and 100 plugins and asking them
    #[arg(long, value_name = "N", default_value_t = 20)]
    crowd_rounds: usize,
    /// Measure plugins only, no joins
    #[arg(long)]
    no_joins: bool,
    /// Measure only `runner watch`, for 1 to 1000 clusters
    #[arg(long, conflicts_with_all = ["short", "results", "json"])]
    watcher: bool,
    /// Measure only the replacement of all three voters in turn, under writes
    #[arg(long, conflicts_with_all = ["short", "results", "json", "watcher"])]
    rolling: bool,
    /// Megabytes in the database besides 400 small keys, in values of 1 KiB; may be given several times
    #[arg(long, value_name = "N", default_values_t = [0])]
    megabytes: Vec<usize>,
    /// Voters before the join; with three or more a plain restart of the new member is measured too
    #[arg(long, value_name = "N", default_value_t = 1)]
    voters: usize,
    /// Joins in each round by every way that copies first; more than one need three voters
    #[arg(long, value_name = "N", default_value_t = 1)]
    joins: usize,
    /// Only these etcd versions, for example `3.5.35`; may be given several times [default: the newest patch of each minor]
    #[arg(long, value_name = "VERSION")]
    etcd: Vec<String>,
    /// Only these ways to join, and the bare floor; may be given several times [default: all]
    #[arg(long, value_name = "WAY")]
    way: Vec<Contender>,
    /// Only a short look, for tests: one round on the newest etcd; fails for too much memory, never for a time
    #[arg(long)]
    short: bool,
    /// Also write the table to `RESULTS.md` in this folder, with pictures of the joins' steps
    #[arg(long, value_name = "DIR")]
    results: Option<PathBuf>,
    /// Also write everything that was measured to this file, as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// The command line that the table shows
    #[arg(long, hide = true, default_value = "runner-bench")]
    called: String,
}

#[tokio::main]
async fn main() -> Result<()> {
    let mut arguments = Arguments::parse();
    if arguments.short {
        arguments.shorten();
    }
    ensure!(arguments.voters > 0, "--voters: one at least");
    ensure!(
        arguments.joins == 1 || (arguments.joins > 1 && arguments.voters >= RESTARTED),
        "--joins: several need three voters"
    );
    let rounds = [arguments.rounds, arguments.stalling_rounds, arguments.decisions, arguments.crowd_rounds];
    ensure!(rounds.iter().all(|n| *n > 0), "at least one round of each");
    let machine = Machine::here();
    if arguments.watcher {
        println!("{}\n", machine.line(&[runner_harness::newest().version]));
        return watcher::measure(&arguments.runner).await;
    }
    if arguments.rolling {
        let binaries = if arguments.etcd.is_empty() {
            ["3.5", "3.7"].map(runner_harness::of_minor).to_vec()
        } else {
            chosen(&arguments.etcd)?
        };
        println!("{}\n", machine.line(&binaries.iter().map(|binary| binary.version.clone()).collect::<Vec<_>>()));
        return rolling::measure(&arguments.runner, &binaries, arguments.rounds).await;
    }
    let scratch = Scratch::new();
    let binaries = if arguments.no_joins { Vec::new() } else { chosen(&arguments.etcd)? };
    let bench = Bench {
        runner: std::path::absolute(&arguments.runner)?,
        plugins: arguments.plugins.clone(),
        warm_cache: scratch.join("warm"),
        voters: arguments.voters,
        joins: arguments.joins,
    };
    let steady_sync = arguments.plugins.iter().find(|p| p.file_stem().is_some_and(|name| name == "steady-sync"));
    let steady_sync = steady_sync.context("--plugins: steady-sync.wasm is not among them")?;
    let hook = std::env::current_exe()?.with_file_name("exec-hook");

    eprintln!("bench: {} decisions by a plugin and by exec hooks", arguments.decisions);
    let decisions = plugin::measure(steady_sync, &bench.warm_cache, &hook, arguments.decisions).await?;
    eprintln!("bench: 1, 10 and 100 plugins, {} rounds", arguments.crowd_rounds);
    let crowds = plugin::many_plugins::measure(steady_sync, &bench.warm_cache, arguments.crowd_rounds).await?;
    let languages = plugin::languages::measure(&arguments.languages, &bench.warm_cache, arguments.decisions).await?;
    let mut joins = Vec::new();
    for binary in &binaries {
        let stalls = binary.number() >= (3, 6, 0);
        let rounds = if stalls { arguments.stalling_rounds } else { arguments.rounds };
        // Fills the cache of compiled plugins, and the machine's file cache.
        bench.joins(&[Contender::Runner], binary, 0).await?;
        for megabytes in &arguments.megabytes {
            joins.push(rows(&bench, &arguments.way, binary, stalls, *megabytes, rounds).await?);
        }
    }
    let startup = match binaries.first() {
        Some(binary) => startup::measure(&bench, binary, arguments.crowd_rounds).await?,
        None => None,
    };
    let mut goals: Vec<_> = joins.iter().flat_map(Rows::goals).collect();
    goals.extend(Goal::linear(&crowds));
    goals.extend(languages.iter().map(Goal::language));
    if !cfg!(debug_assertions) {
        goals.extend([Goal::decision(decisions.hook_by_plugin), Goal::webhook(decisions.webhook_by_plugin)]);
        goals.extend(startup.iter().map(|startup| Goal::check(startup.check_by_health)));
    }
    let missed = arguments.short && goals.iter().any(|goal| goal.far);
    let versions = binaries.into_iter().map(|binary| binary.version).collect();
    let report =
        Report { command: arguments.called, machine, versions, joins, decisions, crowds, languages, startup, goals };
    println!("{}", table::render(&report));
    if let Some(folder) = &arguments.results {
        results::write(folder, &report)?;
    }
    if let Some(file) = &arguments.json {
        let text = serde_json::to_vec_pretty(&report)?;
        std::fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))?;
    }
    ensure!(!missed, "the goal for memory is missed by more than half");
    Ok(())
}

impl Arguments {
    fn shorten(&mut self) {
        let newest = runner_harness::newest();
        (self.rounds, self.stalling_rounds, self.decisions, self.crowd_rounds) = (1, 1, 3, 1);
        self.way = vec![if newest.copies() { Contender::Copy } else { Contender::Runner }];
        self.etcd = vec![newest.version];
    }
}

/// Measures every way of joining in turns: A B C, A B C, …
async fn rows(
    bench: &Bench,
    ways: &[Contender],
    binary: &EtcdBinary,
    stalls: bool,
    megabytes: usize,
    rounds: usize,
) -> Result<Rows> {
    let mut raw: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for round in 1..=rounds {
        eprintln!("bench: joins on etcd {} with {megabytes} MB, round {round} of {rounds}", binary.version);
        let asked_for = |way: &Contender| *way == Contender::Floor || ways.is_empty() || ways.contains(way);
        let ways: Vec<_> = Contender::of(binary).into_iter().filter(asked_for).collect();
        for (way, measured) in bench.joins(&ways, binary, megabytes).await? {
            raw.entry(way).or_default().push(measured);
        }
    }
    Rows::new(&binary.version, stalls, bench.voters, megabytes, raw)
}

/// Returns the versions that were asked for, or else the newest patch of each minor version: first those that do not
/// stall, the newest first, and then the others.
fn chosen(asked: &[String]) -> Result<Vec<EtcdBinary>> {
    if asked.is_empty() {
        let (stalling, mut fast): (Vec<_>, Vec<_>) =
            runner_harness::every_minor().into_iter().partition(|binary| binary.number() >= (3, 6, 0));
        fast.reverse();
        return Ok(fast.into_iter().chain(stalling).collect());
    }
    let all = etcd_versions();
    let find = |version: &String| {
        let found = all.iter().find(|binary| binary.version == *version).cloned();
        found.with_context(|| format!("--etcd: there is no etcd {version} here: run `cargo xtask setup`"))
    };
    asked.iter().map(find).collect()
}
