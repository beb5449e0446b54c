//! What is known about a value before it is computed.

use std::collections::BTreeMap;

use rule_facts::CHOICES;
use serde_json::Value;

/// The type of a value, as far as it is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// Not known, such as the contents of a response. It fits everywhere.
    Any,
    /// The element of `[]`. It fits everywhere, and gives way to what it is joined with.
    Nothing,
    Null,
    Bool,
    Int,
    Uint,
    Double,
    /// A number whose type is not known.
    Number,
    Text,
    /// A field, by its name, that has one of a few texts.
    Choice(&'static str, &'static [&'static str]),
    Bytes,
    Timestamp,
    Duration,
    /// A type, or a value of one of Kubernetes' libraries, by its name in signatures.
    Named(&'static str),
    Optional(Box<Shape>),
    List(Box<Shape>),
    Map(Box<Shape>, Box<Shape>),
    /// An object with these fields and no others.
    Record(BTreeMap<String, Shape>),
}

impl Shape {
    /// Returns the shape of made-up facts.
    pub(super) fn of(value: &Value) -> Self {
        let of_field = |name: &str, value| match CHOICES.iter().find(|(field, _)| *field == name) {
            Some((field, choices)) => Self::Choice(field, choices),
            None if name == "labels" => Self::map(Self::Text, Self::Text),
            None => Self::of(value),
        };
        match value {
            Value::Null => Self::Any,
            Value::Bool(_) => Self::Bool,
            Value::Number(_) => Self::Int,
            Value::String(_) => Self::Text,
            Value::Array(elements) => Self::list(elements.first().map_or(Self::Any, Self::of)),
            Value::Object(fields) => {
                Self::Record(fields.iter().map(|(name, value)| (name.clone(), of_field(name, value))).collect())
            }
        }
    }

    pub(super) fn list(element: Self) -> Self {
        Self::List(Box::new(element))
    }

    pub(super) fn map(key: Self, value: Self) -> Self {
        Self::Map(Box::new(key), Box::new(value))
    }

    pub(super) fn optional(value: Self) -> Self {
        Self::Optional(Box::new(value))
    }

    pub(super) fn is_unknown(&self) -> bool {
        matches!(self, Self::Any | Self::Nothing)
    }

    pub(super) fn is_number(&self) -> bool {
        matches!(self, Self::Int | Self::Uint | Self::Double | Self::Number)
    }

    /// Whether a value of this shape may be compared with one of the other, or stand in its place.
    pub(super) fn fits(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Any | Self::Nothing, _) | (_, Self::Any | Self::Nothing) => true,
            (Self::List(one), Self::List(other)) | (Self::Optional(one), Self::Optional(other)) => one.fits(other),
            (Self::Map(key, value), Self::Map(other_key, other_value)) => key.fits(other_key) && value.fits(other_value),
            _ => self.describe() == other.describe(),
        }
    }

    /// Returns what is known about a value that has one of the two shapes.
    pub(super) fn join(self, other: Self) -> Self {
        match (self, other) {
            (Self::Nothing, known) | (known, Self::Nothing) => known,
            (Self::List(one), Self::List(other)) => Self::list(one.join(*other)),
            (Self::Optional(one), Self::Optional(other)) => Self::optional(one.join(*other)),
            (Self::Map(key, value), Self::Map(other_key, other_value)) => {
                Self::map(key.join(*other_key), value.join(*other_value))
            }
            (Self::Record(mut fields), Self::Record(others)) => {
                for (name, other) in others {
                    let known = fields.remove(&name).unwrap_or(Self::Nothing);
                    fields.insert(name, known.join(other));
                }
                Self::Record(fields)
            }
            (Self::Map(key, _), record @ Self::Record(_)) | (record @ Self::Record(_), Self::Map(key, _))
                if *key == Self::Nothing =>
            {
                record
            }
            (one, other) if one == other => one,
            (Self::Text | Self::Choice(..), Self::Text | Self::Choice(..)) => Self::Text,
            (one, other) if one.is_number() && other.is_number() => Self::Number,
            _ => Self::Any,
        }
    }

    pub(super) fn describe(&self) -> &'static str {
        match self {
            Self::Any | Self::Nothing => "any value",
            Self::Null => "null",
            Self::Bool => "true or false",
            Self::Int | Self::Uint | Self::Double | Self::Number => "a number",
            Self::Text | Self::Choice(..) => "a text",
            Self::Bytes => "bytes",
            Self::Timestamp => "a timestamp",
            Self::Duration => "a duration",
            Self::Named("cidr") => "a network",
            Self::Named("ip") => "an IP address",
            Self::Named("quantity") => "a quantity",
            Self::Named("semver") => "a version",
            Self::Named("url") => "a URL",
            Self::Named(_) => "a type",
            Self::Optional(_) => "an optional",
            Self::List(_) => "a list",
            Self::Record(_) | Self::Map(..) => "an object",
        }
    }

    /// Also tells the types of numbers apart, and says what a list holds.
    pub(super) fn describe_exactly(&self) -> String {
        match self {
            Self::Uint => "an unsigned number".to_owned(),
            Self::Double => "a number with a fraction".to_owned(),
            Self::List(inner) | Self::Optional(inner) if !inner.is_unknown() => {
                format!("{} with {} in it", self.describe(), inner.describe_exactly())
            }
            _ => self.describe().to_owned(),
        }
    }
}
