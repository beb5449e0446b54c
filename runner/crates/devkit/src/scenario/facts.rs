//! The other facts of a scenario: the newcomer, the samples, and the events.

use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

use super::cluster::{RAFT_INDEX, TERM, VERSION, hex};
use super::file::At;
use super::shorthand::Time;
use runner_config::document::Diagnostic;
use runner_core::cluster::MemberId;
use runner_core::policy::change::Labels;
use runner_core::policy::{Newcomer, Sample};

/// The member that wants to join.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct NewcomerFacts {
    /// Its name.
    pub name: String,
    /// Where the other members will reach it; `https://NAME:2380` by default.
    pub peer_urls: Option<Vec<String>>,
    /// Where clients will reach it; `https://NAME:2379` by default.
    pub client_urls: Option<Vec<String>>,
    /// The etcd version that it will run, or `unknown`.
    pub version: String,
    /// The labels of its Node.
    pub labels: Labels,
}

/// A window of samples: only the lags in the short form, or else a list.
#[derive(Clone, Debug, PartialEq)]
pub enum SamplesFacts {
    /// One sample for each lag.
    Short(LagFacts),
    /// A list of samples.
    List(Vec<SampleFacts>),
}

/// Evenly spaced samples, given by their lags. The last one was taken at `now`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LagFacts {
    /// How many log entries the candidate is behind, oldest sample first.
    pub lag: Vec<u64>,
    /// The time between two samples.
    #[serde(default = "every")]
    pub every: Time,
    /// How many entries the leader's log grows by from sample to sample.
    #[serde(default = "growth")]
    pub growth: u64,
}

/// One sample, 100 ms after the previous one by default. The leader, the term and whether the candidate answered are as
/// in the previous sample by default.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SampleFacts {
    /// How many log entries the candidate is behind; 0 by default.
    pub lag: u64,
    /// The time since the previous sample.
    pub after: Option<Time>,
    /// When it was taken, instead of `after`.
    pub at: Option<Timestamp>,
    /// The leader's committed raft index; 10 more than in the previous sample by default.
    pub leader_index: Option<u64>,
    /// The candidate's applied raft index, instead of the lag.
    pub applied_index: Option<u64>,
    /// The leader's name or id, or `none`.
    pub leader: Option<String>,
    /// The raft term.
    pub term: Option<u64>,
    /// Whether the candidate answered.
    pub reachable: Option<bool>,
}

/// Samples that cannot be made.
#[derive(Debug)]
pub(super) struct WrongSample {
    /// The position in a list of samples, or `None` in the short form.
    position: Option<usize>,
    /// The key of the wrong value.
    key: &'static str,
    pub(super) what: String,
}

impl Default for NewcomerFacts {
    fn default() -> Self {
        Self {
            name: "newcomer".to_owned(),
            peer_urls: None,
            client_urls: None,
            version: VERSION.to_owned(),
            labels: Labels::new(),
        }
    }
}

impl NewcomerFacts {
    pub(super) fn newcomer(&self) -> Newcomer {
        let urls = |given: &Option<Vec<String>>, port: u16| {
            given.clone().unwrap_or_else(|| vec![format!("https://{}:{port}", self.name)])
        };
        Newcomer {
            name: self.name.clone(),
            peer_urls: urls(&self.peer_urls, 2380),
            client_urls: urls(&self.client_urls, 2379),
            version: Some(self.version.clone()).filter(|v| v != "unknown"),
        }
    }
}

impl<'de> Deserialize<'de> for SamplesFacts {
    // This is written by hand, because an untagged enum would lose the place of an error.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ListOrMap;

        impl<'de> Visitor<'de> for ListOrMap {
            type Value = SamplesFacts;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a list of samples, or `lag: [5000, 100, 3, 0]`")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<SamplesFacts, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(SamplesFacts::List)
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<SamplesFacts, A::Error> {
                LagFacts::deserialize(MapAccessDeserializer::new(map)).map(SamplesFacts::Short)
            }
        }

        deserializer.deserialize_any(ListOrMap)
    }
}

impl SamplesFacts {
    /// Checks that every index and time of the window can be represented. The leaders' names are left to the cluster.
    pub(super) fn check(&self, now: Timestamp, at: At<'_>) -> Result<(), Diagnostic> {
        let Err(WrongSample { position, key, what }) = self.window(now, None, &|_| Some(MemberId(0))) else { return Ok(()) };
        Err(match position {
            Some(position) => at(&["samples", &position.to_string(), key], what),
            None => at(&["samples", key], what),
        })
    }

    /// Returns the window. `find` returns the id of the member with a name or id.
    pub(super) fn window(
        &self,
        now: Timestamp,
        leader: Option<MemberId>,
        find: &dyn Fn(&str) -> Option<MemberId>,
    ) -> Result<Vec<Sample>, WrongSample> {
        let list = match self {
            Self::Short(lags) => lags.list_samples()?,
            Self::List(list) => list.clone(),
        };
        let place = |position: usize, wrong: WrongSample| match self {
            Self::Short(_) => WrongSample { key: "every", ..wrong },
            Self::List(_) => WrongSample { position: Some(position), ..wrong },
        };
        let mut window: Vec<Sample> = Vec::new();
        for (position, facts) in list.iter().enumerate() {
            let last = window.last().copied();
            window.push(facts.sample(last, now, leader, find).map_err(|wrong| place(position, wrong))?);
        }
        // If no sample says when it was taken, the last one was taken now.
        if let (false, Some(last)) = (list.iter().any(|s| s.at.is_some()), window.last().copied()) {
            let shift = now.duration_since(last.at);
            for (position, sample) in window.iter_mut().enumerate() {
                sample.at = sample.at.checked_add(shift).map_err(|_| place(position, WrongSample::of_time()))?;
            }
        }
        Ok(window)
    }
}

