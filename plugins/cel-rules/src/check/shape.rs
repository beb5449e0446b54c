//! What is known about a value before it is computed.

use std::collections::BTreeMap;

use serde_json::Value;

/// The type of a value, as far as it is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// Not known, such as the contents of a response. It fits everywhere.
    Any,
    Bool,
    Int,
    Double,
    Text,
    Timestamp,
    Duration,
    List(Box<Shape>),
    /// An object with these fields and no others.
    Record(BTreeMap<String, Shape>),
    /// Texts under any key.
    Labels,
}

impl Shape {
    /// Returns the shape of made-up facts.
    pub(super) fn of(value: &Value) -> Self {
        let of_field =
            |(name, value): (&String, &Value)| (name.clone(), if name == "labels" { Self::Labels } else { Self::of(value) });
        match value {
            Value::Null => Self::Any,
            Value::Bool(_) => Self::Bool,
            Value::Number(_) => Self::Int,
            Value::String(_) => Self::Text,
            Value::Array(elements) => Self::list(elements.first().map_or(Self::Any, Self::of)),
            Value::Object(fields) => Self::Record(fields.iter().map(of_field).collect()),
        }
    }

    pub(super) fn list(element: Self) -> Self {
        Self::List(Box::new(element))
    }

    /// Whether a value of this shape may be compared with one of the other, or stand in its place.
    pub(super) fn fits(&self, other: &Self) -> bool {
        *self == Self::Any || *other == Self::Any || self.describe() == other.describe()
    }

    pub(super) fn describe(&self) -> &'static str {
        match self {
            Self::Any => "any value",
            Self::Bool => "true or false",
            Self::Int | Self::Double => "a number",
            Self::Text => "a text",
            Self::Timestamp => "a timestamp",
            Self::Duration => "a duration",
            Self::List(_) => "a list",
            Self::Record(_) | Self::Labels => "an object",
        }
    }
}
