//! The change of the members, as rules see it: every fact that the [schema](crate::schema) declares for it.

use std::collections::BTreeMap;

use runner_plugin::{Result, change};
use serde::{Deserialize, Serialize};

use crate::schema::CHANGE_RECORD;

/// The facts by name, without the absent ones.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(crate) struct ChangeFacts(BTreeMap<&'static str, FactValue>);

/// A JSON value whose numbers are signed, because CEL does not add unsigned numbers to plain ones.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum FactValue {
    Text(String),
    Object(BTreeMap<String, FactValue>),
    List(Vec<FactValue>),
    Bool(bool),
    Number(i64),
}

impl ChangeFacts {
    /// Reads the declared facts, or returns `None` if the call is about no change.
    pub(crate) fn read() -> Result<Option<Self>> {
        // Every change has an operation.
        if change::fact::<String>("operation").is_err() {
            return Ok(None);
        }
        let mut facts = BTreeMap::new();
        for field in CHANGE_RECORD.fields {
            if let Some(value) = change::fact(field.name)? {
                facts.insert(field.name, value);
            }
        }
        Ok(Some(Self(facts)))
    }

    /// Returns the labels of the member that joins, or `None` in a removal.
    pub(crate) fn find_joining_labels(&self) -> Option<&FactValue> {
        match self.0.get("joining")? {
            FactValue::Object(joining) => joining.get("labels"),
            _ => None,
        }
    }
}
