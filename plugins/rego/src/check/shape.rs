//! What is known about a value before it is computed.

use std::collections::BTreeMap;
use std::rc::Rc;

use rule_facts::comparison::Value;
use rule_facts::schema::{Form, Type};
use rule_facts::units::Unit;
use serde_json::Value as Json;

use super::absence::Absence;
use crate::rules::Path;

/// The most shapes that are told apart for one value. It keeps the check quick for large data.
const MAX_SHAPES: usize = 32;

/// One thing that a value may be.
#[derive(Clone)]
pub(super) enum Shape<'a> {
    Any,
    Null,
    /// `true` or `false` in the policy.
    FixedBool,
    /// A text, a number, a truth value, or an object of the facts.
    Leaf(Value),
    /// An array that is written out.
    Tuple(Rc<[Known<'a>]>),
    Array(Rc<Known<'a>>),
    Set(Rc<Known<'a>>),
    /// An object that is written out.
    Object(Rc<BTreeMap<Rc<str>, Known<'a>>>),
    /// An object with its keys and its values.
    Map(Rc<(Known<'a>, Known<'a>)>),
    /// The labels of this kind of object.
    Labels(&'static str),
    /// An array or an object of the setting `data`.
    Data(&'a Json),
    /// A path below `data` that leads to rules.
    Package(Path<'a>),
}

#[derive(Clone, Default)]
pub(super) struct Known<'a> {
    /// Empty for the element of an empty collection.
    pub(super) shapes: Vec<Shape<'a>>,
    pub(super) absence: Absence,
    /// Its path from `input` or `data`, if it has one.
    pub(super) path: Option<Rc<str>>,
}

impl<'a> Shape<'a> {
    pub(super) const BOOL: Self = Self::Leaf(Value::Bool);
    pub(super) const NUMBER: Self = Self::number(Unit::Plain);
    pub(super) const TEXT: Self = Self::text(Form::Plain);

    pub(super) const fn number(unit: Unit) -> Self {
        Self::Leaf(Value::Number(unit))
    }

    pub(super) const fn text(form: Form) -> Self {
        Self::Leaf(Value::Text(form))
    }

    pub(super) fn of_fact(owner: &'static str, kind: &Type) -> Self {
        match kind {
            Type::Bool => Self::BOOL,
            Type::Text(form) => Self::text(*form),
            Type::Number(unit) => Self::number(*unit),
            Type::Time => Self::text(Form::Time),
            Type::Labels => Self::Labels(owner),
            Type::List(element) => Self::Array(Rc::new(Self::of_fact(owner, element).into())),
            Type::Record(record) => Self::Leaf(Value::Record(record)),
        }
    }

    pub(super) fn of_data(data: &'a Json) -> Self {
        match data {
            // A setting that is null is one that is not set yet.
            Json::Null => Self::Any,
            Json::Bool(_) => Self::FixedBool,
            Json::Number(number) => number.as_f64().map_or(Self::NUMBER, |number| Self::Leaf(Value::FixedNumber(number))),
            Json::String(text) => Self::Leaf(Value::FixedText(text.as_str().into())),
            Json::Array(_) | Json::Object(_) => Self::Data(data),
        }
    }

    /// Names its type, or returns `None` if that is not known. Values of different types are never equal.
    pub(super) fn describe(&self) -> Option<&'static str> {
        Some(match self {
            Self::Any => return None,
            Self::Null => "null",
            Self::FixedBool | Self::Leaf(Value::Bool) => "true or false",
            Self::Leaf(value) if value.is_text() => "a text",
            Self::Leaf(value) if value.is_number() => "a number",
            Self::Tuple(_) | Self::Array(_) | Self::Data(Json::Array(_)) => "an array",
            Self::Set(_) => "a set",
            _ => "an object",
        })
    }

    /// Whether the policy spells it out.
    pub(super) fn is_fixed(&self) -> bool {
        matches!(
            self,
            Self::Null | Self::FixedBool | Self::Data(_) | Self::Leaf(Value::FixedText(_) | Value::FixedNumber(_))
        )
    }

    /// Returns the keys and the values of a collection.
    fn list_entries(&self) -> Option<(Known<'a>, Known<'a>)> {
        let (index, name) = (Known::from(Self::NUMBER), |key: &str| Known::from(Self::Leaf(Value::FixedText(key.into()))));
        let read = |data| Known::from(Self::of_data(data));
        Some(match self {
            Self::Any | Self::Package(_) => (Known::any(), Known::any()),
            Self::Leaf(Value::Record(_)) => (Self::TEXT.into(), Known::any()),
            Self::Null | Self::FixedBool | Self::Leaf(_) => return None,
            Self::Tuple(items) => (index, Known::join(items.iter().cloned())),
            Self::Array(element) => (index, (**element).clone()),
            Self::Set(element) => ((**element).clone(), (**element).clone()),
            Self::Object(fields) => (Known::join(fields.keys().map(|key| name(key))), Known::join(fields.values().cloned())),
            Self::Map(entry) => (**entry).clone(),
            Self::Labels(_) => (Self::TEXT.into(), Self::text(Form::Label).into()),
            Self::Data(Json::Object(fields)) => {
                (Known::join(fields.keys().map(|key| name(key))), Known::join(fields.values().map(read)))
            }
            Self::Data(items) => (index, Known::join(items.as_array()?.iter().map(read))),
        })
    }
}

impl<'a> Known<'a> {
    pub(super) fn any() -> Self {
        Shape::Any.into()
    }

    /// Returns what is known about a value that is one of these.
    pub(super) fn join(all: impl IntoIterator<Item = Self>) -> Self {
        let mut all = all.into_iter();
        let mut joined = all.next().unwrap_or_default();
        for (count, next) in all.enumerate() {
            (joined.absence, joined.path) = (Absence::POSSIBLE, joined.path.filter(|path| next.path.as_ref() == Some(path)));
            if count >= MAX_SHAPES || joined.shapes.len() + next.shapes.len() > MAX_SHAPES {
                joined.shapes.truncate(MAX_SHAPES);
                joined.shapes.push(Shape::Any);
                break;
            }
            for shape in next.shapes {
                let is_same =
                    |known: &Shape<'_>| matches!((known, &shape), (Shape::Leaf(one), Shape::Leaf(other)) if one == other);
                if !joined.shapes.iter().any(is_same) {
                    joined.shapes.push(shape);
                }
            }
        }
        joined
    }

    pub(super) fn with(self, absence: Absence) -> Self {
        Self { absence, ..self }
    }

    pub(super) fn is_open(&self) -> bool {
        self.shapes.is_empty() || self.shapes.iter().any(|shape| shape.describe().is_none())
    }

    pub(super) fn is_fixed(&self) -> bool {
        self.shapes.iter().all(Shape::is_fixed)
    }

    /// Whether this is a number, a text or a table that is written out, and so no verdict.
    pub(super) fn is_setting(&self) -> bool {
        self.shapes.iter().all(|shape| match shape {
            Shape::Leaf(value) => value.is_number() || matches!(value, Value::FixedText(_)),
            Shape::Set(element) => element.is_fixed(),
            other => matches!(other, Shape::Tuple(_) | Shape::Object(_) | Shape::Data(_)),
        })
    }

    pub(super) fn has_form(&self, form: Form) -> bool {
        self.shapes.iter().any(|shape| matches!(shape, Shape::Leaf(Value::Text(own)) if *own == form))
    }

    /// Returns the keys and the values, or `None` if this is never a collection.
    pub(super) fn list_entries(&self) -> Option<(Self, Self)> {
        let (keys, values): (Vec<_>, Vec<_>) = self.shapes.iter().filter_map(Shape::list_entries).unzip();
        let path = self.path.as_ref().map(|path| format!("{path}[_]").into());
        (!keys.is_empty() || self.shapes.is_empty()).then(|| (Self::join(keys), Self { path, ..Self::join(values) }))
    }

    pub(super) fn list_elements(&self) -> Self {
        self.list_entries().map_or_else(Self::any, |(_, values)| values).with(Absence::POSSIBLE)
    }

    /// Returns the element at this position of an array.
    pub(super) fn select_position(&self, position: usize) -> Self {
        let select = |shape: &Shape<'a>| match shape {
            Shape::Tuple(items) => items.get(position).cloned(),
            Shape::Data(Json::Array(items)) => items.get(position).map(|item| Shape::of_data(item).into()),
            other => Some(Self { path: self.path.clone(), ..other.clone().into() }.list_elements()),
        };
        Self::join(self.shapes.iter().filter_map(select))
    }

    pub(super) fn list_values(&self) -> Vec<Value> {
        let convert = |shape: &Shape<'_>| match shape {
            Shape::Any => Value::ANY.to_vec(),
            Shape::FixedBool => vec![Value::Bool],
            Shape::Leaf(value) => vec![value.clone()],
            Shape::Tuple(_) => vec![Value::Other],
            _ if matches!(shape.describe(), Some("an array" | "a set")) => vec![Value::List],
            _ => vec![Value::Other],
        };
        self.shapes.iter().flat_map(convert).collect()
    }
}

impl<'a> From<Shape<'a>> for Known<'a> {
    fn from(shape: Shape<'a>) -> Self {
        Self { shapes: vec![shape], ..Self::default() }
    }
}
