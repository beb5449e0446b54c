//! The members' metrics as facts: which series a policy names, and what plugins learn about them.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::cluster::MemberId;

pub use window::MetricsWindow;

mod histogram;
mod window;

/// The metrics of one plugin entry, by the names that its rules use.
pub type MetricQueries = BTreeMap<String, MetricQuery>;

/// What runner knows about those metrics: for each name and member, the measurement or why there is none.
pub type Measurements = BTreeMap<String, BTreeMap<MemberId, Result<Measurement, String>>>;

/// The time series of one metric that have these labels. Several are added up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Series {
    /// The metric's name. That of a histogram has no `_bucket`.
    pub name: String,
    /// The labels that a time series must have.
    pub labels: BTreeMap<String, String>,
}

/// What a plugin entry wants to know about a series.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MetricQuery {
    /// What is read.
    pub series: Series,
    /// The time over which the rate and the quantile are computed.
    pub window: Duration,
    /// The quantile of a histogram, between 0 and 1.
    pub quantile: Option<f64>,
    /// Whether the entry sets the window or the quantile, so that an approval must wait for them.
    #[serde(default)]
    pub is_awaited: bool,
}

/// One member's metric, as plugins see it. Its numbers are finite.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Measurement {
    /// The latest value, or the number of a histogram's observations.
    pub value: f64,
    /// The growth of the value per second, once the readings span the window.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
    /// The quantile of the observations in the window, once there are enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantile: Option<f64>,
}

// No number is NaN.
impl Eq for Measurement {}

/// A series on a metrics page.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reading {
    /// The value, or the number of a histogram's observations.
    pub value: f64,
    /// Whether the value only grows until etcd restarts.
    pub is_cumulative: bool,
    /// A histogram's finite upper bounds in ascending order, each with the number of observations up to it.
    pub buckets: Vec<(f64, f64)>,
}

/// What one request to a member has found.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scrape {
    /// The member that has answered, if the page says so.
    pub member: Option<MemberId>,
    /// The requested series that the page has.
    pub readings: BTreeMap<Series, Reading>,
}

impl std::fmt::Display for Series {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let labels: Vec<String> = self.labels.iter().map(|(key, value)| format!("{key}={value:?}")).collect();
        if labels.is_empty() { f.write_str(&self.name) } else { write!(f, "{}{{{}}}", self.name, labels.join(",")) }
    }
}

/// Returns the measurement that a plugin asks for.
///
/// # Errors
///
/// Says why there is none.
pub fn find_measurement(all: &Measurements, member: &str, name: &str) -> Result<Measurement, String> {
    let Some(members) = all.get(name) else {
        return Err(format!("the plugin's entry in the policy has no `{name}` under `metrics`"));
    };
    let found = member.parse().ok().and_then(|id| members.get(&id));
    found.cloned().unwrap_or_else(|| Err(format!("the metric `{name}` is not known for the member with the id {member:?}")))
}
