//! The facts that plugins read by name. `plugins/facts/src/schema.rs` declares each of them for rules.

use runner_core::change::{Change, ChangeContext, Participant};
use serde_json::{Value, json};

/// Returns the fact that rules know as `change.NAME`, or `None` if there is no such fact. An absent fact is null.
pub(crate) fn find_fact(name: &str, change: &Change, context: &ChangeContext) -> Option<Value> {
    Some(match name {
        "operation" => json!(change.operation),
        "run" => json!(change.run),
        "initiator" => json!(change.initiator),
        "author" => json!(context.author),
        "labels" => json!(change.labels),
        "joining" => json!(change.joining.as_ref().map(describe_participant)),
        "leaving" => json!(change.leaving.as_ref().map(describe_participant)),
        "leavingIsLost" => json!(change.leaving_is_lost),
        "votersAfter" => change.voters_after.iter().map(describe_participant).collect(),
        "overrideReason" => json!(change.override_reason),
        _ => return None,
    })
}

/// Leaves out the id of a member that has not been added, as rules expect.
fn describe_participant(participant: &Participant) -> Value {
    let mut described = json!({ "name": participant.name, "labels": participant.labels });
    if let Some(id) = participant.id {
        described["id"] = json!(id);
    }
    described
}
