//! Reads the members' metrics, and keeps the readings for as long as a query needs them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, timeout};

use super::histogram::estimate_quantile;
use super::{Measurement, Measurements, MetricQueries, MetricQuery, Reading, Scrape, Series};
use crate::cluster::{Cluster, Member, MemberId};

/// The time between two readings.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// How long a member may take to send its metrics.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The series that shows a restart. No other series need fall then.
const START_TIME: &str = "process_start_time_seconds";

/// The kernel derives that time from the boot time, which it rounds to seconds and moves with the clock.
const START_TIME_JITTER: f64 = 1.5;

/// The recent readings of all members.
#[derive(Clone, Debug, Default)]
pub struct MetricsWindow {
    read_at: Option<Instant>,
    /// The series of the last read, each with the longest window that a query has for it.
    wanted: BTreeMap<Series, Duration>,
    members: BTreeMap<MemberId, MemberReadings>,
}

#[derive(Clone, Debug, Default)]
struct MemberReadings {
    label: String,
    /// Why the last read has failed. The earlier readings stay, because they are the start of a later window.
    failure: Option<String>,
    /// When the member's etcd has started, in seconds since 1970.
    started_at: Option<f64>,
    /// Oldest first, and never empty.
    series: BTreeMap<Series, VecDeque<(Instant, Reading)>>,
}

impl MetricsWindow {
    /// Reads the series of these queries, unless the last read is recent. Each member comes with the endpoint to ask, or with
    /// `None` if it is known not to answer. Sends no request if there is no query.
    pub async fn refresh(&mut self, cluster: &dyn Cluster, members: &[(&Member, Option<&str>)], queries: &[MetricQuery]) {
        let mut wanted: BTreeMap<Series, Duration> = BTreeMap::new();
        for query in queries {
            let window = wanted.entry(query.series.clone()).or_default();
            *window = query.window.max(*window);
        }
        let is_recent = self.read_at.is_some_and(|at| at.elapsed() < READ_INTERVAL);
        let has_all = wanted == self.wanted && members.iter().all(|(member, _)| self.members.contains_key(&member.id));
        if wanted.is_empty() || (is_recent && has_all) {
            return;
        }

        let series = Vec::from_iter(BTreeSet::from_iter(wanted.keys().cloned().chain([name_start_time()])));
        let now = Instant::now();
        let scrapes =
            join_all(members.iter().map(|(member, endpoint)| scrape(cluster, member.id, *endpoint, &series))).await;

        let mut earlier = std::mem::take(&mut self.members);
        for ((member, _), scrape) in members.iter().zip(scrapes) {
            let mut readings = earlier.remove(&member.id).unwrap_or_default();
            readings.label = member.label();
            readings.failure = scrape.map(|scrape| readings.add(scrape, now, &wanted)).err();
            self.members.insert(member.id, readings);
        }
        (self.read_at, self.wanted) = (Some(now), wanted);
    }

    /// Answers the queries of one plugin entry.
    pub fn measure(&self, queries: &MetricQueries) -> Measurements {
        let measure_all = |query| self.members.iter().map(|(id, readings)| (*id, readings.measure(query))).collect();
        queries.iter().map(|(name, query)| (name.clone(), measure_all(query))).collect()
    }
}

impl MemberReadings {
    fn add(&mut self, scrape: Scrape, now: Instant, windows: &BTreeMap<Series, Duration>) {
        let mut earlier = std::mem::take(&mut self.series);
        let started_at = scrape.readings.get(&name_start_time()).map(|reading| reading.value);
        if self.started_at.zip(started_at).is_some_and(|(known, told)| (known - told).abs() > START_TIME_JITTER) {
            earlier.clear();
        }
        self.started_at = started_at;
        for (series, reading) in scrape.readings {
            let mut readings = earlier.remove(&series).unwrap_or_default();
            let has_restarted = readings.back().is_some_and(|(_, last)| reading.is_cumulative && reading.value < last.value);
            if has_restarted {
                readings.clear();
            }
            readings.push_back((now, reading));

            let window = windows.get(&series).copied().unwrap_or_default();
            while readings.get(1).is_some_and(|(at, _)| now - *at >= window) {
                readings.pop_front();
            }
            self.series.insert(series, readings);
        }
    }

