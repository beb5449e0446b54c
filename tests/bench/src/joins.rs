//! Sums up the joins: their table and their goals.

use crate::goals::Goal;
use crate::join::{Round, Rounds};
use crate::stats::Spread;

/// The stability time of the default gate, which a join takes on purpose.
const STABILITY_MS: f64 = 500.0;
const MAX_COPY_RATIO: f64 = 1.25;
/// The size at which runner must beat kubeadm's order, and by how much.
const HEADLINE_MEBIBYTES: u64 = 700;
const MAX_TIME_RATIO: f64 = 0.8;
const MAX_P99_RATIO: f64 = 0.5;

impl Rounds {
    pub(crate) fn find_spread(&self, figure: impl Fn(&Round) -> f64) -> Spread {
        Spread::of(self.rounds.iter().map(figure)).expect("there is at least one round")
    }

    pub(crate) fn describe(&self) -> String {
        format!("etcd {}, {} MiB, {}", self.version, self.case.mebibytes, self.launcher)
    }

    fn find_copy_time(&self) -> Option<Spread> {
        Spread::of(self.rounds.iter().filter_map(|round| round.details.copy_time))
    }

    fn count_copies(&self) -> usize {
        self.rounds.iter().filter(|round| round.details.has_used_copy).count()
    }

    fn format_row(&self) -> String {
        let seconds = |s: Spread| format!("{:.1} ({:.1} to {:.1})", s.median / 1000.0, s.min / 1000.0, s.max / 1000.0);
        let median_seconds = |s: Spread| format!("{:.1}", s.median / 1000.0);
        let cells = [
            self.version.clone(),
            self.case.mebibytes.to_string(),
            self.case.writes_per_second.to_string(),
            self.launcher.to_string(),
            seconds(self.find_spread(|round| round.kubeadm.time)),
            seconds(self.find_spread(|round| round.runner.time)),
            format!("{} of {}", self.count_copies(), self.rounds.len()),
            self.find_copy_time().map(median_seconds).unwrap_or_default(),
            median_seconds(self.find_spread(|round| round.stream)),
            median_seconds(self.find_spread(|round| round.write)),
            format!("{:.0}", self.find_spread(|round| round.kubeadm.writes.p99).median),
            format!("{:.0}", self.find_spread(|round| round.runner.writes.p99).median),
        ];
        format!("| {} |", cells.join(" | "))
    }

    fn list_goals(&self) -> Vec<Goal> {
        let place = self.describe();
        let limit = |what: &str, measured: f64, bound: f64| Goal::limit(&format!("{place}: {what}"), measured, bound);
        let kubeadm = self.find_spread(|round| round.kubeadm.time).median;
        let runner = self.find_spread(|round| round.runner.time).median;
        let baseline = self.find_spread(|round| round.stream).median.max(self.find_spread(|round| round.write).median);
        let failed = self.rounds.iter().map(|round| round.runner.writes.failed).sum::<usize>();

        let mut goals = vec![
            limit("joins without a copy", (self.rounds.len() - self.count_copies()) as f64, 0.0),
            limit("ms beyond kubeadm's order", runner - kubeadm, STABILITY_MS),
            limit("failed writes", failed as f64, 0.0),
            Goal::resident(&place, self.find_spread(|round| round.details.peak_resident_mib)),
        ];
        let copy_ratio = self.find_copy_time().map(|copy| copy.median / baseline);
        goals.extend(copy_ratio.map(|ratio| limit("the copy by the slower of stream and write", ratio, MAX_COPY_RATIO)));
        if self.case.mebibytes == HEADLINE_MEBIBYTES {
            let p99 = self.find_spread(|round| round.runner.writes.p99).median;
            let p99_ratio = p99 / self.find_spread(|round| round.kubeadm.writes.p99).median;
            goals.push(limit("the command by kubeadm's order", runner / kubeadm, MAX_TIME_RATIO));
            goals.push(limit("clients' p99 by that in kubeadm's order", p99_ratio, MAX_P99_RATIO));
        }
        goals
    }
}

/// Returns the lines of a Markdown table, with medians.
pub(crate) fn format_table(all: &[Rounds]) -> Vec<String> {
    let head = "| etcd | MiB | writes/s | launcher | kubeadm, s | runner, s | copied | copy, s | stream, s | write, s | p99 kubeadm, ms | p99 runner, ms |";
    let rule = format!("{}|", "| --- ".repeat(head.matches('|').count() - 1));
    [head.to_owned(), rule].into_iter().chain(all.iter().map(Rounds::format_row)).collect()
}

pub(crate) fn list_goals(all: &[Rounds]) -> Vec<Goal> {
    let pairs = all.iter().filter_map(|small| {
        let alike = all.iter().filter(|other| other.version == small.version && other.launcher == small.launcher);
        let larger = alike.filter(|other| other.case.mebibytes > small.case.mebibytes);
        Some((small, larger.min_by_key(|other| other.case.mebibytes)?))
    });
    let growth = pairs.map(|(small, large)| {
        let time = |rounds: &Rounds| rounds.find_spread(|round| round.runner.time).median;
        let what = format!("{}: the time by that for {} MiB", large.describe(), small.case.mebibytes);
        Goal::limit(&what, time(large) / time(small), large.case.mebibytes as f64 / small.case.mebibytes as f64)
    });
    all.iter().flat_map(Rounds::list_goals).chain(growth).collect()
}
