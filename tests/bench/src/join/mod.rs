//! Measures joins in several ways, which take turns.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use runner_harness::{EtcdBinary, Load};
use serde::Serialize;

use cost::{Cost, Costs};
use site::Site;

pub(crate) mod command;
pub(crate) mod cost;
mod floor;
mod kubeadm;
mod resident;
pub(crate) mod site;

/// The least number of voters that keep their quorum while the new member restarts.
pub(crate) const RESTARTED: usize = 3;

/// A way to join.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Contender {
    /// What etcd itself needs.
    Floor,
    /// kubeadm's sequence with its waits.
    Kubeadm,
    /// `runner join` without a copy.
    Runner,
    /// The same, with plugins that are compiled in the run.
    RunnerCold,
    /// `runner join`, which copies the database first.
    Copy,
    /// The same, without plugins and without a time for which the learner has to keep up.
    CopyBare,
    /// `runner join`, which copies the database first, and etcd compares the data with every voter's at its start, as on a kubeadm node.
    CopyChecked,
}

/// The figures of one join. Times are in milliseconds.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Measured {
    /// From the beginning of the add until the member is a voter.
    pub(crate) voter: f64,
    /// From the beginning of the add until a linearizable read through the new member has its answer.
    pub(crate) read: f64,
    /// From the start of the new member until that read.
    pub(crate) start_to_read: f64,
    /// The same for a plain restart of the finished member, or `None` if it was not measured. The cluster needs a
    /// quorum without this member.
    pub(crate) restart: Option<f64>,
    /// What the join has cost the leader.
    pub(crate) leader: Cost,
    /// What the join has cost all other voters together.
    pub(crate) others: Cost,
    /// Of a client that writes all the time: how many writes it made, how many failed, and how long the longest took.
    pub(crate) writes: u64,
    pub(crate) failed_writes: usize,
    pub(crate) slowest_write: f64,
    /// The time that 99 of 100 writes did not exceed.
    pub(crate) write_p99: f64,
    /// From the start of the command until its end, or `None` if there is no command.
    pub(crate) command: Option<f64>,
    /// From the very beginning until the answer to a linearizable read that is sent after the end of the command.
    pub(crate) command_and_read: f64,
    /// How long the join waited for runner to compare the new member's data with a voter's, or `None` if it did not wait.
    pub(crate) compared: Option<f64>,
    /// The time of each step, by runner's own events.
    pub(crate) steps: BTreeMap<String, f64>,
    /// The most resident memory that the command had, in bytes, or `None` if there is no command.
    pub(crate) peak_resident: Option<u64>,
    /// How much of a processor the command used while the data came, in percent, or `None` if that was short.
    pub(crate) processor: Option<f64>,
    /// By how much its estimates of the end were wrong at most from the first quarter on, in percent of the whole time,
    /// or `None` if that was short.
    pub(crate) estimate_off: Option<f64>,
}

/// The settings of the measurements.
pub(crate) struct Bench {
    pub(crate) runner: PathBuf,
    pub(crate) plugins: Vec<PathBuf>,
    /// A folder for compiled plugins that stays for the whole measurement.
    pub(crate) warm_cache: PathBuf,
    /// The number of voters before the join.
    pub(crate) voters: usize,
    /// The number of joins by each way that copies first, in a round.
    pub(crate) joins: usize,
}

impl Contender {
    /// Returns all ways to join a cluster with this etcd.
    pub(crate) fn of(binary: &EtcdBinary) -> Vec<Self> {
        let mut all = vec![Self::Floor, Self::Kubeadm, Self::Runner, Self::RunnerCold];
        if binary.copies() {
            all.extend([Self::Copy, Self::CopyBare, Self::CopyChecked]);
        }
        all
    }

    /// Whether it copies the database first.
    pub(crate) fn copies(self) -> bool {
        matches!(self, Self::Copy | Self::CopyBare | Self::CopyChecked)
    }

    /// Returns the name for tables.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Floor => "bare floor",
            Self::Kubeadm => "kubeadm's sequence",
            Self::Runner => "runner join --seed never",
            Self::RunnerCold => "the same, plugins compiled anew",
            Self::Copy => "runner join, copying first",
            Self::CopyBare => "the same, no plugin, no stability",
            Self::CopyChecked => "the same, etcd compares with all",
        }
    }
}

impl Bench {
    /// Measures joins to new clusters, under writes: one by each of these ways. Those that copy first have one cluster
    /// together if it can lose the new member again. They then take turns there, as often as is asked for.
    pub(crate) async fn joins(
        &self,
        ways: &[Contender],
        binary: &EtcdBinary,
        megabytes: usize,
    ) -> Result<Vec<(Contender, Measured)>> {
        let (copying, others): (Vec<_>, Vec<_>) = ways.iter().partition(|way| way.copies() && self.voters >= RESTARTED);
        let mut joins = Vec::new();
        for way in others {
            joins.push((way, self.join(way, &mut Site::new(binary, self.voters, megabytes).await?).await?));
        }
        let mut site = None;
        for way in std::iter::repeat_n(copying, self.joins).flatten() {
            let site = match &mut site {
                None => site.insert(Site::new(binary, self.voters, megabytes).await?),
                Some(site) => {
                    site.clear().await?;
                    site
                }
            };
            joins.push((way, self.join(way, site).await?));
        }
        Ok(joins)
    }

    async fn join(&self, contender: Contender, site: &mut Site) -> Result<Measured> {
        let spare = site.spare_memory()?.filter(|_| contender.copies());
        let load = Load::start_with_timeout(site.cluster.client().await, Load::MAX_WRITE_TIME);
        let costs = Costs::begin(&mut site.cluster).await?;
        let joined = match contender {
            Contender::Floor => floor::join(site).await,
            Contender::Kubeadm => kubeadm::join(site).await,
            Contender::RunnerCold => {
                let cold = site.cluster.scratch.join("cache");
                command::join(site, self, contender, &cold, spare).await
            }
            _ => command::join(site, self, contender, &self.warm_cache, spare).await,
        };
        let joined = joined.with_context(|| format!("{} on etcd {}", contender.name(), site.newcomer.binary.version))?;
        let (leader, others) = costs.end(&mut site.cluster).await?;
        // A restart is compared with a start from a copy, with the same flags and under the same writes.
        let restart =
            if contender.copies() && self.voters >= RESTARTED { Some(site.restart_newcomer().await?) } else { None };
        let writes = load.stop().await;
        Ok(Measured {
            restart,
            leader,
            others,
            writes: writes.written,
            failed_writes: writes.failures.len(),
            slowest_write: writes.slowest().as_secs_f64() * 1000.0,
            write_p99: p99(writes.times),
            ..joined
        })
    }
}

/// Returns the time that 99 of 100 do not exceed, in milliseconds.
fn p99(mut times: Vec<Duration>) -> f64 {
    times.sort_unstable();
    times.get((times.len() * 99).div_ceil(100).saturating_sub(1)).map_or(0.0, |time| time.as_secs_f64() * 1000.0)
}

fn millis(began: Instant) -> f64 {
    began.elapsed().as_secs_f64() * 1000.0
}
