//! The key `metrics` of a plugin entry.

use std::collections::BTreeMap;
use std::time::Duration;

use runner_core::cluster::metrics::{MetricQueries, MetricQuery, Series};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Plugin;
use super::quantity::HumanDuration;
use crate::document::Diagnostic;

/// The most metrics of one entry. Each is kept for every member and every second of its window.
const MAX_METRICS: usize = 32;

const DEFAULT_WINDOW: HumanDuration = HumanDuration(Duration::from_secs(10));

/// runner reads the metrics once a second.
const MIN_WINDOW: HumanDuration = HumanDuration(Duration::from_secs(1));

const MAX_WINDOW: HumanDuration = HumanDuration(Duration::from_secs(10 * 60));

/// One of etcd's metrics, which runner reads from every member once a second.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Metric {
    /// The metric's name on etcd's `/metrics` page. Write that of a histogram without `_bucket`.
    series: String,
    /// The labels that a time series must have. All time series that match are added up.
    #[serde(default)]
    labels: BTreeMap<String, String>,
    /// The time over which the rate and the quantile are computed, from `1s` to `10m`. Default: `10s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    window: Option<HumanDuration>,
    /// The quantile that is computed from a histogram, such as 0.99.
    #[serde(skip_serializing_if = "Option::is_none")]
    quantile: Option<f64>,
}

impl Plugin {
    /// Returns the metrics that the entry names.
    pub fn list_queries(&self) -> MetricQueries {
        self.metrics.iter().map(|(name, metric)| (name.clone(), metric.clone().into_query())).collect()
    }
}

/// Checks the metrics of these entries. `diagnose` gets the keys from `plugins` on.
pub(crate) fn check(plugins: &[Plugin], diagnose: impl Fn(&[&str], String) -> Diagnostic) -> Result<(), Diagnostic> {
    for (index, Plugin { metrics, .. }) in plugins.iter().enumerate() {
        let index = index.to_string();
        if metrics.len() > MAX_METRICS {
            let what = format!("an entry can have at most {MAX_METRICS} metrics");
            return Err(diagnose(&["plugins", &index, "metrics"], what));
        }
        for (name, metric) in metrics {
            if let Some((key, what)) = metric.find_mistake() {
                return Err(diagnose(&["plugins", &index, "metrics", name, key], what));
            }
        }
    }
    Ok(())
}

impl Metric {
    fn find_mistake(&self) -> Option<(&'static str, String)> {
        let series = &self.series;
        if series.is_empty() || !series.chars().all(|it| it.is_ascii_alphanumeric() || it == '_' || it == ':') {
            return Some((
                "series",
                format!("{series:?} is not a metric's name; write only the name, and labels under `labels`"),
            ));
        }
        if let Some(histogram) = series.strip_suffix("_bucket").filter(|_| !self.labels.contains_key("le")) {
            return Some(("series", format!("write a histogram's name without `_bucket`: {histogram}")));
        }
        if self.window.is_some_and(|window| window < MIN_WINDOW || window > MAX_WINDOW) {
            return Some(("window", format!("must be between {MIN_WINDOW} and {MAX_WINDOW}")));
        }
        if self.quantile.is_some_and(|quantile| !(quantile > 0.0 && quantile <= 1.0)) {
            return Some(("quantile", "must be above 0 and at most 1; the 99th percentile is 0.99".to_owned()));
        }
        None
    }

    fn into_query(self) -> MetricQuery {
        let series = Series { name: self.series, labels: self.labels };
        let is_awaited = self.window.is_some() || self.quantile.is_some();
        MetricQuery { series, window: self.window.unwrap_or(DEFAULT_WINDOW).0, quantile: self.quantile, is_awaited }
    }
}
