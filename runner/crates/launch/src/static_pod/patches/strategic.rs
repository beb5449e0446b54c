//! Strategic merge patches for pods: like merge patches, but items of some lists are merged by a key (`mergeMap` in
//! apimachinery's `util/strategicpatch/patch.go`).

use serde_json::{Map, Value};

/// The lists of a pod whose items are merged, with the key of each (`patchMergeKey` in `api/core/v1/types.go`). Every
/// other list is replaced.
const MERGED: [(&str, &str); 13] = [
    ("containers", "name"),
    ("env", "name"),
    ("ephemeralContainers", "name"),
    ("hostAliases", "ip"),
    ("imagePullSecrets", "name"),
    ("initContainers", "name"),
    ("ports", "containerPort"),
    ("resourceClaims", "name"),
    ("schedulingGates", "name"),
    ("topologySpreadConstraints", "topologyKey"),
    ("volumeDevices", "devicePath"),
    ("volumeMounts", "mountPath"),
    ("volumes", "name"),
];

/// The key by which a patch says that something is deleted or replaced.
const DIRECTIVE: &str = "$patch";

/// What comes before a list's name in the key that orders the list. kubectl writes such keys.
const ORDER_PREFIX: &str = "$setElementOrder/";

/// Merges a patch into a pod.
///
/// # Errors
/// Says in a clause what is wrong with the patch.
pub(super) fn merge(pod: Value, patch: Value) -> Result<Value, String> {
    match (pod, patch) {
        (Value::Object(pod), Value::Object(patch)) => merged(pod, patch).map(Value::Object),
        _ => Err("it is not a mapping".to_owned()),
    }
}

fn merged(mut old: Map<String, Value>, mut patch: Map<String, Value>) -> Result<Map<String, Value>, String> {
    match directive(&patch)? {
        Some(Directive::Replace) => {
            patch.remove(DIRECTIVE);
            return Ok(patch);
        }
        Some(Directive::Delete) => return Ok(Map::new()),
        None => {}
    }
    if let Some(Value::Array(kept)) = patch.remove("$retainKeys") {
        old.retain(|key, _| kept.iter().any(|name| name == key));
    }
    let (orders, patch): (Map<_, _>, Map<_, _>) = patch.into_iter().partition(|(key, _)| key.starts_with(ORDER_PREFIX));
    if let Some(key) = patch.keys().find(|key| key.starts_with('$')) {
        return Err(format!("runner does not know `{key}`: write the values themselves"));
    }
    for (key, change) in patch {
        let new = match (old.remove(&key), change) {
            (_, Value::Null) => None,
            (Some(Value::Object(old)), Value::Object(change)) => Some(Value::Object(merged(old, change)?)),
            (Some(Value::Array(old)), Value::Array(change)) => match MERGED.iter().find(|(list, _)| *list == key) {
                Some((_, by)) => Some(Value::Array(items(old, change, by).map_err(|why| format!("{key}: {why}"))?)),
                None => Some(Value::Array(change)),
            },
            (_, change) => added(change),
        };
        old.extend(new.map(|new| (key, new)));
    }
    for (list, by) in MERGED {
        if let (Some(Value::Array(items)), Some(Value::Array(order))) =
            (old.get_mut(list), orders.get(&format!("{ORDER_PREFIX}{list}")))
        {
            sort_items(items, order, by);
        }
    }
    Ok(old)
}

/// Puts the items that `order` names into that order. Other items keep their places.
fn sort_items(items: &mut [Value], order: &[Value], by: &str) {
    let find_rank = |item: &Value| order.iter().position(|named| named.get(by) == item.get(by));
    let mut named: Vec<Value> = items.iter().filter(|item| find_rank(item).is_some()).cloned().collect();
    named.sort_by_key(find_rank);
    for (place, item) in items.iter_mut().filter(|item| find_rank(item).is_some()).zip(named) {
        *place = item;
    }
}