    fn measure(&self, query: &MetricQuery) -> Result<Measurement, String> {
        let (member, series) = (&self.label, &query.series);
        if let Some(why) = &self.failure {
            return Err(format!("cannot read the metrics of {member}: {why}"));
        }
        let readings = self.series.get(series);
        let Some((now, latest)) = readings.and_then(VecDeque::back) else {
            return Err(format!(
                "the /metrics page of {member} has no series {series}; write its name and its labels exactly as there"
            ));
        };
        if query.quantile.is_some() && latest.buckets.is_empty() {
            return Err(format!("{series} is not a histogram, so it has no quantile"));
        }

        let mut measurement = Measurement { value: latest.value, ..Measurement::default() };
        let start = readings.into_iter().flatten().rfind(|(at, _)| *now - *at >= query.window && at < now);
        if let Some((started_at, first)) = start {
            measurement.rate = Some((latest.value - first.value) / (*now - *started_at).as_secs_f64());
            measurement.quantile = query.quantile.and_then(|quantile| estimate_quantile(quantile, first, latest));
        }
        Ok(measurement)
    }
}

fn name_start_time() -> Series {
    Series { name: START_TIME.to_owned(), labels: BTreeMap::new() }
}

async fn scrape(cluster: &dyn Cluster, id: MemberId, endpoint: Option<&str>, series: &[Series]) -> Result<Scrape, String> {
    let endpoint = endpoint.ok_or("the member does not answer")?;
    let answer = timeout(READ_TIMEOUT, cluster.read_series(endpoint, series)).await;
    let scrape = answer.map_err(|_| format!("{endpoint} has not answered in time"))?.map_err(|error| error.to_string())?;
    // A loopback address or a load balancer can lead to another member.
    match scrape.member {
        Some(found) if found == id => Ok(scrape),
        Some(other) => Err(format!("{endpoint} serves the metrics of another member, {other}")),
        None => Err(format!("the metrics at {endpoint} do not say whose they are")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn query(seconds: u32, quantile: Option<f64>) -> MetricQuery {
        let series = Series { name: "m".to_owned(), labels: BTreeMap::new() };
        MetricQuery { series, window: seconds * SECOND, quantile, is_awaited: true }
    }

    /// Takes one reading a second, for a longest window of 3 s.
    fn read(values: &[f64], is_cumulative: bool) -> MemberReadings {
        let (mut readings, start, series) = (MemberReadings::default(), Instant::now(), query(3, None).series);
        for (second, value) in (0..).zip(values) {
            let reading = Reading { value: *value, is_cumulative, buckets: Vec::new() };
            let scrape = Scrape { member: None, readings: [(series.clone(), reading)].into() };
            readings.add(scrape, start + second * SECOND, &[(series.clone(), 3 * SECOND)].into());
        }
        readings
    }

    #[test]
    fn a_rate_needs_readings_that_span_the_window() {
        for (values, is_cumulative, seconds, rate) in [
            (&[1.0, 2.0, 3.0][..], true, 3, None),
            (&[1.0, 2.0, 3.0, 7.0], true, 3, Some(2.0)),
            (&[0.0, 100.0, 100.0, 100.0, 103.0], true, 3, Some(1.0)),
            (&[0.0, 100.0, 100.0, 100.0, 103.0], true, 1, Some(3.0)),
            (&[50.0, 60.0, 70.0, 1.0, 80.0], true, 3, None),
            (&[9.0, 8.0, 7.0, 6.0], false, 3, Some(-1.0)),
        ] {
            let measured = read(values, is_cumulative).measure(&query(seconds, None)).unwrap();
            assert_eq!((Some(&measured.value), measured.rate), (values.last(), rate), "{values:?}");
        }
    }

    #[test]
    fn a_window_starts_again_with_etcd() {
        let (mut readings, start, series) = (MemberReadings::default(), Instant::now(), query(2, None).series);
        let mut has_rate = Vec::new();
        for (second, started_at) in (0..).zip([100.0, 100.0, 101.0, 103.0, 103.0, 103.0]) {
            let gauge = |value| Reading { value, ..Reading::default() };
            let page = [(series.clone(), gauge(0.0)), (name_start_time(), gauge(started_at))].into();
            readings.add(
                Scrape { member: None, readings: page },
                start + second * SECOND,
                &[(series.clone(), 2 * SECOND)].into(),
            );
            has_rate.push(readings.measure(&query(2, None)).unwrap().rate.is_some());
        }
        assert_eq!(has_rate, [false, false, true, false, false, true]);
    }

    #[test]
    fn old_readings_are_dropped() {
        assert_eq!(read(&[1.0; 100], true).series.values().map(VecDeque::len).sum::<usize>(), 4);
    }

    #[test]
    fn what_is_not_known_now_is_an_error() {
        let mut readings = read(&[1.0; 5], true);
        assert!(readings.measure(&query(3, Some(0.5))).is_err(), "a counter has no quantile");

        readings.failure = Some("no answer".to_owned());
        assert!(readings.measure(&query(3, None)).is_err(), "an old reading is no answer");

        readings.failure = None;
        readings.add(Scrape::default(), Instant::now(), &BTreeMap::new());
        assert!(readings.measure(&query(3, None)).is_err(), "the series is gone");
    }
}
