//! The facts that plugins read by name. `plugins/facts/src/schema.rs` declares each of them for rules.

use runner_core::policy::change::{Change, ChangeContext, Participant};
use serde_json::{Value, json};

type ReadFact = fn(&Change, &ChangeContext) -> Value;

const FACTS: &[(&str, ReadFact)] = &[
    ("author", |_, context| json!(context.author)),
    ("initiator", |change, _| json!(change.initiator)),
    ("joining", |change, _| json!(change.joining.as_ref().map(describe_participant))),
    ("labels", |change, _| json!(change.labels)),
    ("leaving", |change, _| json!(change.leaving.as_ref().map(describe_participant))),
    ("leavingIsLost", |change, _| json!(change.leaving_is_lost)),
    ("operation", |change, _| json!(change.operation)),
    ("overrideReason", |change, _| json!(change.override_reason)),
    ("run", |change, _| json!(change.run)),
    ("votersAfter", |change, _| change.voters_after.iter().map(describe_participant).collect()),
];

/// Returns the fact that rules know as `change.NAME`, or says which names there are. An absent fact is null.
pub(crate) fn read_fact(name: &str, change: &Change, context: &ChangeContext) -> Result<Value, String> {
    let Some((_, read)) = FACTS.iter().find(|(known, _)| *known == name) else {
        let names: Vec<&str> = FACTS.iter().map(|(known, _)| *known).collect();
        return Err(format!("there is no fact `{name}`, only {}", names.join(", ")));
    };
    Ok(read(change, context))
}

/// Leaves out the id of a member that has not been added, as rules expect.
fn describe_participant(participant: &Participant) -> Value {
    let mut described = json!({ "name": participant.name, "labels": participant.labels });
    if let Some(id) = participant.id {
        described["id"] = json!(id);
    }
    described
}