/// Merges two lists by this key. New items come before those that follow the items of the patch.
fn items(old: Vec<Value>, patch: Vec<Value>, by: &str) -> Result<Vec<Value>, String> {
    let object = |item: Value| match item {
        Value::Object(item) => Ok(item),
        _ => Err("an item is not a mapping".to_owned()),
    };
    let mut old = old.into_iter().map(object).collect::<Result<Vec<_>, _>>()?;
    let (mut changes, mut replace) = (Vec::new(), false);
    for item in patch {
        let item = object(item)?;
        let directive = directive(&item)?;
        match (directive, item.get(by)) {
            (Some(Directive::Replace), _) => replace = true,
            (_, None) => return Err(format!("an item has no `{by}`")),
            (Some(Directive::Delete), which) => old.retain(|item| item.get(by) != which),
            (None, _) => changes.push(item),
        }
    }
    if replace {
        return Ok(changes.into_iter().map(Value::Object).collect());
    }
    let order: Vec<Value> = old.iter().filter_map(|item| item.get(by).cloned()).collect();
    let place = |item: &Map<String, Value>| order.iter().position(|key| Some(key) == item.get(by));
    let mut changed: Vec<Map<String, Value>> = Vec::new();
    for change in changes {
        let same = |item: &Map<String, Value>| item.get(by) == change.get(by);
        if let Some(earlier) = changed.iter().position(same) {
            changed[earlier] = merged(std::mem::take(&mut changed[earlier]), change)?;
        } else if let Some(found) = old.iter().position(same) {
            changed.push(merged(old.remove(found), change)?);
        } else {
            changed.push(change);
        }
    }
    let mut others = old.into_iter().peekable();
    let mut all = Vec::new();
    for item in changed {
        let before =
            |other: &Map<String, Value>| place(&item).is_some_and(|item| place(other).is_some_and(|other| other < item));
        while let Some(other) = others.next_if(before) {
            all.push(Value::Object(other));
        }
        all.push(Value::Object(item));
    }
    all.extend(others.map(Value::Object));
    Ok(all)
}

/// What `$patch` asks for.
enum Directive {
    Replace,
    Delete,
}

fn directive(patch: &Map<String, Value>) -> Result<Option<Directive>, String> {
    match patch.get(DIRECTIVE).map(|word| word.as_str().unwrap_or_default()) {
        None => Ok(None),
        Some("replace") => Ok(Some(Directive::Replace)),
        Some("delete") => Ok(Some(Directive::Delete)),
        Some(_) => Err(format!("`{DIRECTIVE}` is neither `replace` nor `delete`")),
    }
}

/// Returns a value that is new in the pod, without what is only for the merge.
fn added(value: Value) -> Option<Value> {
    match value {
        Value::Object(map) if map.contains_key(DIRECTIVE) => None,
        Value::Object(map) => {
            let kept = map.into_iter().filter(|(_, value)| !value.is_null());
            Some(Value::Object(kept.filter_map(|(key, value)| Some((key, added(value)?))).collect()))
        }
        Value::Array(items) => Some(Value::Array(items.into_iter().filter_map(added).collect())),
        other => Some(other),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn after(patch: Value) -> Value {
        let pod = json!({
            "volumes": [{ "name": "a", "hostPath": { "path": "/a" } }, { "name": "b" }, { "name": "c" }],
            "tolerations": [{ "key": "x" }],
            "limits": { "cpu": "1", "memory": "1Gi" },
        });
        merge(pod, patch).unwrap_or_else(Value::String)
    }

    /// The order is that of apimachinery's `mergeSortedSlice`.
    #[test]
    fn items_are_merged_by_their_key() {
        let names = |patch: Value| {
            let volumes = after(json!({ "volumes": patch }))["volumes"].clone();
            volumes.as_array().unwrap().iter().map(|v| v["name"].as_str().unwrap().to_owned()).collect::<String>()
        };
        assert_eq!(names(json!([{ "name": "x" }])), "xabc");
        assert_eq!(names(json!([{ "name": "b" }, { "name": "x" }])), "abxc");
        assert_eq!(names(json!([{ "name": "c" }, { "name": "a" }])), "bca");
        assert_eq!(names(json!([{ "name": "b", "$patch": "delete" }])), "ac");
        assert_eq!(names(json!([{ "name": "x" }, { "$patch": "replace" }])), "x");
        let kept = after(json!({ "volumes": [{ "name": "a", "hostPath": { "type": "Directory" } }] }));
        assert_eq!(kept["volumes"][0]["hostPath"], json!({ "path": "/a", "type": "Directory" }));
    }

    #[test]
    fn everything_else_is_replaced_or_removed() {
        assert_eq!(after(json!({ "tolerations": [] }))["tolerations"], json!([]));
        assert_eq!(after(json!({ "limits": { "cpu": null } }))["limits"], json!({ "memory": "1Gi" }));
        assert_eq!(after(json!({ "limits": { "$patch": "replace", "cpu": "2" } }))["limits"], json!({ "cpu": "2" }));
        assert_eq!(after(json!({ "new": { "a": null, "b": 1 } }))["new"], json!({ "b": 1 }));
    }

    #[test]
    fn what_cannot_be_merged_is_said() {
        assert_eq!(after(json!({ "volumes": [{ "hostPath": {} }] })), "volumes: an item has no `name`");
        assert_eq!(after(json!({ "$patch": "merge" })), "`$patch` is neither `replace` nor `delete`");
        assert_eq!(after(json!([])), "it is not a mapping");
    }
}
