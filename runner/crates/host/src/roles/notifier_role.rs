//! `notifier`: who is told what happened?

use std::sync::Arc;

use crate::bindings::exports::runner::plugin::notifier as wit;
use crate::call::Guest;
use crate::record::ToldEvent;
use crate::state::millis;
use runner_core::change::Notice;
use runner_core::event::Event;

/// Returns the events as guests see them: the whole event as JSON, with its kind and time beside it.
pub(crate) fn events(events: &[Event]) -> Arc<[ToldEvent]> {
    let json = |event: &Event| serde_json::to_string(event).unwrap_or_else(|_| "{}".to_owned());
    events.iter().map(|e| ToldEvent { kind: e.name(), at_ms: millis(e.at), json: json(e) }).collect()
}

/// Returns the events, and the notice as a last one.
pub(crate) fn append_notice(before: &[Event], notice: &Notice) -> Arc<[ToldEvent]> {
    let at = runner_core::clock::now();
    let mut json = serde_json::to_value(notice).unwrap_or_default();
    json["at"] = at.to_string().into();
    let kind = json["kind"].as_str().unwrap_or_default().to_owned();
    events(before).iter().cloned().chain([ToldEvent { kind, at_ms: millis(at), json: json.to_string() }]).collect()
}

/// Tells the plugin about these events.
pub(crate) async fn notify(
    guest: Guest<'_>,
    indices: wit::GuestIndices,
    events: Arc<[ToldEvent]>,
) -> wasmtime::Result<Result<(), String>> {
    let Guest { store, instance, .. } = guest;
    store.data_mut().meter.give(events.iter().map(|e| e.kind.len() + e.json.len()).sum())?;
    let role = indices.load(&mut *store, instance)?;
    let event = |e: &ToldEvent| wit::Event { kind: e.kind.clone(), at_ms: e.at_ms, json: e.json.clone() };
    let events: Vec<_> = events.iter().map(event).collect();
    let result = role.call_notify(&mut *store, &events).await?;
    store.data_mut().meter.take(result.as_ref().map_or_else(String::len, |()| 0))?;
    Ok(result)
}
