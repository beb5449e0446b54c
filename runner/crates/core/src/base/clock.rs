//! Two clocks: [`now`] for what is measured and reported, which simulated runs can move, and [`today`] for what depends
//! on the date.

use std::sync::OnceLock;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use tokio::time::Instant;

/// Returns the system clock's time: for the dates of certificates, and for plugins. It follows every correction of the
/// system clock: if a machine booted with a wrong time that was then corrected, the rest of the run must not judge by
/// the wrong time. Simulated runs do not move it.
#[expect(clippy::disallowed_methods, reason = "the one place for it")]
pub fn today() -> Timestamp {
    Timestamp::now()
}

/// A point in time from which a pause is measured, during which the process or the machine may have stood still.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    running: Instant,
    wall: Timestamp,
}

impl Moment {
    /// Returns the present.
    pub fn present() -> Self {
        Self { running: Instant::now(), wall: today() }
    }

    /// Returns how long this is ago. The time of a suspended machine counts, which its monotonic clock leaves out. If the
    /// system clock was set forward meanwhile, that time counts, too.
    pub fn elapsed(self) -> Duration {
        Self::present().since(self)
    }

    fn since(self, earlier: Self) -> Duration {
        let wall = Duration::try_from(self.wall.duration_since(earlier.wall)).unwrap_or_default();
        self.running.saturating_duration_since(earlier.running).max(wall)
    }
}

/// Returns the wall-clock time of the first call, advanced since then by tokio's monotonic clock.
///
/// Changes of the system clock do not affect it. If tokio's clock is paused (simulated runs), it moves with that clock.
#[expect(clippy::disallowed_methods, reason = "the one place for it")]
pub fn now() -> Timestamp {
    static BASE: OnceLock<(Timestamp, Instant)> = OnceLock::new();
    let (wall, instant) = BASE.get_or_init(|| (Timestamp::now(), Instant::now()));
    let elapsed = Instant::now().saturating_duration_since(*instant);
    *wall + SignedDuration::try_from(elapsed).unwrap_or(SignedDuration::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Linux stops the monotonic clock while a machine is suspended (`CLOCK_MONOTONIC`, clock_gettime(2)).
    #[test]
    fn the_time_of_a_suspended_machine_counts() {
        let (hour, second) = (Duration::from_secs(3600), Duration::from_secs(1));
        let before = Moment::present();
        let after = |running, wall: Duration| Moment {
            running: before.running + running,
            wall: before.wall + SignedDuration::try_from(wall).unwrap(),
        };
        assert_eq!(after(second, hour).since(before), hour);
        assert_eq!(after(hour, second).since(before), hour, "the system clock was set back");
        assert_eq!(before.since(after(second, hour)), Duration::ZERO);
    }
}
