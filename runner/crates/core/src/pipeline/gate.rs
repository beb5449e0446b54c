//! The built-in promotion gate. It is stricter than etcd's own rule, and no plugin is asked before it is open.
//!
//! etcd promotes a learner whose replicated index is 90 % of the leader's, counted from the cluster's first entry. At
//! index 10,000,000 such a learner may be a million entries behind. Also, its entries are replicated but not applied,
//! and it may have died since. So the gate looks at what the learner has *applied*, and requires an absolute lag, over
//! a period of time, with an answer in every sample.

use std::collections::VecDeque;
use std::time::Duration;

use jiff::Timestamp;

use crate::cluster::MemberId;
use crate::policy::{Gate, Sample};

/// The gate's decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GateDecision {
    /// The learner may be promoted, as far as the gate can tell.
    Open,
    /// The learner must not be promoted yet.
    Closed {
        /// The reason.
        reason: String,
    },
}

/// The number of samples from which on older ones are dropped. The newer half stays complete: half a minute at the default
/// interval. A gate or a plugin that requires hours of stability gets samples from all that time.
const KEPT: usize = 1200;

/// How far apart two of the older samples may get, as a share of their age. With 4 %, an interval of 50 ms and a whole week, at
/// most 500 of them remain.
const APART: f64 = 0.04;

/// The number of steady samples that the gate needs, however short the required stability is.
const LEAST_SAMPLES: u32 = 3;

/// The shortest pause before a sample: the resolution of tokio's timer.
const SHORTEST: Duration = Duration::from_millis(1);

/// The samples so far, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Window {
    samples: VecDeque<Sample>,
}

impl Window {
    /// Adds a sample, and drops older ones if there are too many.
    pub fn push(&mut self, sample: Sample, gate: &Gate) {
        self.samples.push_back(sample);
        if self.samples.len() > KEPT {
            self.thin_out(sample.at, gate);
        }
        if self.samples.len() > KEPT {
            self.samples.pop_front();
        }
    }

    /// Drops those of the older samples that are not missed. Where a steady stretch begins or ends stays.
    fn thin_out(&mut self, now: Timestamp, gate: &Gate) {
        let (Some(first), old) = (self.samples.front().copied(), self.samples.len() / 2) else { return };
        let nexts: Vec<_> = self.samples.iter().skip(1).take(old).map(|sample| sample.at).collect();
        let (mut kept, mut before, mut nexts) = (first.at, first, nexts.into_iter());
        self.samples.retain(|sample| {
            let Some(next) = nexts.next() else { return true };
            let changed = state(sample, gate) != state(&before, gate);
            let apart = next.duration_since(kept).as_secs_f64() > APART * now.duration_since(next).as_secs_f64();
            before = *sample;
            let keep = sample.at == first.at || changed || apart;
            if keep {
                kept = sample.at;
            }
            keep
        });
    }

    /// Returns the newest sample.
    pub fn last(&self) -> Option<&Sample> {
        self.samples.back()
    }

    /// Returns all samples, oldest first.
    pub fn to_vec(&self) -> Vec<Sample> {
        self.samples.iter().copied().collect()
    }

    /// Decides by the newest samples whether the gate is open.
    ///
    /// The gate is open if, for at least `gate.stability` and at least three samples, the learner answered each time,
    /// was never more than `gate.max_lag` entries behind, and no election took place. By the last sample, it must also
    /// have applied what the leader had committed at the first.
    pub fn judge(&self, gate: &Gate) -> GateDecision {
        let Some(last) = self.samples.back() else { return closed("no sample yet") };
        if !last.reachable {
            return closed("the learner does not answer");
        }
        if last.leader.is_none() {
            return closed("there is no leader");
        }
        if last.lag() > gate.max_lag {
            return closed(format!("{} entries behind, at most {} allowed", last.lag(), gate.max_lag));
        }
        let (first, count) = self.stretch(gate).unwrap_or((last, 1));
        let lasted = Duration::try_from(last.at.duration_since(first.at)).unwrap_or_default();
        if count < LEAST_SAMPLES || lasted < gate.stability {
            let seen = lasted.as_millis();
            return closed(format!("steady for {seen} ms, {} ms required", gate.stability.as_millis()));
        }
        if last.applied_index < first.leader_index {
            return closed(format!(
                "the learner has not applied entry {}, committed {seen} ms ago",
                first.leader_index,
                seen = lasted.as_millis()
            ));
        }
        GateDecision::Open
    }

