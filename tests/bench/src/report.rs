//! Turns single measurements into rows, ratios and goals. `--json` writes the same report.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::Serialize;

use crate::goals::Goal;
use crate::join::{Contender, Measured};
use crate::machine::Machine;
use crate::plugin::Decisions;
use crate::plugin::languages::Language;
use crate::plugin::many_plugins::ManyPlugins;
use crate::starts::Starts;
use crate::startup::Startup;
use crate::stats::Spread;

/// Everything that was measured.
#[derive(Serialize)]
pub(crate) struct Report {
    pub(crate) command: String,
    pub(crate) machine: Machine,
    pub(crate) versions: Vec<String>,
    pub(crate) joins: Vec<Rows>,
    pub(crate) decisions: Decisions,
    pub(crate) crowds: Vec<ManyPlugins>,
    pub(crate) languages: Vec<Language>,
    /// `None` without joins, or without an etcdctl.
    pub(crate) startup: Option<Startup>,
    pub(crate) goals: Vec<Goal>,
}

/// The joins on one etcd, with one size of its database.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rows {
    pub(crate) version: String,
    pub(crate) stalls: bool,
    pub(crate) voters: usize,
    pub(crate) megabytes: usize,
    pub(crate) rounds: usize,
    pub(crate) rows: Vec<Row>,
    /// The steps of the runner with a warm cache, in order.
    pub(crate) steps: Vec<(String, Spread)>,
    pub(crate) resident_mib: Vec<(&'static str, Spread)>,
    /// Every single join, in the order of the rounds.
    pub(crate) raw: BTreeMap<Contender, Vec<Measured>>,
}

/// The figures of one way to join, in milliseconds and megabytes; see [`Measured`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Row {
    pub(crate) contender: Contender,
    pub(crate) voter: Spread,
    pub(crate) read: Spread,
    /// `read` divided by the floor's in the same round, or `None` for the floor itself.
    pub(crate) by_floor: Option<Spread>,
    pub(crate) start_to_read: Spread,
    pub(crate) restart: Option<Spread>,
    pub(crate) compared: Option<Spread>,
    pub(crate) command_and_read: Spread,
    pub(crate) leader_cpu: Spread,
    pub(crate) leader_sent: Spread,
    pub(crate) others_cpu: Spread,
    pub(crate) others_sent: Spread,
    pub(crate) slowest_write: Spread,
    pub(crate) write_p99: Spread,
    pub(crate) failed_writes: usize,
    pub(crate) processor: Option<Spread>,
    pub(crate) estimate_off: Option<Spread>,
}

/// The steps of a join, in the order in which they are shown.
const STEPS: [&str; 9] =
    ["discover", "check", "lock", "add-learner", "start-member", "sync", "promote", "verify", "announce"];

impl Row {
    fn new(contender: Contender, all: &[Measured], floor: &[Measured]) -> Option<Self> {
        let of = |what: fn(&Measured) -> f64| Spread::of(all.iter().map(what));
        let some = |what: fn(&Measured) -> Option<f64>| Spread::of(all.iter().filter_map(what));
        // A cluster may have been joined several times in a round.
        let joins = all.len() / floor.len().max(1);
        let floors: Vec<_> = floor.iter().flat_map(|m| std::iter::repeat_n(m.read, joins)).collect();
        let reads: Vec<_> = all.iter().map(|m| m.read).collect();
        Some(Self {
            contender,
            voter: of(|m| m.voter)?,
            read: of(|m| m.read)?,
            by_floor: Spread::ratio(&reads, &floors).filter(|_| contender != Contender::Floor),
            start_to_read: of(|m| m.start_to_read)?,
            restart: some(|m| m.restart),
            compared: some(|m| m.compared),
            command_and_read: of(|m| m.command_and_read)?,
            leader_cpu: of(|m| m.leader.cpu_ms)?,
            leader_sent: of(|m| m.leader.sent_mb)?,
            others_cpu: of(|m| m.others.cpu_ms)?,
            others_sent: of(|m| m.others.sent_mb)?,
            slowest_write: of(|m| m.slowest_write)?,
            write_p99: of(|m| m.write_p99)?,
            processor: some(|m| m.processor),
            estimate_off: some(|m| m.estimate_off),
            failed_writes: all.iter().map(|m| m.failed_writes).sum(),
        })
    }
}

impl Rows {
    /// Sums up the joins of one kind of cluster.
    pub(crate) fn new(
        version: &str,
        stalls: bool,
        voters: usize,
        megabytes: usize,
        raw: BTreeMap<Contender, Vec<Measured>>,
    ) -> Result<Self> {
        let floor = raw.get(&Contender::Floor).context("the floor was measured")?;
        let rows = raw.iter().filter_map(|(contender, all)| Row::new(*contender, all, floor)).collect();
        let warm = raw.get(&Contender::Runner);
        let step = |name: &&str| {
            let took = warm.into_iter().flatten().filter_map(|m| m.steps.get(*name).copied());
            Some(((*name).to_owned(), Spread::of(took)?))
        };
        let resident = |who: Contender| {
            let mib = raw.get(&who).into_iter().flatten().filter_map(|m| m.peak_resident);
            Some((who.name(), Spread::of(mib.map(|bytes| bytes as f64 / f64::from(1 << 20)))?))
        };
        Ok(Self {
            version: version.to_owned(),
            stalls,
            voters,
            megabytes,
            rounds: floor.len(),
            rows,
            steps: STEPS.iter().filter_map(step).collect(),
            resident_mib: [Contender::Runner, Contender::RunnerCold, Contender::Copy]
                .into_iter()
                .filter_map(resident)
                .collect(),
            raw,
        })
    }

    /// Returns the goals that these joins can meet or miss.
    pub(crate) fn goals(&self) -> Vec<Goal> {
        let row = |who: Contender| self.rows.iter().find(|row| row.contender == who);
        let place = format!("etcd {}, {} MB", self.version, self.megabytes);
        let mut goals = Vec::new();
        // If etcd itself stalls, a comparison with the floor says nothing about the runner.
        if let (Some(floor), Some(runner)) = (row(Contender::Floor).filter(|_| !self.stalls), row(Contender::Runner)) {
            let joins =
                [("runner's add to read", runner.read), ("runner's whole command, then read", runner.command_and_read)];
            goals.extend(joins.map(|(what, measured)| Goal::join(&place, what, floor.read, measured)));
        }
        goals.extend(Starts::of(&self.raw).into_iter().flat_map(|starts| starts.goals(&place, &self.raw)));
        if self.stalls && self.megabytes == 0 {
            let joins = [Contender::Runner, Contender::Copy].into_iter().filter_map(row);
            goals.extend(joins.map(|row| Goal::without_the_stall(&place, row.contender.name(), row.read)));
        }
        goals.extend(self.rows.iter().map(|row| Goal::no_failed_write(&place, row.contender.name(), row.failed_writes)));
        goals.extend(self.resident_mib.iter().map(|(who, mib)| Goal::resident(&format!("{place}: {who}"), *mib)));
        goals
    }
}
