//! Measures joins beside kubeadm's order of calls, and decisions by a plugin beside exec hooks. All ways take turns in one
//! run. Prints the figures, and which goals are met.
//!
//! `cargo xtask bench` builds this program and calls it.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "the table is its output, the talk goes to stderr")]

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use runner_harness::{EtcdBinary, Scratch, etcd_versions};

use join::Case;
use join::launcher::Launcher;
use join::link::Link;
use join::machine_off::Switch;
use join::site::{Placement, Site};
use machine::Machine;
use report::Report;

mod chart;
mod commands;
mod goals;
mod join;
mod joins;
mod machine;
mod many_entries;
mod plugin;
mod policies;
mod report;
mod rolling;
mod startup;
mod stats;
mod table;
mod watcher;

/// From each size of a database on, in MiB: the writes a second and the rounds, unless the arguments say otherwise.
const LOADS: [(u64, u32, usize); 3] = [(512, 300, 5), (64, 100, 10), (0, 30, 10)];

/// The rounds of a measurement that has a flag of its own, unless `--rounds` is given.
const DEFAULT_ROUNDS: usize = 5;

/// What is measured.
struct Bench {
    runner: PathBuf,
    plugins: Vec<PathBuf>,
    /// A folder for compiled plugins that stays for the whole measurement.
    warm_cache: PathBuf,
}

/// Measure joins and plugin calls.
#[derive(Parser)]
#[command(name = "runner-bench")]
struct Arguments {
    /// The runner to measure
    #[arg(long, value_name = "FILE")]
    runner: PathBuf,
    /// The plugins to check with; `steady-sync.wasm` must be among them
    #[arg(long, value_name = "FILE", num_args = 1.., required = true)]
    plugins: Vec<PathBuf>,
    /// Further plugins that decide on promotions, to be measured beside wasmtime alone
    #[arg(long, value_name = "FILE", num_args = 1..)]
    languages: Vec<PathBuf>,
    /// Further builds of `cel-rules` and `rego`, to be measured beside the built-in ones; a file's name must contain `cel` or `rego`
    #[arg(long, value_name = "FILE", num_args = 1..)]
    rules: Vec<PathBuf>,
    /// Rounds for each etcd and size; in each, every way has one turn [default: 10 for joins below 512 MiB, otherwise 5]
    #[arg(long, value_name = "N")]
    rounds: Option<usize>,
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
    #[arg(long, conflicts_with_all = ["short", "chart", "json"])]
    watcher: bool,
    /// With --watcher: only this many clusters, all of which answer
    #[arg(long, value_name = "N", requires = "watcher")]
    clusters: Option<usize>,
    /// Measure only the replacement of all three voters in turn, under writes
    #[arg(long, conflicts_with_all = ["short", "chart", "json", "watcher"])]
    rolling: bool,
    /// Measure only what follows from a learner that never starts
    #[arg(long, conflicts_with_all = ["short", "chart", "json", "watcher", "rolling", "launcher", "link"])]
    faults: bool,
    /// Measure only the commands for a dead voter whose machine is off; as root
    #[arg(long, conflicts_with_all = ["short", "chart", "json", "watcher", "rolling", "launcher", "link", "faults"])]
    machine_off: bool,
    /// Measure only `runner status` with a stored policy of 48 CEL entries
    #[arg(long, conflicts_with_all = ["short", "chart", "json", "watcher", "rolling", "launcher", "link", "faults", "machine_off"])]
    many_entries: bool,
    /// Measure only what each plugin adds to the join of a new node
    #[arg(long, conflicts_with_all = ["short", "chart", "json", "watcher", "rolling", "launcher", "faults", "machine_off", "many_entries"])]
    new_node: bool,
    /// Measure only the other commands that load plugins, with an empty and with a filled cache
    #[arg(long, conflicts_with_all = ["short", "chart", "json", "watcher", "rolling", "launcher", "link", "faults", "machine_off", "many_entries", "new_node"])]
    commands: bool,
    /// The size of the database; may be given several times
    #[arg(long, value_name = "N", default_values_t = [20, 100, 700])]
    mebibytes: Vec<u64>,
    /// Writes a second [default: 30, from 64 MiB 100, and from 512 MiB 300]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    writes: Option<u32>,
    /// Voters before the join
    #[arg(long, value_name = "N", default_value_t = 3)]
    voters: usize,
    /// The members' --snapshot-catchup-entries [default: etcd's]
    #[arg(long, value_name = "N")]
    catchup_entries: Option<u64>,
    /// What starts the new member; may be given several times. The kubelet and systemd are the tests' stand-ins
    #[arg(long, value_enum, default_values_t = [Launcher::Process], conflicts_with_all = ["watcher", "rolling", "link"])]
    launcher: Vec<Launcher>,
    /// Put the new member behind a link of 1 Gbit/s with a round trip of 2 ms; as root
    #[arg(long, conflicts_with_all = ["watcher", "rolling"])]
    link: bool,
    /// Keep the new member's data in this folder, which should be on another file system than the voters' data
    #[arg(long, value_name = "FOLDER", default_value = "/dev/shm")]
    disk: PathBuf,
    /// Only these etcd versions, for example `3.7.5`; may be given several times [default: the newest of 3.6 and 3.7]
    #[arg(long, value_name = "VERSION")]
    etcd: Vec<String>,
    /// Only a short look, for tests: one round on the newest etcd; fails for too much memory, never for a time
    #[arg(long)]
    short: bool,
    /// Also draw the joins into this SVG file
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
    /// Also write everything that was measured to this file, as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// The command line that the table shows
    #[arg(long, hide = true, default_value = "runner-bench")]
    called: String,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    ensure!(arguments.disk.is_dir(), "--disk: {} is not a folder", arguments.disk.display());
    // A container's /dev/shm is too small for etcd's log.
    let disk = (!arguments.short).then(|| arguments.disk.clone());
    // The runtime's threads must start at the link's near end.
    let placement = Placement {
        link: arguments.link.then(Link::enter).transpose()?,
        switch: arguments.machine_off.then(Switch::enter).transpose()?,
        disk,
    };
    measure(arguments, &placement)
}

