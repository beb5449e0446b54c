//! Finds the comparisons that cannot work, in either language, and writes what their author meant.

use std::fmt;
use std::rc::Rc;

use crate::schema::{Form, Record};
use crate::units::Unit;

mod conversions;
mod numbers;
mod texts;

/// The operator of a test whether the left text begins with the right one.
pub const STARTS_WITH: &str = "starts with";

/// What comes before the expression that a message suggests.
const SUGGESTION_START: &str = "; write `";

/// The language in which a message writes an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// CEL.
    Cel,
    /// Rego.
    Rego,
}

/// One thing that an expression may give.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// True or false.
    Bool,
    /// A text that is known only in a run.
    Text(Form),
    /// A text that the policy spells out.
    FixedText(Rc<str>),
    /// A number that is known only in a run.
    Number(Unit),
    /// A number that the policy spells out.
    FixedNumber(f64),
    /// An object of the facts.
    Record(&'static Record),
    /// A list or a set.
    List,
    /// What the function of this name makes of a text, such as a timestamp in CEL.
    Parsed(&'static str),
    /// Anything else.
    Other,
}

/// One side of a comparison.
#[derive(Debug)]
pub struct Operand {
    /// How the rule writes it.
    pub source: String,
    /// All that it may give. Behind `in`, these are the elements.
    pub values: Vec<Value>,
}

/// Two operands with `==`, `!=`, `in`, `<`, `<=`, `>`, `>=`, `+`, `-` or [`STARTS_WITH`].
#[derive(Clone, Copy, Debug)]
pub struct Comparison<'a> {
    language: Language,
    one: &'a Operand,
    operator: &'a str,
    other: &'a Operand,
    /// Whether `one` is the right operand. Each search looks at both orders, so that it need not name both.
    is_swapped: bool,
}

/// Why a comparison cannot work.
#[derive(Debug)]
pub struct Conflict {
    /// The beginning of a message.
    pub reason: String,
    /// The expression that its author is likely to have meant.
    pub meant: Option<String>,
}

impl Value {
    /// What stands for a value of which nothing is known.
    pub const ANY: [Self; 3] = [Self::Text(Form::Plain), Self::Number(Unit::Plain), Self::Other];

    /// Whether this is a text.
    pub fn is_text(&self) -> bool {
        matches!(self, Self::Text(_) | Self::FixedText(_))
    }

    /// Whether this is a number.
    pub fn is_number(&self) -> bool {
        matches!(self, Self::Number(_) | Self::FixedNumber(_))
    }
}

impl Operand {
    /// Whether the rule writes out a value here, or a list of values.
    pub fn is_literal(&self) -> bool {
        self.source
            .trim_start_matches(['[', '{', ' '])
            .starts_with(|first: char| first == '"' || first == '-' || first.is_ascii_digit())
    }

    fn list_forms(&self) -> impl Iterator<Item = Form> {
        self.values.iter().filter_map(|value| if let Value::Text(form) = value { Some(*form) } else { None })
    }

    fn list_fixed_texts(&self) -> impl Iterator<Item = &str> {
        self.values.iter().filter_map(|value| if let Value::FixedText(text) = value { Some(&**text) } else { None })
    }

    fn find_unit(&self) -> Option<Unit> {
        self.values.iter().find_map(|value| if let Value::Number(unit) = value { Some(*unit) } else { None })
    }

    /// Returns its text if the rule writes nothing else here.
    fn read_literal(&self) -> Option<&str> {
        self.list_fixed_texts().next().filter(|_| self.source.starts_with('"') && self.values.len() == 1)
    }
}

impl<'a> Comparison<'a> {
    /// Takes the parts in the order in which the rule has them.
    pub fn new(language: Language, left: &'a Operand, operator: &'a str, right: &'a Operand) -> Self {
        Self { language, one: left, operator, other: right, is_swapped: false }
    }

    /// Whether the operator asks which operand is greater.
    pub fn is_order(self) -> bool {
        self.operator.starts_with(['<', '>'])
    }

