//! `notifier`: who is told what happened?

use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::bindings::exports::runner::plugin::notifier as wit;
use crate::call::Guest;
use crate::record::ToldEvent;
use crate::state::millis;
use runner_core::event::Event;
use runner_core::policy::change::{ChangeContext, Notice};

/// Returns the events as guests see them: the whole event as JSON, with its kind and time beside it.
pub(crate) fn events(events: &[Event]) -> Arc<[ToldEvent]> {
    let json = |event: &Event| serde_json::to_string(event).unwrap_or_else(|_| "{}".to_owned());
    events.iter().map(|e| ToldEvent { kind: e.name(), at_ms: millis(e.at), json: json(e) }).collect()
}

/// Returns the events, and the notice as a last one.
pub(crate) fn append_notice(before: &[Event], notice: &Notice) -> Arc<[ToldEvent]> {
    let notice = make_event(runner_core::clock::now(), json!(notice));
    events(before).iter().cloned().chain([notice]).collect()
}

/// Adds the author and the policies to the start of the run, so that a notifier of any contract can pass them on.
pub(crate) fn add_author(events: &[ToldEvent], context: &ChangeContext) -> Arc<[ToldEvent]> {
    let mut events = events.to_vec();
    for start in events.iter_mut().filter(|event| event.kind == "run-started" && context.author.is_some()) {
        let mut fields: Value = serde_json::from_str(&start.json).unwrap_or_default();
        fields["author"] = json!(context.author);
        fields["policies"] = json!(context.policies);
        start.json = fields.to_string();
    }
    events.into()
}

fn make_event(at: Timestamp, mut fields: Value) -> ToldEvent {
    fields["at"] = at.to_string().into();
    ToldEvent { kind: fields["kind"].as_str().unwrap_or_default().to_owned(), at_ms: millis(at), json: fields.to_string() }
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
