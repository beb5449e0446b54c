//! Records who wrote which fields: `metadata.managedFields`.

use serde_json::{Value, json};

use super::fields::{self, Fields};
use super::http::Request;
use super::route::Place;
use super::store::now;

/// An owner of fields: its name, and whether it wrote them through the status path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Manager {
    name: String,
    api_version: String,
    /// Whether the fields were written through the status path.
    status: bool,
}

impl Manager {
    /// The owner of a write: `fieldManager`, or else the name of the program.
    pub(super) fn of_write(request: &Request, place: &Place) -> Self {
        let program = request.header("user-agent").split('/').next().unwrap_or_default();
        let given = request.parameter("fieldManager").filter(|name| !name.is_empty());
        let name = given.unwrap_or_else(|| if program.is_empty() { "unknown".into() } else { program.to_owned() });
        Self { name, api_version: place.kind.api_version(), status: place.status }
    }

    fn is(&self, entry: &Value) -> bool {
        entry["manager"] == self.name && (entry["subresource"] == "status") == self.status
    }

    fn entry(&self, fields: &Fields) -> Value {
        let mut entry = json!({
            "manager": self.name, "operation": "Update", "apiVersion": self.api_version,
            "time": now(), "fieldsType": "FieldsV1", "fieldsV1": fields::to_json(fields),
        });
        if self.status {
            entry["subresource"] = json!("status");
        }
        entry
    }
}

/// Records this manager as the owner of every field that the write has changed.
pub(super) fn note_write(before: Option<&Value>, object: &mut Value, manager: &Manager) {
    let old = before.map(fields::leaves).unwrap_or_default();
    let new = fields::leaves(object);
    let changed: Fields =
        new.iter().filter(|(path, value)| old.get(*path) != Some(value)).map(|(path, _)| path.clone()).collect();
    let mut entries = before.map(owners).unwrap_or_default();
    let mut ours = changed.clone();
    for entry in &mut entries {
        let mut owned = fields::from_json(&entry["fieldsV1"]);
        owned.retain(|path| new.contains_key(path));
        if manager.is(entry) {
            ours.extend(owned.iter().cloned());
        } else {
            owned.retain(|path| !changed.contains(path));
        }
        entry["fieldsV1"] = fields::to_json(&owned);
    }
    let wrote = !changed.is_empty();
    if wrote {
        entries.retain(|entry| !manager.is(entry));
        entries.push(manager.entry(&ours));
    }
    entries.retain(|entry| entry["fieldsV1"] != json!({}));
    object["metadata"]["managedFields"] = json!(entries);
}

/// Whether two objects are the same, except for the times in their managed fields.
pub(super) fn same_but_for_times(one: &Value, other: &Value) -> bool {
    let without = |object: &Value| {
        let mut object = object.clone();
        for entry in object["metadata"]["managedFields"].as_array_mut().into_iter().flatten() {
            entry["time"] = Value::Null;
        }
        if object["metadata"]["managedFields"].as_array().is_none_or(Vec::is_empty) {
            object["metadata"]["managedFields"] = Value::Null;
        }
        for field in ["apiVersion", "kind"] {
            object[field] = Value::Null;
        }
        strip(&mut object);
        object
    };
    without(one) == without(other)
}

/// Removes all fields that are null.
fn strip(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, value| !value.is_null());
            fields.values_mut().for_each(strip);
        }
        Value::Array(items) => items.iter_mut().for_each(strip),
        _ => {}
    }
}

fn owners(object: &Value) -> Vec<Value> {
    object["metadata"]["managedFields"].as_array().cloned().unwrap_or_default()
}
