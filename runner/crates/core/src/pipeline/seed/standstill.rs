//! How long a member has stood still at the end of its copy, counted only while runner has looked.

use std::time::Duration;

use tokio::time::Instant;

/// How long a member may stand still at the end of its copy; at least two election timeouts. With a copy that fits, it
/// stands there for about ten milliseconds. With one that does not fit (a wrong term), it stands there for ever, and
/// etcd promotes it all the same (seen with 3.6.16 and 3.7.3: `tests/e2e/tests/engine/seed/wrong_term.rs`).
const LIMIT: Duration = Duration::from_secs(2);
/// The same limit once the member hears from a leader; at least one election timeout. With etcd's defaults, this is 15
/// heartbeats, and the leader tries again with each of them. A disk on which a single write takes longer than that costs a
/// join without the copy.
const LIMIT_LED: Duration = Duration::from_millis(1_500);
/// How much of the time between two looks counts, at most. Looks come more often than this unless the machine itself
/// stands still, and then the member could make no progress either.
const COUNTED: Duration = Duration::from_millis(400);

/// A standstill of a member at the end of its copy.
#[derive(Clone, Copy, Debug)]
pub(in crate::pipeline) struct Standstill {
    looked: Instant,
    lasted: Duration,
    /// For how long the member has heard from a leader without a break.
    led: Duration,
}

impl Standstill {
    /// Begins with the first look that shows the member at the end of its copy.
    pub(in crate::pipeline) fn begin(now: Instant) -> Self {
        Self { looked: now, lasted: Duration::ZERO, led: Duration::ZERO }
    }

    /// Adds another look that shows the member in the same place. `led` says whether it hears from a leader.
    pub(in crate::pipeline) fn look(&mut self, now: Instant, led: bool) {
        let counted = (now - self.looked).min(COUNTED);
        self.looked = now;
        self.lasted += counted;
        self.led = if led { self.led + counted } else { Duration::ZERO };
    }

    /// Returns how long the member has stood still, if that is too long for a copy that fits.
    pub(in crate::pipeline) fn too_long(&self, election_timeout: Duration) -> Option<Duration> {
        let over = self.lasted >= LIMIT.max(2 * election_timeout) || self.led >= LIMIT_LED.max(election_timeout);
        over.then_some(self.lasted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ELECTION: Duration = Duration::from_secs(1);

    /// Looks every so many milliseconds until the standstill is too long, and returns the time that has passed.
    fn noticed(every: u64, election: Duration, led: impl Fn(u64) -> bool) -> u64 {
        let began = Instant::now();
        let mut still = Standstill::begin(began);
        let mut passed = 0;
        while still.too_long(election).is_none() {
            passed += every;
            still.look(began + Duration::from_millis(passed), led(passed));
        }
        passed
    }

    #[test]
    fn it_is_too_long_after_two_seconds_or_less_with_a_leader() {
        assert_eq!(noticed(100, ELECTION, |_| false), 2_000);
        assert_eq!(noticed(100, ELECTION, |_| true), 1_500);
        // The leader is heard from anew.
        assert_eq!(noticed(100, ELECTION, |at| at != 300), 1_800);
        assert_eq!(noticed(100, 3 * ELECTION, |_| false), 6_000);
        assert_eq!(noticed(100, 3 * ELECTION, |_| true), 3_000);
    }

    #[test]
    fn time_in_which_nobody_looked_hardly_counts() {
        // A machine that is paused for ten seconds after each look has let the member work for moments only.
        assert_eq!(noticed(10_000, ELECTION, |_| true), 40_000);
        assert_eq!(noticed(10_000, ELECTION, |_| false), 50_000);
    }
}
