//! A member's metrics, as rules see them.

use std::cell::RefCell;

use runner_plugin::change::{self, Measurement};

/// The fields of a measurement. Only the first one is always there.
pub const FIELDS: [&str; 3] = ["value", "rate", "quantile"];

/// The error for a rule that asks for the metrics of anything else.
pub const ONLY_MEMBERS: &str = "only a member has metrics: use the member itself, and not its name or the newcomer";

thread_local! {
    /// What was read last, in words, with its measurement. An interpreter reports an absent field without its owner.
    static LAST_READ: RefCell<Option<(String, Measurement)>> = const { RefCell::new(None) };
}

/// Lists the known fields of the metric that the rule's entry calls `name`, or returns why the metric is not known.
pub fn read(member_id: &str, member_name: &str, name: &str) -> Result<Vec<(&'static str, f64)>, String> {
    let measured = change::member_metric(member_id, name).map_err(|error| error.to_string())?;
    LAST_READ.set(Some((format!("the metric `{name}` of {member_name}"), measured)));
    let numbers = [Some(measured.value), measured.rate, measured.quantile];
    Ok(FIELDS.into_iter().zip(numbers).filter_map(|(field, number)| Some((field, number?))).collect())
}

/// Says why the measurement that was read last lacks its rate or its quantile. Returns `None` if none was read.
pub fn explain_absence() -> Option<String> {
    let (metric, measured) = LAST_READ.with_borrow(Clone::clone)?;
    Some(match measured.rate {
        None => format!("{metric} has not been measured for a whole window yet"),
        Some(rate) => format!(
            "{metric} has no quantile: its window needs 10 observations, and gets {rate:.1} a second; \
             wait for more traffic, or set a longer `window`"
        ),
    })
}