#[tokio::main]
async fn measure(mut arguments: Arguments, placement: &Placement) -> Result<()> {
    if arguments.short {
        arguments.shorten();
    }
    ensure!(arguments.voters > 0, "--voters: one at least");
    let rounds = [arguments.rounds.unwrap_or(1), arguments.decisions, arguments.crowd_rounds];
    ensure!(rounds.iter().all(|n| *n > 0), "at least one round of each");
    let machine = Machine::here();
    if arguments.watcher {
        println!("{}\n", machine.line(&[runner_harness::newest().version]));
        return watcher::measure(&arguments.runner, arguments.clusters).await;
    }
    if arguments.many_entries {
        println!("{}\n", machine.line(&[runner_harness::newest().version]));
        return many_entries::measure(&arguments.runner, arguments.rounds.unwrap_or(DEFAULT_ROUNDS)).await;
    }
    if arguments.rolling {
        let binaries = if arguments.etcd.is_empty() {
            ["3.5", "3.7"].map(runner_harness::of_minor).to_vec()
        } else {
            chosen(&arguments.etcd)?
        };
        println!("{}\n", machine.line(&binaries.iter().map(|binary| binary.version.clone()).collect::<Vec<_>>()));
        return rolling::measure(&arguments.runner, &binaries, arguments.rounds.unwrap_or(DEFAULT_ROUNDS)).await;
    }
    if arguments.faults || arguments.machine_off || arguments.new_node || arguments.commands {
        let binary = chosen(&arguments.etcd)?.pop().context("there is no etcd here: run `cargo xtask setup`")?;
        println!("{}\n", machine.line(std::slice::from_ref(&binary.version)));
        let (case, rounds) = (arguments.describe_case(0), arguments.rounds.unwrap_or(DEFAULT_ROUNDS));
        let runner = std::path::absolute(&arguments.runner)?;
        let components = arguments.languages.iter().map(std::path::absolute).collect::<Result<Vec<_>, _>>()?;
        if arguments.new_node {
            return join::new_node::measure(&runner, Site::new(&binary, case, placement).await?, &components, rounds).await;
        }
        if arguments.commands {
            return commands::measure(&runner, Site::new(&binary, case, placement).await?, &components, rounds).await;
        }
        if arguments.faults {
            return join::faults::measure(&arguments.runner, &binary, case, placement).await;
        }
        return join::machine_off::measure(&arguments.runner, &binary, case, placement, rounds).await;
    }
    let scratch = Scratch::new();
    let binaries = if arguments.no_joins { Vec::new() } else { chosen(&arguments.etcd)? };
    let bench = Bench {
        runner: std::path::absolute(&arguments.runner)?,
        plugins: arguments.plugins.clone(),
        warm_cache: scratch.join("warm"),
    };
    let steady_sync = arguments.plugins.iter().find(|p| p.file_stem().is_some_and(|name| name == "steady-sync"));
    let steady_sync = steady_sync.context("--plugins: steady-sync.wasm is not among them")?;
    let hook = std::env::current_exe()?.with_file_name("exec-hook");

    eprintln!("bench: {} decisions by a plugin and by exec hooks", arguments.decisions);
    let decisions = plugin::measure(steady_sync, &bench.warm_cache, &hook, arguments.decisions).await?;
    eprintln!("bench: 1, 10 and 100 plugins, {} rounds", arguments.crowd_rounds);
    let crowds = plugin::many_plugins::measure(steady_sync, &bench.warm_cache, arguments.crowd_rounds).await?;
    let languages = plugin::languages::measure(&arguments.languages, &bench.warm_cache, arguments.decisions).await?;
    let mut rules = plugin::rules::measure(&arguments.rules, &bench.warm_cache, arguments.decisions).await?;
    if !arguments.short {
        rules.extend(plugin::rules::measure_loading(&bench.warm_cache).await?);
    }
    let mut joins = Vec::new();
    for binary in &binaries {
        for mebibytes in &arguments.mebibytes {
            let case = arguments.describe_case(*mebibytes);
            let rounds = arguments.rounds.unwrap_or(find_load(*mebibytes).1);
            joins.push(join::measure(&bench.runner, binary, case, placement, &arguments.launcher, rounds).await?);
        }
    }
    let startup = match binaries.first() {
        Some(binary) => startup::measure(&bench, binary, arguments.crowd_rounds).await?,
        None => None,
    };
    let goals = joins::list_goals(&joins);
    let missed = arguments.short && goals.iter().any(|goal| goal.far);
    let versions = binaries.into_iter().map(|binary| binary.version).collect();
    let report =
        Report { command: arguments.called, machine, versions, joins, decisions, crowds, languages, rules, startup, goals };
    println!("{}", table::render(&report));
    if let Some(file) = &arguments.chart {
        std::fs::write(file, chart::draw(&report.joins)).with_context(|| format!("cannot write {}", file.display()))?;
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
        self.rounds = Some(1);
        self.decisions = 3;
        self.crowd_rounds = 1;
        self.voters = 1;
        self.mebibytes = vec![0];
        self.etcd = vec![runner_harness::newest().version];
    }

    fn describe_case(&self, mebibytes: u64) -> Case {
        let writes_per_second = self.writes.unwrap_or(find_load(mebibytes).0);
        Case { mebibytes, writes_per_second, voters: self.voters, kept_entries: self.catchup_entries }
    }
}

/// Returns the writes a second and the rounds for a database of this size.
fn find_load(mebibytes: u64) -> (u32, usize) {
    let (_, writes, rounds) = LOADS.into_iter().find(|(least, ..)| mebibytes >= *least).expect("the last size is 0");
    (writes, rounds)
}

/// Returns the versions that were asked for, or else the newest of each line from 3.6 on.
fn chosen(asked: &[String]) -> Result<Vec<EtcdBinary>> {
    if asked.is_empty() {
        return Ok(runner_harness::every_minor().into_iter().filter(|etcd| etcd.number() >= (3, 6, 0)).collect());
    }
    let all = etcd_versions();
    let find = |version: &String| {
        let found = all.iter().find(|binary| binary.version == *version).cloned();
        found.with_context(|| format!("--etcd: there is no etcd {version} here: run `cargo xtask setup`"))
    };
    asked.iter().map(find).collect()
}
