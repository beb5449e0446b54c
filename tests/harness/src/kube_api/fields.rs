//! The ownership of fields: sets of paths, in the form of `metadata.managedFields`.
//!
//! A path has parts like `f:spec`, `k:{"type":"Ready"}` (an item of a list that has keys) and `v:"a"` (a value of a
//! set). Only the innermost fields are recorded, while the real API also records the containers around them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::lists::{Merge, merge};

/// The path of a field.
pub(super) type Path = Vec<String>;

/// The paths of several fields.
pub(super) type Fields = BTreeSet<Path>;

/// The metadata that the server itself maintains; it has no owner.
const SERVERS: &[&str] = &[
    "name",
    "namespace",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "generateName",
    "managedFields",
];

/// The fields of an object that can have an owner, with their values.
pub(super) fn leaves(object: &Value) -> BTreeMap<Path, Value> {
    let mut object = object.clone();
    if let Some(fields) = object.as_object_mut() {
        fields.remove("apiVersion");
        fields.remove("kind");
    }
    if let Some(metadata) = object["metadata"].as_object_mut() {
        metadata.retain(|field, _| !SERVERS.contains(&field.as_str()));
    }
    let mut leaves = BTreeMap::new();
    walk(&object, "", &mut Vec::new(), &mut leaves);
    leaves
}

fn walk(value: &Value, field: &str, path: &mut Path, leaves: &mut BTreeMap<Path, Value>) {
    let of_the_server = path.is_empty() || path.as_slice() == ["f:metadata"];
    let mut inside = |part: String, field: &str, value: &Value| {
        path.push(part);
        walk(value, field, path, leaves);
        path.pop();
    };
    match (value, merge(field)) {
        (Value::Null, _) => {}
        (Value::Object(fields), _) if !fields.is_empty() => {
            fields.iter().for_each(|(name, value)| inside(format!("f:{name}"), name, value));
        }
        // A container that is empty because all its content belongs to the server has no owner.
        (Value::Object(_), _) if of_the_server => {}
        (Value::Array(items), Merge::ByKey(keys)) if !items.is_empty() => {
            items.iter().for_each(|item| inside(item_part(keys, item), "", item));
        }
        (Value::Array(items), Merge::Set) if !items.is_empty() => {
            items.iter().for_each(|item| inside(format!("v:{item}"), "", item));
        }
        _ => drop(leaves.insert(path.clone(), value.clone())),
    }
}

fn item_part(keys: &[&str], item: &Value) -> String {
    let keys: Map<_, _> = keys.iter().map(|key| ((*key).to_owned(), item[*key].clone())).collect();
    format!("k:{}", Value::Object(keys))
}

/// Converts fields to the form of `fieldsV1`.
pub(super) fn to_json(fields: &Fields) -> Value {
    let mut root = json!({});
    for path in fields {
        let mut at = &mut root;
        for part in path {
            at = &mut at[part.as_str()];
            if at.is_null() {
                *at = json!({});
            }
        }
    }
    root
}

/// Reads fields in the form of `fieldsV1`.
pub(super) fn from_json(value: &Value) -> Fields {
    fn collect(value: &Value, path: &mut Path, fields: &mut Fields) {
        let inner: Vec<_> = value.as_object().into_iter().flatten().filter(|(part, _)| *part != ".").collect();
        if inner.is_empty() && !path.is_empty() {
            fields.insert(path.clone());
        }
        for (part, value) in inner {
            path.push(part.clone());
            collect(value, path, fields);
            path.pop();
        }
    }
    let mut fields = Fields::new();
    collect(value, &mut Vec::new(), &mut fields);
    fields
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_go_to_json_and_back() {
        let node = json!({
            "kind": "Node",
            "metadata": { "name": "x", "labels": { "a": "1" }, "finalizers": ["f"] },
            "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
        });
        let fields: Fields = leaves(&node).into_keys().collect();
        let expected = json!({
            "f:metadata": { "f:labels": { "f:a": {} }, "f:finalizers": { "v:\"f\"": {} } },
            "f:status": { "f:conditions": { "k:{\"type\":\"Ready\"}": { "f:status": {}, "f:type": {} } } },
        });
        assert_eq!(to_json(&fields), expected);
        assert_eq!(from_json(&expected), fields);
    }
}
