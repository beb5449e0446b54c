//! A member's metrics, as rules see them.

use runner_plugin::change;

/// The fields of a measurement. Only the first one is always there.
pub const FIELDS: [&str; 3] = ["value", "rate", "quantile"];

/// Lists the known fields of the metric that the rule's entry calls `name`, or returns why the metric is not known.
pub fn read(member_id: &str, name: &str) -> Result<Vec<(&'static str, f64)>, String> {
    let measured = change::member_metric(member_id, name).map_err(|error| error.to_string())?;
    let numbers = [Some(measured.value), measured.rate, measured.quantile];
    Ok(FIELDS.into_iter().zip(numbers).filter_map(|(field, number)| Some((field, number?))).collect())
}
