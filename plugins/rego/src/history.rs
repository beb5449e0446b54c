//! Makes a history that cannot be read an error for the rules that come to it. In Rego, an absent field would allow the change.

use std::cell::Cell;

use regorus::Value;
use rule_facts::history::NAME;

thread_local! {
    static IS_MISSED: Cell<bool> = const { Cell::new(false) };
}

/// The interpreter calls this for each key that an object lacks.
pub(crate) fn note_absent_key(object: &Value, key: &Value) {
    // Only `input` has the cluster.
    if matches!(key, Value::String(name) if &**name == NAME) && object["cluster"] != Value::Undefined {
        IS_MISSED.set(true);
    }
}

/// Returns whether a rule has looked for the history in vain since the last call.
pub(crate) fn take_miss() -> bool {
    IS_MISSED.take()
}
