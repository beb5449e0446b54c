//! Estimates when a learner will have caught up.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

/// How long a member takes to load a database that it has received, in seconds per byte and per key. Measured on two cores
/// with etcd 3.6.16 and 3.7.3, and values of 256 bytes, 1 KiB and 16 KiB: 0.7 s for 43,000 keys in 800 MB, 4.1 s for 1.6
/// million keys in 600 MB. The same machine may need half or twice as long at another time, so this is a rough fit.
const LOADS_BYTE: f64 = 1.0e-9;
const LOADS_KEY: f64 = 2.3e-6;

/// How long a member takes to receive and apply its log instead, per byte and per key. Measured in the same way with etcd
/// 3.5.35: 1.2 s for 18,000 keys in 340 MB, 10 s for 61,000 in 1.1 GB, 15 to 18 s for 1 million in 1.3 GB.
const APPLIES_BYTE: f64 = 5e-9;
const APPLIES_KEY: f64 = 13e-6;

/// The size of a value if the number of keys is unknown, in bytes.
const USUAL: u64 = 1024;

/// The time over which the speed is measured at which a learner applies entries.
const RECENT: Duration = Duration::from_secs(2);

/// Follows a learner's progress.
///
/// A learner that receives the whole database applies nothing until it has loaded it. One that receives only the log
/// applies little at first, and then one entry after another.
#[derive(Debug, Default)]
pub(super) struct TimeLeft {
    first: Option<First>,
    /// Since when all bytes have been there.
    received: Option<Instant>,
    /// The number of keys in the database.
    keys: Option<u64>,
    /// Since when the learner has been loading keys, and how many it had loaded then.
    loading: Option<(Instant, u64)>,
    /// The applied indices within [`RECENT`], and one before.
    applied: VecDeque<(Instant, u64)>,
}

/// What was the case at the first call.
#[derive(Clone, Copy, Debug)]
struct First {
    at: Instant,
    /// What the learner had received.
    bytes: u64,
    /// The size of the leader's database.
    total: u64,
    /// The leader's last entry.
    last_entry: u64,
}

impl TimeLeft {
    /// Tells how many keys the leader's database has.
    pub(super) fn set_keys(&mut self, keys: u64) {
        self.keys = Some(keys);
    }

    /// Returns the average bytes per second since the first call, and the time left, or `None` if it is unknown. `lag` is
    /// the number of entries that the learner has yet to apply, and `loaded` the number of keys in its memory.
    pub(super) fn estimate(
        &mut self,
        bytes: u64,
        total: u64,
        applied: u64,
        lag: u64,
        loaded: u64,
    ) -> (f64, Option<Duration>) {
        let now = Instant::now();
        // What takes time is the database as it was then. New entries are few and small beside it.
        let first = *self.first.get_or_insert(First { at: now, bytes, total, last_entry: applied + lag });
        let total = first.total;
        let lag = if applied < first.last_entry { first.last_entry - applied } else { lag };
        let seconds = (now - first.at).as_secs_f64();
        let rate = if seconds > 0.0 { bytes.saturating_sub(first.bytes) as f64 / seconds } else { 0.0 };
        self.applied.push_back((now, applied));
        while self.applied.get(1).is_some_and(|(at, _)| now - *at >= RECENT) {
            self.applied.pop_front();
        }
        let keys = self.keys.unwrap_or(total / USUAL) as f64;
        let loads = total as f64 * LOADS_BYTE + keys * LOADS_KEY;
        let applies = total as f64 * APPLIES_BYTE + keys * APPLIES_KEY;
        let left = match self.by_entries(now, applied, lag, applies) {
            Some(left) => Some(left),
            None if self.received.is_some() || bytes >= total || loaded > 0 => {
                let since = (now - *self.received.get_or_insert(now)).as_secs_f64();
                self.by_keys(now, loaded).or_else(|| Some(loads - since).filter(|left| *left > 0.0))
            }
            None => (rate > 0.0).then(|| (total - bytes) as f64 / rate + loads),
        };
        (rate, left.and_then(|left| Duration::try_from_secs_f64(left).ok()))
    }

    /// Returns the time left in seconds by the speed at which keys are loaded, or `None` if that has not begun.
    fn by_keys(&mut self, now: Instant, loaded: u64) -> Option<f64> {
        let all = self.keys.filter(|_| loaded > 0)?;
        let (since, before) = *self.loading.get_or_insert((now, loaded));
        let (done, left) = (loaded.saturating_sub(before), all.saturating_sub(loaded));
        // Old revisions of the same keys may still follow.
        (done > 0 && left > 0).then(|| left as f64 / done as f64 * (now - since).as_secs_f64())
    }

