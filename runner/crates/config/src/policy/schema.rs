//! The JSON Schema of a policy file, for editors.

use schemars::generate::SchemaSettings;
use serde_json::Value;

use super::model::JoinPolicy;

/// Returns the JSON Schema of policy files (draft 2020-12), with the types' comments as descriptions.
///
/// It accepts every policy that runner accepts. Only runner itself checks what a schema cannot express, for example
/// that names are unique and that components exist.
pub fn schema() -> Value {
    let mut schema = SchemaSettings::draft2020_12().into_generator().into_root_schema_for::<JoinPolicy>();
    schema.insert("title".to_owned(), "JoinPolicy, runner.dev/v1alpha1".into());
    schema.to_value()
}
