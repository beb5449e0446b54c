//! Picks samples from a metrics page in Prometheus' text format.

use prometheus_parse::{Labels, Sample, Scrape, Value};
use runner_core::cluster::MemberId;

/// The metric that names the member whose page it is.
pub(super) const SERVER_ID: &str = "etcd_server_id";

/// Some of a page's samples.
pub(super) struct Samples(Vec<Sample>);

impl Samples {
    /// Parses the lines that begin with one of these names. A page has thousands of others, and a join reads it again and again.
    pub(super) fn parse(page: &str, names: &[&str]) -> Self {
        let lines = page.lines().filter(|line| names.iter().any(|name| line.starts_with(name)));
        let scrape = Scrape::parse(lines.map(|line| Ok(line.to_owned())));
        Self(scrape.map(|scrape| scrape.samples).unwrap_or_default())
    }

    /// Lists the labels and the value of each sample of this metric.
    pub(super) fn list<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a Labels, f64)> {
        // The parser has seen no line that declares a type.
        self.0.iter().filter_map(move |sample| match sample.value {
            Value::Untyped(value) if sample.metric == name => Some((&sample.labels, value)),
            _ => None,
        })
    }

    /// Adds up the chosen samples of a metric. Returns `None` if there is none, or if the sum is not a finite number.
    pub(super) fn sum_where(&self, name: &str, is_chosen: impl Fn(&Labels) -> bool) -> Option<f64> {
        let values = self.list(name).filter(|(labels, _)| is_chosen(labels)).map(|(_, value)| value);
        values.reduce(|sum, value| sum + value).filter(|sum| sum.is_finite())
    }

    pub(super) fn sum(&self, name: &str) -> Option<f64> {
        self.sum_where(name, |_| true)
    }

    /// Adds up the samples whose `label` names this member.
    pub(super) fn sum_for(&self, name: &str, label: &str, member: MemberId) -> Option<f64> {
        let id = member.to_string();
        self.sum_where(name, |labels| labels.get(label) == Some(id.as_str()))
    }

    /// Reads [`SERVER_ID`].
    pub(super) fn find_member(&self) -> Option<MemberId> {
        self.list(SERVER_ID).find_map(|(labels, _)| labels.get("server_id")?.parse().ok())
    }
}
