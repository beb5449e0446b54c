//! The parts of a record that the report of a run needs. They are written and read with the same types.

use jiff::Timestamp;
use runner_core::cluster::MemberList;
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::policy::Gate;
use runner_core::policy::change::Labels;
use runner_core::policy::summary::{Author, RunSummary};
use serde::{Deserialize, Serialize};

/// How many samples of the lag are kept: about one for every other pixel of the chart.
const MAX_LAG_SAMPLES: usize = 400;

/// A [`RunSummary`] as a record holds it. Records of earlier releases have none of these fields.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Summary {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) change: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) initiator: Option<String>,
    #[serde(skip_serializing_if = "Labels::is_empty")]
    pub(crate) labels: Labels,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) gate: Option<GateLimits>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) members_before: Option<Vec<Member>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) members_after: Option<Vec<Member>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) leaving: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) author: Option<Author>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) policies: Option<Vec<AppliedPolicy>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) passed_plugins: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) skipped_plugins: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) override_reason: Option<String>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct GateLimits {
    pub(crate) max_lag: u64,
    pub(crate) stability_ms: u64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Member {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) peer_urls: Vec<String>,
    pub(crate) learner: bool,
}

/// How many entries the learner was behind at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LagSample {
    pub(crate) at: Timestamp,
    pub(crate) lag: u64,
}

impl From<&RunSummary> for Summary {
    fn from(summary: &RunSummary) -> Self {
        Self {
            change: Some(summary.change.name().to_owned()),
            initiator: Some(summary.initiator.name().to_owned()),
            labels: summary.labels.clone(),
            gate: Some(summary.gate.into()),
            members_before: summary.members_before.as_ref().map(convert_members),
            members_after: summary.members_after.as_ref().map(convert_members),
            leaving: summary.leaving.clone(),
            author: Some(summary.author.clone()),
            policies: Some(summary.policies.clone()),
            passed_plugins: Vec::new(),
            skipped_plugins: summary.skipped_plugins.clone(),
            override_reason: summary.override_reason.clone(),
        }
    }
}

impl From<Gate> for GateLimits {
    fn from(gate: Gate) -> Self {
        Self { max_lag: gate.max_lag, stability_ms: super::millis(gate.stability) }
    }
}

pub(crate) fn convert_members(list: &MemberList) -> Vec<Member> {
    let members = list.members.iter().map(|member| Member {
        id: member.id.to_string(),
        name: member.name.clone(),
        peer_urls: member.peer_urls.clone(),
        learner: member.learner,
    });
    members.collect()
}

/// Adds a sample. If there are too many, keeps the first, the last, and the highest of each slice of
/// the time, so that no peak above the gate is lost.
pub(super) fn add_lag_sample(samples: &mut Vec<LagSample>, newest: LagSample) {
    if samples.len() >= MAX_LAG_SAMPLES {
        let first = samples[0];
        let offset = |sample: &LagSample| sample.at.as_millisecond() - first.at.as_millisecond();
        let width = offset(&newest).max(0) / (MAX_LAG_SAMPLES / 2) as i64 + 1;
        let slices = samples[1..].chunk_by(|a, b| offset(a) / width == offset(b) / width);
        let peaks = slices.filter_map(|slice| slice.iter().max_by_key(|sample| sample.lag).copied());
        *samples = std::iter::once(first).chain(peaks).collect();
    }
    samples.push(newest);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_sync_keeps_its_ends_and_its_peak() {
        let sample = |index: i64| LagSample {
            at: Timestamp::from_millisecond(index * 100).unwrap(),
            lag: if index == 1234 { 9000 } else { index as u64 % 7 },
        };
        let mut samples = Vec::new();
        for index in 0..36_000 {
            add_lag_sample(&mut samples, sample(index));
            assert!(samples.len() <= MAX_LAG_SAMPLES);
        }
        assert!(samples.len() > 100 && samples.is_sorted_by_key(|sample| sample.at));
        assert!([0, 1234, 35_999].iter().all(|index| samples.contains(&sample(*index))));
    }
}
