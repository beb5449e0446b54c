//! What is known about a value before it is computed.

use std::collections::BTreeMap;

use rule_facts::comparison::Value;
use rule_facts::schema::{Form, Record, Type};
use rule_facts::units::Unit;

/// The most texts or numbers that are told apart for one value. It keeps the check quick for long lists.
const MAX_VALUES: usize = 32;

/// The type of a value, as far as it is known.
#[derive(Clone, Debug, PartialEq)]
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
    /// A text or an `int` of which more is known, such as its unit. It is one of these values.
    Scalar(Vec<Value>),
    Bytes,
    Timestamp,
    Duration,
    /// A type, or a value of one of Kubernetes' libraries, by its name in signatures.
    Named(&'static str),
    Optional(Box<Shape>),
    List(Box<Shape>),
    /// Its keys and its values. One that is written out also has the value of each text among its keys.
    Map(Box<Shape>, Box<Shape>, BTreeMap<String, Shape>),
    /// An object with these fields and no others, and the objects of the facts that it may be.
    Record(BTreeMap<String, Shape>, Vec<&'static Record>),
}

impl Shape {
    /// Returns the shape of a fact.
    pub(super) fn of(kind: &Type) -> Self {
        match kind {
            Type::Bool => Self::Bool,
            Type::Text(form) => Self::scalar(Value::Text(*form)),
            Type::Number(unit) => Self::scalar(Value::Number(*unit)),
            Type::Time => Self::Timestamp,
            Type::Labels => Self::map(Self::Text, Self::scalar(Value::Text(Form::Label))),
            Type::List(element) => Self::list(Self::of(element)),
            Type::Record(record) => {
                Self::Record(record.fields.iter().map(|it| (it.name.to_owned(), Self::of(&it.kind))).collect(), vec![record])
            }
        }
    }

    pub(super) fn scalar(value: Value) -> Self {
        Self::Scalar(vec![value])
    }

    /// Returns its type, without what else is known.
    pub(super) fn erase(&self) -> &Self {
        match self {
            Self::Scalar(values) if values.iter().any(Value::is_text) => &Self::Text,
            Self::Scalar(_) => &Self::Int,
            other => other,
        }
    }

    /// Returns what is known about one of the elements or values that this shape was joined from.
    pub(super) fn pick(self) -> Self {
        let is_fixed = |value: &Value| matches!(value, Value::FixedText(_) | Value::FixedNumber(_));
        match &self {
            Self::Scalar(values) if values.len() > 1 && values.iter().any(is_fixed) => self.erase().clone(),
            _ => self,
        }
    }

    /// Returns all that a value of this shape may be.
    pub(super) fn list_values(&self) -> Vec<Value> {
        vec![match self {
            Self::Any => return Value::ANY.to_vec(),
            Self::Scalar(values) => return values.clone(),
            Self::Record(_, kinds) if !kinds.is_empty() => return kinds.iter().copied().map(Value::Record).collect(),
            Self::Bool => Value::Bool,
            Self::Text => Value::Text(Form::Plain),
            Self::Timestamp => Value::Parsed("timestamp"),
            Self::Duration => Value::Parsed("duration"),
            Self::Named(name) if *name != "type" => Value::Parsed(name),
            Self::List(_) => Value::List,
            number if number.is_number() => Value::Number(Unit::Plain),
            _ => Value::Other,
        }]
    }

    pub(super) fn list(element: Self) -> Self {
        Self::List(Box::new(element))
    }

    pub(super) fn map(key: Self, value: Self) -> Self {
        Self::Map(Box::new(key), Box::new(value), BTreeMap::new())
    }

    pub(super) fn optional(value: Self) -> Self {
        Self::Optional(Box::new(value))
    }

    pub(super) fn is_unknown(&self) -> bool {
        matches!(self, Self::Any | Self::Nothing)
    }

    pub(super) fn is_number(&self) -> bool {
        matches!(self.erase(), Self::Int | Self::Uint | Self::Double | Self::Number)
    }

    /// Whether a value of this shape may be compared with one of the other, or stand in its place.
    pub(super) fn fits(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Any | Self::Nothing, _) | (_, Self::Any | Self::Nothing) => true,
            (Self::List(one), Self::List(other)) | (Self::Optional(one), Self::Optional(other)) => one.fits(other),
            (Self::Map(key, value, _), Self::Map(other_key, other_value, _)) => {
                key.fits(other_key) && value.fits(other_value)
            }
            _ => self.describe() == other.describe(),
        }
    }

    /// Returns what is known about a value that has one of the two shapes.
    pub(super) fn join(self, other: Self) -> Self {
        match (self, other) {
            (Self::Nothing, known) | (known, Self::Nothing) => known,
            (Self::List(one), Self::List(other)) => Self::list(one.join(*other)),
            (Self::Optional(one), Self::Optional(other)) => Self::optional(one.join(*other)),
            (Self::Map(key, value, fields), Self::Map(other_key, other_value, mut others)) => {
                let shared =
                    fields.into_iter().filter_map(|(name, field)| Some((name.clone(), field.join(others.remove(&name)?))));
                Self::Map(key.join(*other_key).into(), value.join(*other_value).into(), shared.collect())
            }
            (Self::Record(mut fields, mut kinds), Self::Record(others, other_kinds)) => {
                for (name, other) in others {
                    let known = fields.remove(&name).unwrap_or(Self::Nothing);
                    fields.insert(name, known.join(other));
                }
                kinds.retain(|kind| !other_kinds.contains(kind));
                Self::Record(fields, [kinds, other_kinds].concat())
            }
            (Self::Map(key, ..), record @ Self::Record(..)) | (record @ Self::Record(..), Self::Map(key, ..))
                if *key == Self::Nothing =>
            {
                record
            }
            (one, other) if one == other => one,
            (one, other) if one.erase() == other.erase() => {
                let mut values = one.list_values();
                values.extend(Vec::from_iter(other.list_values().into_iter().filter(|value| !values.contains(value))));
                if values.len() > MAX_VALUES { one.erase().clone() } else { Self::Scalar(values) }
            }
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
            Self::Text => "a text",
            Self::Scalar(_) => self.erase().describe(),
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
            Self::Record(..) | Self::Map(..) => "an object",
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