    /// Whether the operator asks whether the operands are equal.
    pub fn is_equality(self) -> bool {
        matches!(self.operator, "==" | "!=" | "in")
    }

    /// Returns why operands of the same type cannot be compared in this way.
    pub fn find_conflict(self) -> Option<Conflict> {
        let find = |it: Self| it.find_text_conflict().or_else(|| it.find_number_conflict());
        self.search_both_orders(find).or_else(|| self.find_record_conflict())
    }

    /// Returns the expression that was meant, for operands of different types.
    pub fn suggest_conversion(self) -> Option<String> {
        self.search_both_orders(Self::convert)
    }

    fn search_both_orders<T>(self, search: impl Fn(Self) -> Option<T>) -> Option<T> {
        search(self).or_else(|| search(Self { one: self.other, other: self.one, is_swapped: true, ..self }))
    }

    /// Writes the comparison with other operands.
    fn write(self, one: &str, other: &str) -> String {
        let (left, right) = if self.is_swapped { (other, one) } else { (one, other) };
        format!("{left} {} {right}", self.operator)
    }

    /// Writes a field of `one`, which behind `in` is that field of each element.
    fn write_field(self, field: &str) -> String {
        let source = &self.one.source;
        match (self.operator == "in" && self.is_swapped, self.language) {
            (true, Language::Cel) => format!("{source}.map(it, it.{field})"),
            (true, Language::Rego) => format!("{{it.{field} | some it in {source}}}"),
            (false, _) => format!("{source}.{field}"),
        }
    }

    fn find_record_conflict(self) -> Option<Conflict> {
        let list_records = |operand: &Operand| -> Option<Vec<&'static Record>> {
            operand.values.iter().map(|value| if let Value::Record(record) = value { Some(*record) } else { None }).collect()
        };
        let (left, right) = (list_records(self.one)?, list_records(self.other)?);
        if !self.is_equality() || left.iter().any(|record| right.contains(record)) {
            return None;
        }
        let pair = [left.first()?, right.first()?];
        let is_joining = [self.one, self.other].iter().any(|operand| operand.source.contains("joining"));
        // The member that joins has no id before it is added.
        let mut keys = ["id", "name"].into_iter().skip(is_joining.into());
        let key = keys.find(|key| pair.iter().all(|record| record.find(key).is_some()));
        let swapped = Self { one: self.other, is_swapped: true, ..self };
        let meant = key.map(|key| self.write(&self.write_field(key), &swapped.write_field(key)));
        Some(Conflict::new(format!("{} never equals {}, which has other fields", pair[0].name, pair[1].name), meant))
    }
}

impl Conflict {
    /// Takes its two fields.
    pub fn new(reason: impl Into<String>, meant: Option<String>) -> Self {
        // An expression that is not shown whole could not be pasted.
        Self { reason: reason.into(), meant: meant.filter(|meant| !meant.contains('…')) }
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)?;
        self.meant.iter().try_for_each(|meant| write!(f, "{SUGGESTION_START}{meant}`"))
    }
}

/// Negates the comparison that a message suggests for a negated one. Pasted without that, it would turn its rule around.
pub fn keep_negation(message: &mut String, language: Language) {
    let Some((reason, meant)) = message.strip_suffix('`').and_then(|it| it.split_once(SUGGESTION_START)) else { return };
    let meant = match (language, meant.strip_prefix("not ")) {
        // A single word stands for an operand, and not for the comparison.
        _ if meant.starts_with('"') && !meant.contains(' ') => return,
        (Language::Cel, _) => format!("!({meant})"),
        (Language::Rego, Some(positive)) => positive.to_owned(),
        (Language::Rego, None) => format!("not {meant}"),
    };
    *message = Conflict::new(reason, Some(meant)).to_string();
}

/// Returns the message for a function that sorts versions, or takes the highest or the lowest.
pub fn describe_sorted_versions(language: Language) -> String {
    let compare = match language {
        Language::Cel => "semver(a).compareTo(semver(b))",
        Language::Rego => "semver.compare(a, b)",
    };
    format!("{}; compare them with `{compare}`", texts::VERSIONS_AS_TEXTS)
}
