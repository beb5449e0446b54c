//! The members' metrics in a scenario.

use std::collections::BTreeMap;

use runner_core::cluster::metrics::{Measurement, Measurements};
use runner_core::cluster::{MemberId, View};
use serde::Deserialize;

/// By the metric's name in the policy, and then by a member's name or id.
pub(super) type MetricsFacts = BTreeMap<String, BTreeMap<String, MeasurementFacts>>;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct MeasurementFacts {
    value: Option<f64>,
    rate: Option<f64>,
    quantile: Option<f64>,
    error: Option<String>,
}

/// Fails with what is wrong with the facts. A member that they leave out has an error.
pub(super) fn describe_metrics(facts: &MetricsFacts, view: &View) -> Result<Measurements, String> {
    let mut all = Measurements::new();
    for (name, members) in facts {
        let measurements = all.entry(name.clone()).or_default();
        for (member, given) in members {
            measurements.insert(find_member(view, member)?, given.describe()?);
        }
    }
    Ok(all)
}

fn find_member(view: &View, named: &str) -> Result<MemberId, String> {
    // A successor may have the name of the member that it replaces, and comes after that member.
    let found = view.members.iter().rfind(|seen| seen.member.name == named).map(|seen| seen.member.id);
    found.or_else(|| named.parse().ok()).ok_or_else(|| {
        let names = Vec::from_iter(view.members.iter().map(|seen| seen.member.label()));
        format!("there is no member {named}; the cluster has {}", names.join(", "))
    })
}

impl MeasurementFacts {
    fn describe(&self) -> Result<Result<Measurement, String>, String> {
        let has_number = self.value.or(self.rate).or(self.quantile).is_some();
        match &self.error {
            Some(_) if has_number => {
                Err("a metric that cannot be read has no numbers: omit them, or omit `error`".to_owned())
            }
            Some(why) => Ok(Err(why.clone())),
            None => Ok(Ok(Measurement { value: self.value.unwrap_or_default(), rate: self.rate, quantile: self.quantile })),
        }
    }
}
