//! Compares a call with the signatures of [`crate::functions`].

use super::shape::Shape;
use crate::functions;

/// The letters that stand for each of some types in turn.
const FAMILIES: [(&str, &[&str]); 3] = [
    ("N", &["int", "uint", "double"]),
    ("S", &["int", "uint", "double", "duration"]),
    ("O", &["int", "uint", "double", "duration", "timestamp", "string", "bytes", "bool"]),
];

/// One way to call a function.
pub(super) struct Signature {
    name: String,
    is_method: bool,
    parameters: Vec<&'static str>,
    result: &'static str,
}

/// What the letters of a signature stand for in one call.
struct Letters {
    a: Shape,
    b: Shape,
    family: &'static str,
}

impl Signature {
    pub(super) fn list(name: &str) -> Vec<Self> {
        let read = |signature| {
            let (parameters, result) = functions::read_parameters(signature, name)?.split_once("): ")?;
            let is_method = parameters.starts_with('.');
            let parameters = parameters.trim_start_matches('.').split_terminator(", ").collect();
            Some(Self { name: name.to_owned(), is_method, parameters, result })
        };
        functions::list_signatures().filter_map(read).collect()
    }

    /// Returns the shape of the result, or `None` if the operands do not fit. They begin with a method's target.
    pub(super) fn apply(&self, is_method: bool, operands: &[&Shape]) -> Option<Shape> {
        if is_method != self.is_method || operands.len() != self.parameters.len() {
            return None;
        }
        let family = FAMILIES.iter().find(|(letter, _)| self.parameters.iter().any(|parameter| parameter.contains(letter)));
        let results = family.map_or(&[""][..], |(_, members)| members).iter().filter_map(|family| {
            let mut letters = Letters { a: Shape::Nothing, b: Shape::Nothing, family };
            let fits =
                |(parameter, operand): (&&'static str, &&Shape)| parameter.split('|').any(|it| letters.admit(it, operand));
            self.parameters.iter().zip(operands).all(fits).then(|| letters.read(self.result))
        });
        results.reduce(Shape::join)
    }

    /// Writes it as an author calls it, such as `string.substring(int)`.
    pub(super) fn describe(&self) -> String {
        let spell = |parameter: &&str| {
            let families = FAMILIES.iter().zip(["number", "number|duration", "ordered"]);
            families.fold((*parameter).to_owned(), |text, ((letter, _), word)| text.replace(letter, word))
        };
        let mut parameters: Vec<String> = self.parameters.iter().map(spell).collect();
        let target = if self.is_method { parameters.remove(0) + "." } else { String::new() };
        format!("{target}{}({})", functions::name_for_authors(&self.name), parameters.join(", "))
    }
}

impl Letters {
    /// Whether the shape fits the parameter. Notes what the parameter's letters stand for.
    fn admit(&mut self, parameter: &'static str, shape: &Shape) -> bool {
        match (split_type(parameter), shape) {
            ((letter @ ("A" | "B"), _), _) => {
                let known = if letter == "A" { &mut self.a } else { &mut self.b };
                let fits = known.fits(shape) || [&*known, shape].contains(&&Shape::Null);
                *known = known.clone().join(shape.clone());
                fits
            }
            ((_, inner), Shape::Any | Shape::Nothing) => inner.split_terminator(',').all(|inner| self.admit(inner, shape)),
            (("list", inner), Shape::List(element)) | (("optional", inner), Shape::Optional(element)) => {
                self.admit(inner, element)
            }
            (("map", inner), Shape::Map(key, value, _)) => self.admit_entries(inner, key, value),
            (("map", inner), Shape::Record(..)) => self.admit_entries(inner, &Shape::Text, &Shape::Any),
            (("list" | "optional" | "map", _), _) => false,
            _ => match (self.read(parameter), shape.erase()) {
                (Shape::Number, other) => other.is_number(),
                (wanted, Shape::Number) => wanted.is_number(),
                (wanted, shape) => wanted == *shape,
            },
        }
    }

    fn admit_entries(&mut self, parameters: &'static str, key: &Shape, value: &Shape) -> bool {
        parameters.split_once(',').is_some_and(|(first, second)| self.admit(first, key) && self.admit(second, value))
    }

    fn read(&self, name: &'static str) -> Shape {
        match split_type(name) {
            ("A", _) => self.a.clone(),
            ("B", _) => self.b.clone(),
            ("N" | "S" | "O", _) => self.read(self.family),
            ("dyn", _) => Shape::Any,
            ("nothing", _) => Shape::Nothing,
            ("bool", _) => Shape::Bool,
            ("int", _) => Shape::Int,
            ("uint", _) => Shape::Uint,
            ("double", _) => Shape::Double,
            ("number", _) => Shape::Number,
            ("string", _) => Shape::Text,
            ("bytes", _) => Shape::Bytes,
            ("timestamp", _) => Shape::Timestamp,
            ("duration", _) => Shape::Duration,
            ("measurement", _) => {
                Shape::Record(rule_facts::metrics::FIELDS.map(|field| (field.to_owned(), Shape::Double)).into(), Vec::new())
            }
            ("list", inner) => Shape::list(self.read(inner)),
            ("optional", inner) => Shape::optional(self.read(inner)),
            ("map", inner) => {
                inner.split_once(',').map_or(Shape::Any, |(key, value)| Shape::map(self.read(key), self.read(value)))
            }
            (other, _) => Shape::Named(other),
        }
    }
}

/// Splits `list<A>` into `list` and `A`.
fn split_type(name: &'static str) -> (&'static str, &'static str) {
    name.strip_suffix('>').and_then(|name| name.split_once('<')).unwrap_or((name, ""))
}
