//! `runner.metric`. In Rego a rule about an absent value has no result, so a quantile that is not measured yet would allow the change.
//! This module notes when a rule has come to such a value.

use std::cell::RefCell;

use anyhow::{Error, Result};
use regorus::Value;
use rule_facts::metrics::{self, FIELDS, ONLY_MEMBERS};

thread_local! {
    /// The measurements that rules have got.
    static MEASUREMENTS: RefCell<Vec<Value>> = RefCell::default();
    static UNKNOWN: RefCell<Option<String>> = RefCell::default();
}

pub(crate) fn read(arguments: &[Value]) -> Result<Value> {
    let (Value::String(id), Value::String(name)) = (&arguments[0]["id"], &arguments[0]["name"]) else {
        anyhow::bail!(ONLY_MEMBERS);
    };
    let fields = metrics::read(id, name, arguments[1].as_string()?).inspect_err(|why| UNKNOWN.set(Some(why.clone())));
    let measurement = Value::from(serde_json::Value::from_iter(fields.map_err(Error::msg)?));
    MEASUREMENTS.with_borrow_mut(|all| all.push(measurement.clone()));
    Ok(measurement)
}

/// The interpreter calls this for each key that an object lacks.
pub(crate) fn note_absent_key(object: &Value, key: &Value) {
    if !MEASUREMENTS.with_borrow(|all| all.contains(object)) {
        return;
    }
    let is_field = key.as_string().is_ok_and(|key| FIELDS.contains(&&**key));
    let mistake = || format!("a metric has no field {key}, only {}", FIELDS.join(", "));
    UNKNOWN.set(Some(metrics::explain_absence().filter(|_| is_field).unwrap_or_else(mistake)));
}

/// Returns why a metric is not known that a rule has come to since the last call.
pub(crate) fn take_unknown() -> Option<String> {
    UNKNOWN.take()
}