    /// Returns the time left in seconds for a learner that applies entries, or `None` if it does not. Their speed tells
    /// little at first, while most of the log is still being received: it is expected to apply the whole log in `applies`
    /// seconds then.
    fn by_entries(&self, now: Instant, applied: u64, lag: u64, applies: f64) -> Option<f64> {
        let (since, before) = *self.applied.front()?;
        let (done, all) = (applied.saturating_sub(before), applied + lag);
        // A snapshot's entries are applied at once, which tells nothing of the next ones.
        let jumped = before == 0 && applied > all / 2;
        if applied == 0 || done == 0 || jumped {
            return None;
        }
        let each = if applied < all / 4 { applies / all as f64 } else { (now - since).as_secs_f64() / done as f64 };
        Some(lag as f64 * each)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a join saw: milliseconds, received megabytes, the applied index, and the keys that were loaded.
    type Seen = (u64, u64, u64, u64);

    /// A learner of etcd 3.7.3 that received the database, with 10,015 entries.
    #[rustfmt::skip]
    const DATABASE: [Seen; 10] = [
        (0, 17, 0, 0), (1148, 282, 0, 0), (2649, 627, 0, 0), (3877, 916, 0, 0), (5152, 1215, 0, 0), (6386, 1395, 0, 0),
        (7659, 1378, 0, 0), (8921, 1378, 0, 0), (10194, 1378, 0, 0), (10751, 1378, 10015, 0),
    ];

    /// Another one, on a machine that had more time for it. It loaded 976,560 keys.
    #[rustfmt::skip]
    const KEYS: [Seen; 12] = [
        (39, 21, 0, 0), (734, 287, 0, 0), (1268, 495, 0, 0), (1799, 700, 0, 0), (2332, 918, 0, 0), (2872, 1130, 0, 0),
        (3381, 1327, 0, 0), (3926, 1346, 0, 0), (4493, 1346, 0, 203_887), (5031, 1346, 0, 502_599),
        (5564, 1346, 0, 761_420), (6069, 1346, 8146, 976_560),
    ];

    /// A learner of etcd 3.5.35 that received the log, with 10,015 entries of 100 KB.
    #[rustfmt::skip]
    const LOG: [Seen; 20] = [
        (0, 36, 53, 0), (1966, 456, 80, 0), (3830, 718, 89, 0), (5775, 1014, 98, 0), (7625, 1050, 107, 0),
        (8264, 1050, 107, 0), (8920, 1050, 404, 0), (9560, 1050, 971, 0), (10198, 1050, 1403, 0), (10839, 1050, 1763, 0),
        (12087, 1050, 2429, 0), (13449, 1050, 3509, 0), (14635, 1050, 4409, 0), (15911, 1050, 5291, 0),
        (17126, 1050, 6245, 0), (18496, 1050, 7253, 0), (19802, 1126, 8153, 0), (21163, 1264, 9152, 0),
        (22494, 1340, 9845, 0), (22843, 1395, 10015, 0),
    ];

    /// Asserts that from a moment on, each estimate is right within 20 % or half a second.
    async fn follow(mut time_left: TimeLeft, megabytes: u64, seen: &[Seen], from: u64) {
        let (end, _, entries, _) = *seen.last().unwrap();
        let mut before = 0;
        for (at, received, applied, loaded) in seen {
            tokio::time::advance(Duration::from_millis(at - before)).await;
            before = *at;
            let (received, total) = (received * 1_000_000, megabytes * 1_000_000);
            let grown = total + at * 10;
            let (_, left) = time_left.estimate(received, grown, *applied, entries - applied, *loaded);
            if *at < from || *at == end {
                continue;
            }
            let (left, truth) = (left.expect("an estimate").as_secs_f64(), (end - at) as f64 / 1000.0);
            assert!((left - truth).abs() <= (truth / 5.0).max(0.5), "after {at} ms: {left:.1} s instead of {truth:.1} s");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_received_database_is_also_loaded() {
        follow(TimeLeft::default(), 1378, &DATABASE, DATABASE.last().unwrap().0 / 4).await;
    }

    #[tokio::test(start_paused = true)]
    async fn the_loading_is_followed_by_its_keys() {
        let mut time_left = TimeLeft::default();
        time_left.set_keys(976_560);
        // Nobody can tell how fast it will be before it has begun, after 4 s.
        follow(time_left, 1346, &KEYS, 5_000).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_received_log_is_also_applied() {
        // Nobody can tell how long that takes before it has begun, after 9 s, and at first it is slower.
        follow(TimeLeft::default(), 1378, &LOG, 13_000).await;
    }
}
