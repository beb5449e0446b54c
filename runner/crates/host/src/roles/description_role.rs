//! `description`: what does the plugin judge and read?

use crate::bindings::exports::runner::plugin::description::GuestIndices;
use crate::call::Guest;
use crate::description::Description;

/// Asks the plugin to describe itself under its settings.
pub(crate) async fn describe(guest: Guest<'_>, indices: GuestIndices) -> wasmtime::Result<Result<Description, String>> {
    let Guest { store, instance, .. } = guest;
    let settings = store.data().settings.clone();
    store.data_mut().meter.give(settings.len())?;
    let role = indices.load(&mut *store, instance)?;
    let answer = role.call_describe(&mut *store, &settings).await?;
    let (Ok(text) | Err(text)) = &answer;
    store.data_mut().meter.take(text.len())?;
    Ok(answer.and_then(|json| serde_json::from_str(&json).map_err(|error| format!("returned no description: {error}"))))
}