    /// Returns how long to wait before the next sample: the gate's interval, or less if the missing samples fit into the
    /// time for which the learner still has to be steady. With the interval alone, every join would wait longer than
    /// required.
    pub(crate) fn next_sample(&self, gate: &Gate) -> Duration {
        let Some(((first, count), last)) = self.stretch(gate).zip(self.samples.back()) else { return gate.interval };
        let lasted = Duration::try_from(last.at.duration_since(first.at)).unwrap_or_default();
        let left = gate.stability.saturating_sub(lasted);
        let missing = LEAST_SAMPLES.saturating_sub(count);
        if missing == 0 && left.is_zero() {
            return gate.interval;
        }
        (left / missing.max(1)).clamp(SHORTEST.min(gate.interval), gate.interval)
    }

    /// Returns the first of the newest samples that are all steady, and their number. `None` if the last sample is not
    /// steady.
    fn stretch(&self, gate: &Gate) -> Option<(&Sample, u32)> {
        let last = self.samples.back()?;
        let wanted = (true, Some(last.leader?), last.term);
        let steady = |sample: &&Sample| state(sample, gate) == wanted;
        self.samples.iter().rev().take_while(steady).zip(1..).last()
    }
}

/// Whether the learner keeps up, and under which leader and term. As long as this is the same, the learner is steady.
fn state(sample: &Sample, gate: &Gate) -> (bool, Option<MemberId>, u64) {
    (sample.reachable && sample.lag() <= gate.max_lag, sample.leader, sample.term)
}

fn closed(reason: impl Into<String>) -> GateDecision {
    GateDecision::Closed { reason: reason.into() }
}

#[cfg(test)]
mod tests {
    use jiff::{SignedDuration, Timestamp};
    use rand::rngs::SmallRng;
    use rand::{Rng as _, SeedableRng as _};

    use super::*;

    fn sample(at_ms: i64, leader_index: u64, applied_index: u64) -> Sample {
        let at = Timestamp::UNIX_EPOCH + SignedDuration::from_millis(at_ms);
        Sample { at, leader_index, applied_index, leader: Some(MemberId(1)), term: 2, reachable: true }
    }

    fn gate() -> Gate {
        Gate { max_lag: 10, stability: Duration::from_millis(100), interval: Duration::from_millis(50) }
    }

    fn window(samples: impl IntoIterator<Item = Sample>) -> Window {
        let mut window = Window::default();
        samples.into_iter().for_each(|s| window.push(s, &gate()));
        window
    }

    fn reason(window: &Window) -> String {
        match window.judge(&gate()) {
            GateDecision::Open => "open".to_owned(),
            GateDecision::Closed { reason } => reason,
        }
    }

    #[test]
    fn a_steady_learner_opens_it() {
        let steady = window([sample(0, 1000, 999), sample(50, 1010, 1009), sample(100, 1020, 1019)]);
        assert_eq!(reason(&steady), "open");
    }

    #[test]
    fn etcds_ninety_percent_are_not_enough() {
        let behind = window([
            sample(0, 10_000_000, 9_100_000),
            sample(50, 10_000_000, 9_100_000),
            sample(100, 10_000_000, 9_100_000),
        ]);
        assert_eq!(reason(&behind), "900000 entries behind, at most 10 allowed");
    }

    #[test]
    fn one_bad_sample_starts_the_stretch_anew() {
        let mut w =
            window([sample(0, 1000, 1000), sample(50, 1020, 1000), sample(100, 1020, 1020), sample(150, 1020, 1020)]);
        assert_eq!(reason(&w), "steady for 50 ms, 100 ms required");
        w.push(sample(200, 1020, 1020), &gate());
        assert_eq!(reason(&w), "open");
    }