impl LagFacts {
    fn list_samples(&self) -> Result<Vec<SampleFacts>, WrongSample> {
        let sample = |(n, lag): (u64, &u64)| {
            let index = self.growth.checked_mul(n).and_then(|grown| grown.checked_add(RAFT_INDEX));
            let index = index.ok_or_else(|| WrongSample::of_index("growth"))?;
            Ok(SampleFacts { lag: *lag, after: Some(self.every), leader_index: Some(index), ..SampleFacts::default() })
        };
        (0..).zip(&self.lag).map(sample).collect()
    }
}

impl SampleFacts {
    fn sample(
        &self,
        last: Option<Sample>,
        now: Timestamp,
        leader: Option<MemberId>,
        find: &dyn Fn(&str) -> Option<MemberId>,
    ) -> Result<Sample, WrongSample> {
        let first =
            Sample { at: now, leader_index: RAFT_INDEX - growth(), applied_index: 0, leader, term: TERM, reachable: true };
        let before = last.unwrap_or(first);
        let at = self.at.or_else(|| before.at.checked_add(self.after.unwrap_or(every()).0).ok());
        let leader_index = self.leader_index.or(before.leader_index.checked_add(growth()));
        let leader_index = leader_index.ok_or_else(|| WrongSample::of_index("leaderIndex"))?;
        let leader = match self.leader.as_deref() {
            None => before.leader,
            Some("none") => None,
            Some(named) => Some(match find(named) {
                Some(id) => id,
                // The leader may be a member that was removed, given by its id.
                None => {
                    MemberId(hex("samples: leader: no such member", named).map_err(|what| WrongSample::new("leader", what))?)
                }
            }),
        };
        Ok(Sample {
            at: at.ok_or_else(WrongSample::of_time)?,
            leader_index,
            applied_index: self.applied_index.unwrap_or(leader_index.saturating_sub(self.lag)),
            leader,
            term: self.term.unwrap_or(before.term),
            reachable: self.reachable.unwrap_or(before.reachable),
        })
    }
}

impl WrongSample {
    fn new(key: &'static str, what: String) -> Self {
        Self { position: None, key, what }
    }

    fn of_time() -> Self {
        Self::new("after", "the samples' times, counted from `now`, must stay within the years -9999 to 9999".to_owned())
    }

    fn of_index(key: &'static str) -> Self {
        Self::new(key, format!("the leader's index would grow beyond {}, the largest raft index", u64::MAX))
    }
}

/// Returns an event's kind, its time, and the whole event as JSON, as runner would report it: its own fields, `kind`
/// among them, and `at`.
pub(super) fn event(fields: &Map<String, Value>, now: Timestamp) -> Result<(String, Timestamp, String), String> {
    let Some(kind) = fields.get("kind").and_then(Value::as_str) else {
        return Err("events: each event needs a `kind`, for example `run-finished`".to_owned());
    };
    let at = match fields.get("at") {
        None => now,
        Some(at) => at.as_str().and_then(|at| at.parse().ok()).ok_or_else(|| format!("events: `at`: {at} is not a time"))?,
    };
    let mut whole = fields.clone();
    whole.insert("at".to_owned(), at.to_string().into());
    Ok((kind.to_owned(), at, Value::Object(whole).to_string()))
}

fn every() -> Time {
    Time(Duration::from_millis(100))
}

fn growth() -> u64 {
    10
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lags_become_samples_that_end_now() {
        let now: Timestamp = "2027-01-15T08:00:00Z".parse().unwrap();
        let facts = SamplesFacts::Short(LagFacts { lag: vec![5, 0], every: every(), growth: 10 });
        let window = facts.window(now, Some(MemberId(1)), &|_| None).unwrap();
        assert_eq!(window.iter().map(Sample::lag).collect::<Vec<_>>(), [5, 0]);
        assert_eq!((window[1].at, window[1].at.duration_since(window[0].at).as_millis()), (now, 100));
        assert_eq!(window[1].leader_index - window[0].leader_index, 10);
    }

    #[test]
    fn a_listed_sample_goes_on_from_the_one_before() {
        let list = vec![
            SampleFacts { term: Some(7), ..SampleFacts::default() },
            SampleFacts { lag: 3, leader: Some("none".into()), reachable: Some(false), ..SampleFacts::default() },
        ];
        let window = SamplesFacts::List(list).window(Timestamp::UNIX_EPOCH, Some(MemberId(1)), &|_| None).unwrap();
        assert_eq!((window[1].term, window[1].leader, window[1].lag(), window[1].reachable), (7, None, 3, false));
        assert_eq!(window[0].leader, Some(MemberId(1)));
    }
}
