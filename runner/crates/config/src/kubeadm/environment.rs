//! Reads `etcd.local.extraEnvs`.

use serde_json::{Value, json};

use super::keys::{Environment, ValueSource};
use super::reader::Reader;
use crate::document::{Diagnostic, Node};

/// etcd's extra variables.
#[derive(Default)]
pub(super) struct Variables {
    /// Those with a value.
    pub(super) literal: Vec<(String, String)>,
    /// All of them as a pod has them. Empty if none has `valueFrom`.
    pub(super) for_pod: Vec<Value>,
}

pub(super) fn read(
    reader: &Reader<'_>,
    document: &Node,
    path: &[&str],
    given: Vec<Environment>,
) -> Result<Variables, Diagnostic> {
    let mut variables = Variables::default();
    for (i, Environment { name, value, value_from }) in given.into_iter().enumerate() {
        let refuse = |what: String| reader.at_item(document, path, i, "", what);
        if name.is_empty() || name.contains(['=', '\0']) {
            let what = format!("{name:?} is not a valid name for an environment variable");
            return Err(refuse(what).hint("use letters, digits and `_`"));
        }

        let value = value.unwrap_or_default();
        let Some(source) = value_from else {
            variables.for_pod.push(json!({ "name": name, "value": value }));
            variables.literal.push((name, value));
            continue;
        };
        if !value.is_empty() {
            return Err(refuse(format!("{name} has both `value` and `valueFrom`")).hint("remove one of them"));
        }
        let source = convert_source(source).map_err(|why| {
            refuse(format!("{name} uses `valueFrom`, but {why}")).hint("write the value itself in `value`")
        })?;
        variables.for_pod.push(json!({ "name": name, "valueFrom": source }));
    }

    if variables.for_pod.len() == variables.literal.len() {
        variables.for_pod.clear();
    }
    Ok(variables)
}

/// Returns the source as a pod has it, or why etcd's pod cannot use it.
fn convert_source(source: ValueSource) -> Result<Value, &'static str> {
    if source.config_map_key_ref.is_some() || source.secret_key_ref.is_some() {
        return Err("a static pod cannot read ConfigMaps or Secrets");
    }
    if source.file_key_ref.is_some() {
        return Err("runner does not support `fileKeyRef`");
    }
    match (source.field_ref, source.resource_field_ref) {
        (Some(field), None) if !field.field_path.is_empty() => {
            Ok(json!({ "fieldRef": { "apiVersion": field.api_version, "fieldPath": field.field_path } }))
        }
        (None, Some(field)) if !field.resource.is_empty() => {
            // A quantity may be written as a number. kubeadm writes a missing one as "0".
            let divisor = match field.divisor {
                Some(Value::String(text)) => text,
                Some(Value::Number(number)) => number.to_string(),
                Some(_) => return Err("its `divisor` is not a quantity"),
                None => "0".to_owned(),
            };
            let selector = json!({ "containerName": field.container_name, "resource": field.resource, "divisor": divisor });
            Ok(json!({ "resourceFieldRef": selector }))
        }
        _ => Err("that needs either `fieldRef.fieldPath` or `resourceFieldRef.resource`"),
    }
}
