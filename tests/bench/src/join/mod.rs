//! Measures whole joins of a busy cluster, beside kubeadm's order of calls.

use std::fmt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use runner_harness::EtcdBinary;
use serde::Serialize;
use tokio::time::sleep;

use launcher::Launcher;
use site::{Placement, Site};
use writer::{Writer, Writes};

pub(crate) mod command;
pub(crate) mod faults;
mod kubeadm;
pub(crate) mod launcher;
pub(crate) mod link;
pub(crate) mod machine_off;
pub(crate) mod new_node;
mod resident;
pub(crate) mod site;
mod writer;

/// How long the cluster has its writes before each measurement.
const WARM_UP_TIME: Duration = Duration::from_secs(1);

/// How long the writes are counted from the start of a join with data. Every way gets the same span, or one that stalls would
/// dilute its slow writes.
const WRITE_SPAN: Duration = Duration::from_secs(10);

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

/// A way to join.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Way {
    Kubeadm,
    Default(Launcher),
}

/// One join. Times are in milliseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Join {
    pub(crate) time: f64,
    pub(crate) writes: Writes,
    /// How often a leader has sent the database, also in vain.
    pub(crate) transfers: f64,
    /// `None` in kubeadm's order.
    pub(crate) details: Option<command::Details>,
}

/// The joins of one way.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Turns {
    pub(crate) way: Way,
    pub(crate) joins: Vec<Join>,
}

/// All rounds of a case on one etcd.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Rounds {
    pub(crate) version: String,
    pub(crate) case: Case,
    /// kubeadm's order is the first.
    pub(crate) ways: Vec<Turns>,
}

impl fmt::Display for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, launcher) = match self {
            Self::Kubeadm => ("kubeadm's order", &Launcher::Process),
            Self::Default(launcher) => ("runner", launcher),
        };
        if *launcher == Launcher::Process { f.write_str(name) } else { write!(f, "{name} --launcher {launcher}") }
    }
}

/// Fills one cluster, and lets the ways take turns on it.
pub(crate) async fn measure(
    runner: &Path,
    binary: &EtcdBinary,
    case: Case,
    placement: &Placement,
    launchers: &[Launcher],
    count: usize,
) -> Result<Rounds> {
    let name = format!("etcd {}, {} MiB", binary.version, case.mebibytes);
    let mut site = Site::new(binary, case, placement).await?;
    let of_runner = launchers.iter().copied().map(Way::Default);
    let mut ways: Vec<_> = [Way::Kubeadm].into_iter().chain(of_runner).map(|way| Turns { way, joins: Vec::new() }).collect();
    for number in 1..=count {
        eprintln!("bench: {name}, round {number} of {count}");
        for Turns { way, joins } in &mut ways {
            joins.push(take_turn(runner, &mut site, *way).await.with_context(|| format!("{name}, {way}"))?);
        }
    }
    Ok(Rounds { version: binary.version.clone(), case, ways })
}

async fn take_turn(runner: &Path, site: &mut Site<'_>, way: Way) -> Result<Join> {
    if let Way::Default(launcher) = way {
        site.prepare(launcher);
    }
    let sent_before = site.count_sent_snapshots().await?;
    let (details, time, writes) = time_under_load(site, async |site| match way {
        Way::Kubeadm => kubeadm::join(site).await.map(|()| None),
        Way::Default(_) => command::run(runner, site, &["join"]).await.map(Some),
    })
    .await?;
    let transfers = site.count_sent_snapshots().await? - sent_before;
    site.clear().await?;
    Ok(Join { time, writes, transfers, details })
}

/// Returns the work's result, its time in milliseconds, and what clients have seen meanwhile.
async fn time_under_load<T>(
    site: &mut Site<'_>,
    work: impl AsyncFnOnce(&mut Site<'_>) -> Result<T>,
) -> Result<(T, f64, Writes)> {
    let writer = Writer::start(site.cluster.client().await, site.case.writes_per_second);
    sleep(WARM_UP_TIME).await;
    let began = Instant::now();
    let result = work(site).await?;
    let time = to_millis(began.elapsed());
    if site.case.mebibytes > 0 {
        sleep(WRITE_SPAN.saturating_sub(began.elapsed())).await;
    }
    Ok((result, time, writer.stop(began).await?))
}

fn to_millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}
