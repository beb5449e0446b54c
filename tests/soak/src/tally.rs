//! The results of the joins.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The results of the joins of one kind, or of all joins.
#[derive(Default)]
pub struct Tally {
    /// The number of joins after which everything was as it must be.
    pub joins: usize,
    /// The violations, each with the place where it happened.
    pub violations: Vec<String>,
    /// The number of joins in which the leader sent its database nevertheless.
    pub snapshots: usize,
    /// The number of joins after which nobody had compared the member's data, because that would have cost too much.
    pub uncompared: usize,
    /// The number of writes that were acknowledged while members joined. Each failed write is a violation.
    pub writes: u64,
    /// How long the slowest write took.
    pub slowest_write: Duration,
    /// The number of leases that ended because no renewal got through for their whole time to live.
    pub lapsed_leases: usize,
    /// For each kind of cluster: the times from the start of a new member until it has served a read as a voter.
    pub took: BTreeMap<String, Vec<Duration>>,
    /// The total time.
    pub elapsed: Duration,
}

impl Tally {
    pub(crate) fn of(tallies: impl IntoIterator<Item = Self>, elapsed: Duration) -> Self {
        let mut all = Self { elapsed, ..Self::default() };
        for one in tallies {
            all.joins += one.joins;
            all.violations.extend(one.violations);
            all.snapshots += one.snapshots;
            all.uncompared += one.uncompared;
            all.lapsed_leases += one.lapsed_leases;
            all.writes += one.writes;
            all.slowest_write = all.slowest_write.max(one.slowest_write);
            all.took.extend(one.took);
        }
        all
    }

    /// Formats the times as a table, by kind of cluster.
    pub fn table(&self) -> String {
        let mut lines = vec![format!("{:32} {:>6} {:>30}", "cluster", "joins", "start to read, median / max ms")];
        for (kind, took) in &self.took {
            let mut sorted = took.clone();
            sorted.sort_unstable();
            let (median, most) = (sorted[sorted.len() / 2].as_millis(), sorted[sorted.len() - 1].as_millis());
            lines.push(format!("{kind:32} {:>6} {:>30}", took.len(), format!("{median} / {most}")));
        }
        lines.join("\n")
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} joins in {} s, {} violations; the leader sent its database in {}; the data was not compared in {}; {} writes meanwhile, none failed unless told, the longest {} ms; {} leases lapsed",
            self.joins,
            self.elapsed.as_secs(),
            self.violations.len(),
            self.snapshots,
            self.uncompared,
            self.writes,
            self.slowest_write.as_millis(),
            self.lapsed_leases
        )
    }
}
