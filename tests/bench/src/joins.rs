//! Sums up the joins: their table and their goals.

use crate::goals::Goal;
use crate::join::{Join, Rounds, Turns, Way};
use crate::stats::Spread;

/// For each size in MiB, how many milliseconds the default may take beyond the fastest round of kubeadm's order: in its worst
/// round, and on average.
const MAX_EXTRA_TIMES: [(u64, f64, f64); 2] = [(20, 1_000.0, 500.0), (100, 1_500.0, 1_000.0)];

/// From this size in MiB on, the transfer takes most of the time, and means are compared.
const LARGE_MEBIBYTES: u64 = 700;
const MAX_TIME_RATIO: f64 = 1.0;
const MAX_SMALL_TIME_RATIO: f64 = 0.5;
const MAX_SLOW_WRITES_RATIO: f64 = 1.5;
const MAX_P99_RATIO: f64 = 1.5;

impl Turns {
    pub(crate) fn find_spread(&self, figure: impl Fn(&Join) -> f64) -> Spread {
        Spread::of(self.joins.iter().map(figure)).expect("there is at least one round")
    }

    fn count_failed_writes(&self) -> usize {
        self.joins.iter().map(|join| join.writes.failed).sum()
    }
}

impl Rounds {
    pub(crate) fn describe(&self) -> String {
        format!("etcd {}, {} MiB", self.version, self.case.mebibytes)
    }

    fn format_row(&self, turns: &Turns) -> String {
        let (time, p99) = (turns.find_spread(|join| join.time / 1000.0), turns.find_spread(|join| join.writes.p99));
        let cells = [
            self.version.clone(),
            format!("{} MiB, {}", self.case.mebibytes, self.case.writes_per_second),
            turns.way.to_string(),
            format!("{:.1}", time.mean),
            format!("{:.1} to {:.1}", time.min, time.max),
            format!("{:.0} ({:.0})", p99.median, p99.max),
            format!("{:.1}", turns.find_spread(|join| join.writes.slow as f64).mean),
            format!("{:.0}", turns.find_spread(|join| join.writes.longest).max),
            format!("{:.1}", turns.find_spread(|join| join.transfers).mean),
            turns.count_failed_writes().to_string(),
        ];
        format!("| {} |", cells.join(" | "))
    }

    fn list_goals(&self, turns: &Turns) -> Vec<Goal> {
        let place = format!("{}, {}", self.describe(), turns.way);
        let limit = |what: &str, measured: f64, bound: f64| Goal::limit(&format!("{place}: {what}"), measured, bound);
        let memory = Spread::of(turns.joins.iter().filter_map(|join| Some(join.details.as_ref()?.peak_resident_mib)));
        let mut goals = Vec::from_iter(memory.map(|memory| Goal::resident(&place, memory)));
        if !matches!(turns.way, Way::Default(_)) {
            return goals;
        }

        let compare = |figure: fn(&Join) -> f64| (turns.find_spread(figure), self.ways[0].find_spread(figure));
        let ((time, kubeadm_time), (p99, kubeadm_p99)) = (compare(|join| join.time), compare(|join| join.writes.p99));
        if let Some((_, worst, mean)) = MAX_EXTRA_TIMES.iter().find(|(size, ..)| *size == self.case.mebibytes) {
            goals.push(limit("the worst round, ms beyond kubeadm's fastest", time.max - kubeadm_time.min, *worst));
            goals.push(limit("the mean, ms beyond kubeadm's fastest", time.mean - kubeadm_time.min, *mean));
            goals.push(limit("the mean by kubeadm's", time.mean / kubeadm_time.mean, MAX_SMALL_TIME_RATIO));
        }
        if self.case.mebibytes >= LARGE_MEBIBYTES {
            goals.push(limit("the mean by kubeadm's", time.mean / kubeadm_time.mean, MAX_TIME_RATIO));
            goals.push(limit("the most transfers", turns.find_spread(|join| join.transfers).max, 1.0));
        }
        goals.push(limit("clients' median p99 by kubeadm's", p99.median / kubeadm_p99.median, MAX_P99_RATIO));
        let (slow, kubeadm_slow) = compare(|join| join.writes.slow as f64);
        goals.push(limit("slow writes in a join", slow.mean, MAX_SLOW_WRITES_RATIO * kubeadm_slow.mean));
        goals.push(limit("failed writes", turns.count_failed_writes() as f64, 0.0));
        goals
    }
}

/// Returns the lines of a Markdown table.
pub(crate) fn format_table(all: &[Rounds]) -> Vec<String> {
    let head = "| etcd | database, writes/s | way | mean, s | best to worst, s | clients' p99, ms: median (worst) | slow writes | longest write, ms | transfers | failed writes |";
    let rule = format!("{}|", "| --- ".repeat(head.matches('|').count() - 1));
    let rows = all.iter().flat_map(|rounds| rounds.ways.iter().map(|turns| rounds.format_row(turns)));
    [head.to_owned(), rule].into_iter().chain(rows).collect()
}

pub(crate) fn list_goals(all: &[Rounds]) -> Vec<Goal> {
    all.iter().flat_map(|rounds| rounds.ways.iter().flat_map(|turns| rounds.list_goals(turns))).collect()
}
