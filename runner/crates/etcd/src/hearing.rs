//! Finds out whether a member receives messages from another one.
//!
//! etcd counts the bytes from each peer, so a count that is still the same proves the silence of all the time in between. Each
//! question uses up a stretch of that silence which no earlier question has used, and ends with a new reading.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::cluster::{MemberId, Result};
use tokio::time::{Instant, sleep};

use super::metrics::{RECEIVED_BYTES, connection, explain_missing_page, page};
use super::samples::Samples;

/// The pause between two readings: two heartbeats with etcd's defaults.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A member is silent if the leader has heard from others in this many readings, and not from it.
const MISSED_READINGS: usize = 4;
/// How long to listen at most: three heartbeats of a cluster that is tuned for a slow network.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a silence is remembered after its last reading.
const MAX_SILENCE_AGE: Duration = Duration::from_secs(60);

/// By the leader's URL and the silent member.
static SILENCES: Mutex<BTreeMap<(String, MemberId), Silence>> = Mutex::new(BTreeMap::new());

#[derive(Clone, Copy)]
struct Reading {
    at: Instant,
    is_known: bool,
    from_member: u64,
    from_all: u64,
    /// The process's start and the number of leaders that it has seen, or `None` unless it leads.
    leadership: Option<(u64, u64)>,
}

struct Silence {
    last: Reading,
    /// How long it took to find the member silent, which depends on the cluster's heartbeats.
    stretch: Duration,
    used_until: Instant,
}

/// Whether the bytes that the member at this URL has received from another one grow.
pub(super) async fn hears_from(http: &reqwest::Client, url: &str, other: MemberId) -> Result<Option<bool>> {
    listen(http, url, other, true).await
}

/// Listens for a later question, if the member at this URL leads.
pub(super) async fn listen_ahead(http: &reqwest::Client, url: &str, other: MemberId) {
    let is_known = SILENCES.lock().get(&(url.to_owned(), other)).is_some_and(|it| it.last.at.elapsed() < MAX_SILENCE_AGE);
    if !is_known {
        let _ = listen(http, url, other, false).await;
    }
}

async fn listen(http: &reqwest::Client, url: &str, other: MemberId, is_question: bool) -> Result<Option<bool>> {
    let key = (url.to_owned(), other);
    let first = Reading::parse(&page(http, url).await.map_err(explain_missing_page)?, other);
    if !first.is_known || !(is_question || first.leadership.is_some()) {
        return Ok(None);
    }
    let (mut last, mut missed, mut has_led) = (first, 0, first.leadership.is_some());
    while first.at.elapsed() < LISTEN_TIMEOUT && !(has_led && missed >= MISSED_READINGS) {
        if is_question && SILENCES.lock().get_mut(&key).is_some_and(|silence| silence.use_stretch(last)) {
            return Ok(Some(false));
        }
        sleep(POLL_INTERVAL).await;
        let now = Reading::parse(&page(http, url).await?, other);
        if now.from_member > last.from_member {
            return Ok(Some(true));
        }
        missed += usize::from(now.from_all > last.from_all);
        has_led &= now.leadership.is_some();
        last = now;
    }

    if has_led {
        let mut silences = SILENCES.lock();
        silences.retain(|_, silence| silence.last.at.elapsed() < MAX_SILENCE_AGE);
        let used_until = if is_question { last.at } else { first.at };
        silences.insert(key, Silence { last, stretch: last.at - first.at, used_until });
    }
    Ok(has_led.then_some(false))
}

impl Reading {
    fn parse(page: &str, other: MemberId) -> Self {
        let (start_time, leader_changes) = ("process_start_time_seconds", "etcd_server_leader_changes_seen_total");
        let is_leader = "etcd_server_is_leader";
        let samples = Samples::parse(page, &[RECEIVED_BYTES, start_time, leader_changes, is_leader]);
        let count = |name| samples.sum(name).unwrap_or_default() as u64;
        let count_received = |from| samples.sum_for(RECEIVED_BYTES, "From", from).unwrap_or_default() as u64;
        let leadership = (count(start_time), count(leader_changes));
        Self {
            at: Instant::now(),
            is_known: connection(page, other).is_some(),
            from_member: count_received(other),
            // The keep-alive messages of connections have the sender 0.
            from_all: count(RECEIVED_BYTES).saturating_sub(count_received(MemberId(0))),
            leadership: (count(is_leader) > 0).then_some(leadership),
        }
    }
}

impl Silence {
    /// Returns whether the silence has lasted until this reading, and is long enough for one more question.
    fn use_stretch(&mut self, now: Reading) -> bool {
        let has_lasted = (now.from_member, now.leadership) == (self.last.from_member, self.last.leadership);
        let is_enough = has_lasted && now.from_all > self.last.from_all && now.at >= self.used_until + self.stretch;
        if is_enough {
            (self.last, self.used_until) = (now, self.used_until + self.stretch);
        }
        is_enough
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_question_needs_its_own_stretch_of_an_unbroken_silence() {
        let (began, stretch) = (Instant::now(), Duration::from_millis(800));
        let read = |millis: u64| Reading {
            at: began + Duration::from_millis(millis),
            is_known: true,
            from_member: 7,
            from_all: millis,
            leadership: Some((1, 1)),
        };
        let make_silence = || Silence { last: read(800), stretch, used_until: began };
        let mut silence = make_silence();
        assert_eq!([2000, 2100, 2200, 2400].map(|millis| silence.use_stretch(read(millis))), [true, true, false, true]);

        for broken in [
            Reading { from_member: 8, ..read(2000) },
            Reading { from_all: 800, ..read(2000) },
            Reading { leadership: None, ..read(2000) },
            Reading { leadership: Some((1, 3)), ..read(2000) },
            Reading { leadership: Some((2, 1)), ..read(2000) },
        ] {
            assert!(!make_silence().use_stretch(broken));
        }
    }
}
