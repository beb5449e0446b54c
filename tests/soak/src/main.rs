//! `runner-soak`: joins members with copies. `cargo xtask soak` builds everything that it needs, and calls it.
#![allow(clippy::print_stdout, reason = "a program whose result is what it prints")]

use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use clap::Parser;
use runner_harness::Load;
use runner_harness::{EtcdBinary, etcd_versions};
use runner_soak::Plan;

/// The oldest etcd of each line with which runner begins with a copy.
const OLDEST: [&str; 2] = ["3.6.4", "3.7.0"];

/// Join members under writes, as many as asked for, and compare each with all others.
#[derive(Parser)]
#[command(name = "runner-soak")]
struct Arguments {
    /// At least this many members join with a copy of the database
    #[arg(long, default_value_t = 1000, value_name = "N")]
    seeded: usize,
    /// Only this etcd; may be given several times [default: 3.6.4, 3.7.0, and the newest of 3.6 and of 3.7]
    #[arg(long, value_name = "VERSION")]
    etcd: Vec<String>,
    /// Megabytes in the database, in values of 1 KiB; may be given several times
    #[arg(long, value_name = "N", default_values_t = [0, 16, 256, 1000])]
    megabytes: Vec<usize>,
    /// Small clusters at a time; one of 100 MB or more runs beside them
    #[arg(long, value_name = "N", default_value_t = 2)]
    at_once: usize,
}

#[tokio::main]
async fn main() -> Result<ExitCode> {
    let arguments = Arguments::parse();
    ensure!(arguments.at_once > 0, "--at-once: one cluster at least");
    let plan = Plan {
        versions: versions(&arguments.etcd)?,
        megabytes: arguments.megabytes,
        joins: arguments.seeded,
        at_once: arguments.at_once,
    };
    let tally = plan.run(|line| println!("{line}")).await;
    println!("\n{}\n\n{tally}", tally.table());
    let has_stalled = tally.lapsed_leases > 0 || tally.slowest_write > Load::MAX_WRITE_TIME;
    if has_stalled {
        println!("NOT MET: no lease lapses, and no write takes longer than {:?}", Load::MAX_WRITE_TIME);
    }
    Ok(if tally.violations.is_empty() && !has_stalled { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns the versions that were asked for, or else those in which copies differ most.
fn versions(asked: &[String]) -> Result<Vec<EtcdBinary>> {
    let all = etcd_versions();
    let newest = |minor: &str| all.iter().rev().find(|binary| binary.minor() == minor).map(|binary| binary.version.clone());
    let wanted = match asked {
        [] => OLDEST.map(str::to_owned).into_iter().chain(newest("3.6")).chain(newest("3.7")).collect(),
        _ => asked.to_vec(),
    };
    let find = |version: &String| {
        let found = all.iter().find(|binary| binary.version == *version).cloned();
        found.with_context(|| format!("there is no etcd {version} here: run `cargo xtask soak`, which gets what it needs"))
    };
    wanted.iter().map(find).collect()
}
