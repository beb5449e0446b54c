//! Tests with the files in `tests/released/`, which released versions of runner have written.

mod events;
mod files;
mod journals;
mod keys;
mod other_tools;
mod playbook;
mod record;
mod records;
mod recoveries;
pub(crate) mod schemas;
mod signed;
mod site;
mod stored;

/// Fails unless the published schema describes this event and all of its fields.
pub(super) fn assert_is_event(event: &serde_json::Value) {
    schemas::EVENT.assert_accepts(event);
}
