//! Measures what a join costs the members that already exist.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use runner_harness::{RealCluster, metrics};
use serde::Serialize;

/// etcd's counters of what it sends to other members, including a database, and to clients, including copies.
const SENT: [&str; 2] = ["etcd_network_peer_sent_bytes_total", "etcd_network_client_grpc_sent_bytes_total"];

/// How long the cost of the writing client alone is measured.
const ALONE: Duration = Duration::from_secs(2);

/// Processor time and sent data, since a member's start or between two measurements.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Cost {
    pub(crate) cpu_ms: f64,
    pub(crate) sent_mb: f64,
}

impl Cost {
    /// Returns the cost of each voter since its start.
    async fn of_voters(cluster: &mut RealCluster) -> Result<Vec<Self>> {
        let mut costs = Vec::new();
        for member in &mut cluster.members {
            let cpu_ms = cpu_ms(member.id().context("it runs")?)?;
            let page = metrics(&member.metrics_url).await?;
            let sent = page.lines().filter(|line| SENT.iter().any(|name| line.starts_with(name)));
            let bytes: f64 = sent.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum();
            costs.push(Self { cpu_ms, sent_mb: bytes / 1e6 });
        }
        Ok(costs)
    }

    fn add(&mut self, other: &Self, times: f64) {
        self.cpu_ms += other.cpu_ms * times;
        self.sent_mb += other.sent_mb * times;
    }
}

/// Measures what a join costs, without the constant cost of the writing client.
pub(crate) struct Costs {
    /// The cost of the writing client for each voter, per second.
    alone: Vec<Cost>,
    before: Vec<Cost>,
    began: Instant,
    /// The voter that led when the join began: afterwards the new member may lead.
    leader: usize,
}

impl Costs {
    /// Measures the cost of the writing client, before the join.
    pub(crate) async fn begin(cluster: &mut RealCluster) -> Result<Self> {
        let (first, began) = (Cost::of_voters(cluster).await?, Instant::now());
        tokio::time::sleep(ALONE).await;
        let (before, now) = (Cost::of_voters(cluster).await?, Instant::now());
        let seconds = (now - began).as_secs_f64();
        let mut alone = vec![Cost::default(); before.len()];
        for ((alone, before), first) in alone.iter_mut().zip(&before).zip(&first) {
            alone.add(before, 1.0 / seconds);
            alone.add(first, -1.0 / seconds);
        }
        Ok(Self { alone, before, began: now, leader: cluster.leader().await })
    }

    /// Returns what the join has cost the leader, and what it has cost all others together.
    pub(crate) async fn end(self, cluster: &mut RealCluster) -> Result<(Cost, Cost)> {
        let (after, seconds) = (Cost::of_voters(cluster).await?, self.began.elapsed().as_secs_f64());
        let (mut of_leader, mut of_others) = (Cost::default(), Cost::default());
        for (voter, ((after, before), alone)) in after.iter().zip(&self.before).zip(&self.alone).enumerate() {
            let sum = if voter == self.leader { &mut of_leader } else { &mut of_others };
            sum.add(after, 1.0);
            sum.add(before, -1.0);
            sum.add(alone, -seconds);
        }
        Ok((of_leader, of_others))
    }
}

/// Returns the processor time of all threads of a process, in user space and in the kernel: fields 14 and 15 of
/// proc_pid_stat(5). The second field is a name in parentheses.
pub(crate) fn cpu_ms(process: u32) -> Result<f64> {
    let line = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    let (_, fields) = line.rsplit_once(") ").context("a name in parentheses")?;
    let ticks = fields.split(' ').skip(11).take(2).map(str::parse::<u64>).sum::<Result<u64, _>>()?;
    Ok(ticks as f64 * 1000.0 / rustix::param::clock_ticks_per_second() as f64)
}
