//! Measures the memory and the time of `runner status` in a cluster whose stored policy has many CEL entries.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use runner_harness::{RealCluster, Tls, newest};

use crate::goals::Goal;
use crate::join::command::run_to_end;
use crate::policies::{write_cel_entry, write_policy};
use crate::stats::Spread;

const ENTRIES: usize = 48;

const MAX_RESIDENT_MIB: f64 = 120.0;

/// Prints the figures of this many rounds.
pub(crate) async fn measure(runner: &Path, rounds: usize) -> Result<()> {
    let cluster = RealCluster::start(3, &newest(), Tls::On).await;
    let scratch = &cluster.scratch;
    let policy = write_policy("many", (0..ENTRIES).map(write_cel_entry));
    let make_command = |words: &[&str]| {
        let mut command = Command::new(runner);
        command.args(words).args(["--endpoints", &cluster.endpoints().join(","), "--pki-dir"]).arg(scratch.join("pki"));
        command.arg("--state-dir").arg(scratch.join("state")).env("RUNNER_CACHE_DIR", scratch.join("cache"));
        command
    };

    let mut apply = make_command(&["policy", "apply", "--yes"]);
    apply.arg(scratch.write("policy.yaml", policy));
    run_to_end(apply).await?;

    let (mut memory, mut times) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        let began = Instant::now();
        let (printed, peak_resident_mib) = run_to_end(make_command(&["status"])).await?;
        times.push(began.elapsed().as_secs_f64());
        memory.push(peak_resident_mib);
        ensure!(printed.contains("could be replaced"), "status has not asked the entries:\n{printed}");
    }
    let (memory, time) = Spread::of(memory).zip(Spread::of(times)).context("at least one round")?;
    println!(
        "status with {ENTRIES} CEL entries: {:.0} MiB and {:.2} s, as medians of {rounds} rounds",
        memory.median, time.median
    );
    println!("{}", Goal::limit("the most resident memory in MiB", memory.max, MAX_RESIDENT_MIB).line());
    Ok(())
}
