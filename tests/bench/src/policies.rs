//! The policies of the measurements.

use std::path::Path;

use serde_json::{Value, json};

/// Returns an entry with one health check in CEL.
pub(crate) fn write_cel_entry(number: usize) -> Value {
    let rule = json!({ "expression": format!("cluster.members.all(m, m.name != 'banned-{number}')") });
    json!({ "name": format!("cel-{number}"), "source": "builtin:cel-rules", "settings": { "checks": [rule] } })
}

/// Returns an entry with the same check in Rego.
pub(crate) fn write_rego_entry(number: usize) -> Value {
    let module = format!(
        "package etcd\ndeny contains \"no\" if {{ some m in input.cluster.members; m.name == \"banned-{number}\" }}"
    );
    json!({ "name": format!("rego-{number}"), "source": "builtin:rego", "settings": { "modules": [module] } })
}

pub(crate) fn write_component_entry(component: &Path) -> Value {
    json!({ "source": component })
}

pub(crate) fn write_policy(name: &str, entries: impl IntoIterator<Item = Value>) -> String {
    let spec = json!({ "plugins": Vec::from_iter(entries) });
    json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": name }, "spec": spec })
        .to_string()
}
