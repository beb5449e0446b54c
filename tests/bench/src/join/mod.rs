//! Measures whole joins of a busy cluster, beside kubeadm's order of calls and beside what the network and the disk need.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use runner_harness::EtcdBinary;
use serde::Serialize;
use tokio::time::sleep;

use launcher::Launcher;
use site::{Placement, Site};
use writer::{Writer, Writes};

mod baseline;
mod command;
mod kubeadm;
pub(crate) mod launcher;
pub(crate) mod link;
mod resident;
pub(crate) mod site;
mod writer;

/// How long the cluster has its writes before each measurement.
const WARM_UP_TIME: Duration = Duration::from_secs(1);

/// A cluster to join.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Case {
    pub(crate) mebibytes: u64,
    pub(crate) writes_per_second: u32,
    pub(crate) voters: usize,
    /// The members' `--snapshot-catchup-entries`, or `None` for etcd's default.
    pub(crate) kept_entries: Option<u64>,
}

/// One join. Times are in milliseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Join {
    pub(crate) time: f64,
    pub(crate) writes: Writes,
}

/// One turn of each way. Times are in milliseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Round {
    /// To receive a follower's database, and drop it.
    pub(crate) stream: f64,
    /// To write a file of that size, and sync it.
    pub(crate) write: f64,
    pub(crate) kubeadm: Join,
    pub(crate) runner: Join,
    pub(crate) details: command::Details,
}

/// All rounds of a case on one etcd, with one launcher. The launchers of a case share the figures of the other ways.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rounds {
    pub(crate) version: String,
    pub(crate) case: Case,
    pub(crate) launcher: Launcher,
    pub(crate) rounds: Vec<Round>,
}

/// Fills one cluster, and lets the ways take turns on it.
pub(crate) async fn measure(
    runner: &Path,
    binary: &EtcdBinary,
    case: Case,
    placement: &Placement,
    launchers: &[Launcher],
    count: usize,
) -> Result<Vec<Rounds>> {
    let name = format!("etcd {}, {} MiB", binary.version, case.mebibytes);
    let mut site = Site::new(binary, case, placement).await?;
    let begin = |&launcher| Rounds { version: binary.version.clone(), case, launcher, rounds: Vec::new() };
    let mut all: Vec<_> = launchers.iter().map(begin).collect();
    for number in 1..=count {
        eprintln!("bench: {name}, round {number} of {count}");
        add_round(runner, &mut site, &mut all).await.with_context(|| name.clone())?;
    }
    Ok(all)
}

async fn add_round(runner: &Path, site: &mut Site<'_>, all: &mut [Rounds]) -> Result<()> {
    let (bytes, stream) = time_under_load(site, async |site| baseline::drop_stream(site).await).await?;
    let ((), write) = time_under_load(site, async |site| baseline::write_file(site, bytes).await).await?;
    site.clear().await?;
    let ((), kubeadm) = time_under_load(site, async |site| kubeadm::join(site).await).await.context("kubeadm's order")?;
    site.clear().await?;
    for Rounds { launcher, rounds, .. } in all {
        site.prepare(*launcher);
        let joined = time_under_load(site, async |site| command::join(runner, site).await).await;
        let (details, runner) = joined.with_context(|| format!("--launcher {launcher}"))?;
        site.clear().await?;
        rounds.push(Round { stream: stream.time, write: write.time, kubeadm: kubeadm.clone(), runner, details });
    }
    Ok(())
}

async fn time_under_load<T>(site: &mut Site<'_>, work: impl AsyncFnOnce(&mut Site<'_>) -> Result<T>) -> Result<(T, Join)> {
    let writer = Writer::start(site.cluster.client().await, site.case.writes_per_second);
    sleep(WARM_UP_TIME).await;
    let began = Instant::now();
    let result = work(site).await?;
    let time = to_millis(began.elapsed());
    Ok((result, Join { time, writes: writer.stop(began).await? }))
}

fn to_millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}