    #[test]
    fn the_last_sample_comes_as_soon_as_the_stretch_is_long_enough() {
        let next = |w: &Window| w.next_sample(&gate()).as_millis();
        assert_eq!(next(&window([])), 50);
        assert_eq!(next(&window([sample(0, 1000, 1000)])), 50);
        assert_eq!(next(&window([sample(0, 1000, 1000), sample(58, 1000, 1000)])), 42);
        assert_eq!(next(&window([sample(0, 1000, 1000), sample(58, 1000, 1000), sample(100, 1000, 1000)])), 50);
        // Without a required stability, the three samples follow one another.
        let eager = Gate { stability: Duration::ZERO, ..gate() };
        let at = |times: &[i64]| window(times.iter().map(|at| sample(*at, 1000, 1000))).next_sample(&eager).as_millis();
        assert_eq!([at(&[0]), at(&[0, 1]), at(&[0, 1, 2])], [1, 1, 50]);
    }

    /// The first sample is not steady: it must not be the only old one that is left.
    #[test]
    fn samples_of_all_times_are_kept() {
        let mut w = window([sample(0, 1000, 0)]);
        for hours in [1, 4] {
            let stability = Duration::from_secs(hours * 3600);
            let enough = |w: &Window| w.judge(&Gate { stability, ..gate() }) == GateDecision::Open;
            let last = w.last().unwrap().at.as_millisecond();
            let opened = (last..).step_by(1000).skip(1).find(|at| {
                w.push(sample(*at, 1000, 1000), &gate());
                enough(&w)
            });
            assert_eq!(opened.unwrap(), 1000 + hours as i64 * 3_600_000);
            let kept = w.to_vec();
            assert!(kept.len() <= KEPT);
            let seconds = |from: &Sample, to: &Sample| to.at.duration_since(from.at).as_secs_f64();
            let newest = w.last().unwrap();
            for (place, pair) in kept.windows(2).enumerate() {
                let (gap, age) = (seconds(&pair[0], &pair[1]), seconds(&pair[1], newest));
                let most = if place + KEPT / 2 > kept.len() { 1.0 } else { 1.0_f64.max(APART * age) };
                assert!(gap <= most, "a gap of {gap} s {age} s ago");
            }
        }
    }

    /// What was dropped may not make a bad time look good.
    #[test]
    fn a_long_stretch_begins_after_the_last_bad_sample() {
        let stability = 600_000;
        let gate = Gate { stability: Duration::from_millis(stability as u64), ..gate() };
        for (seed, apart) in [(1, 20), (2, 900)] {
            let (mut random, mut window, mut steady) = (SmallRng::seed_from_u64(seed), Window::default(), None);
            let opened = (0..).step_by(50).find(|at| {
                // At random times within 10 minutes.
                let bad = *at < 600_000 && random.random_ratio(1, apart);
                steady = if bad { None } else { steady.or(Some(*at)) };
                window.push(sample(*at, 1000, if bad { 0 } else { 1000 }), &gate);
                assert!(window.samples.len() <= KEPT);
                window.judge(&gate) == GateDecision::Open
            });
            assert_eq!(opened, steady.map(|since| since + stability), "one of {apart} samples is bad, seed {seed}");
        }
    }

    #[test]
    fn an_election_starts_the_stretch_anew() {
        let mut later = sample(150, 1000, 1000);
        later.term = 3;
        later.leader = Some(MemberId(7));
        let w = window([sample(0, 1000, 1000), sample(50, 1000, 1000), sample(100, 1000, 1000), later]);
        assert_eq!(reason(&w), "steady for 0 ms, 100 ms required");
    }

    #[test]
    fn a_dead_learner_keeps_it_closed() {
        let mut dead = sample(150, 1000, 1000);
        dead.reachable = false;
        let w = window([sample(0, 1000, 1000), sample(50, 1000, 1000), sample(100, 1000, 1000), dead]);
        assert_eq!(reason(&w), "the learner does not answer");
    }

    #[test]
    fn a_learner_that_stands_still_within_the_lag_keeps_it_closed() {
        let w = window([sample(0, 1000, 995), sample(50, 1002, 995), sample(100, 1004, 995)]);
        assert_eq!(reason(&w), "the learner has not applied entry 1000, committed 100 ms ago");
    }
}
