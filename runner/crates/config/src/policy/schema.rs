//! The JSON Schema of a policy file, for editors.

use std::collections::BTreeMap;

use schemars::generate::SchemaSettings;
use serde_json::Value;

use super::metrics::{KEY, Metric};
use super::model::JoinPolicy;

/// Returns the JSON Schema of policy files (draft 2020-12), with the types' comments as descriptions.
///
/// It accepts every policy that runner accepts. Only runner itself checks what a schema cannot express, for example
/// that names are unique and that components exist.
pub fn schema() -> Value {
    let mut generator = SchemaSettings::draft2020_12().into_generator();
    let mut metrics = generator.subschema_for::<BTreeMap<String, Metric>>();
    let description = "The members' metrics that the plugin reads, by the names that its rules use. Default: none.";
    metrics.insert("description".to_owned(), description.into());

    let mut schema = generator.into_root_schema_for::<JoinPolicy>();
    schema.insert("title".to_owned(), "JoinPolicy, runner.dev/v1alpha1".into());
    let mut schema = schema.to_value();
    schema["$defs"]["Plugin"]["properties"][KEY] = metrics.to_value();
    schema
}
