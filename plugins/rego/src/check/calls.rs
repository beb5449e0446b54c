//! Checks the calls of functions, and finds what they give.

use std::rc::Rc;

use regorus::unstable::{Expr, Ref, Span};
use rule_facts::comparison::{Language, STARTS_WITH, Value, describe_sorted_versions};
use rule_facts::schema::Form;
use rule_facts::units::{NANOSECONDS, Unit, describe_scale};

use super::absence::{Absence, FactId, LIST};
use super::shape::{Known, Shape};
use super::walk::{Purpose, Walk};
use crate::functions::{self, count_arguments};
use crate::rules::Definition;
use crate::syntax::{count_parameters, read_head, read_path, spell};

/// How much text of functions is walked for their calls. Without a limit, the check could take more time than a plugin has to load.
const BUDGET_BYTES: usize = 256 << 10;

/// What a trial of one of the [`PARSERS`] counts for. To compile a pattern takes as long as to walk this much text.
const TRIAL_BYTES: usize = 2 << 10;

const WEEKDAYS: Form =
    Form::Choice("time.weekday", &["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"]);

/// The functions that read a text of a certain form, each with the position of that text.
const PARSERS: [(&str, usize); 10] = [
    ("re_match", 0),
    ("regex.match", 0),
    ("regex.replace", 1),
    ("regex.split", 0),
    ("semver.compare", 0),
    ("semver.compare", 1),
    ("time.parse_duration_ns", 0),
    ("time.parse_rfc3339_ns", 0),
    ("units.parse", 0),
    ("units.parse_bytes", 0),
];

/// What each of the [`PARSERS`] takes for its other arguments.
const HARMLESS_ARGUMENT: &str = "1.0.0";

impl<'a> Walk<'a> {
    pub(super) fn visit_call(
        &mut self,
        span: &Span,
        function: &'a Expr,
        parts: &'a [Ref<Expr>],
        purpose: Purpose,
    ) -> Known<'a> {
        let path = read_path(function);
        let name = path.join(".");
        let Some(definitions) = self.find_function(&path) else { return Known::any() };
        let count = match definitions.first() {
            Some(first) => Some(count_parameters(first.rule)),
            None => count_arguments(&name).map(usize::from),
        };
        // One more argument takes the result.
        let (parts, output) = match (count, parts.split_last()) {
            (Some(count), Some((last, rest))) if rest.len() == count => (rest, Some(last)),
            _ => (parts, None),
        };
        let (arguments, absence) = self.visit_operands(&Vec::from_iter(parts), false);

        let result = if let Some(count) = count.filter(|count| *count != parts.len()) {
            self.findings.report(span, format!("`{name}` takes {count} arguments, not {}", parts.len()));
            Known::any()
        } else if definitions.is_empty() {
            self.try_literals(span, &name, parts);
            let result = self.apply_built_in(span, &name, parts, &arguments);
            result.with(if matches!(name.as_str(), "max" | "min") { Absence::POSSIBLE } else { Absence::NEVER })
        } else {
            self.spent += definitions.iter().map(|it| it.rule.span().text().len()).sum::<usize>();
            self.visit_definitions(&definitions, Some(&arguments), purpose)
        };
        let absence = absence.and(result.absence.clone());
        let Some(output) = output else { return result.with(absence) };
        if self.is_pattern(output) {
            self.bind(output, result);
        }
        Known::from(Shape::BOOL).with(absence)
    }

    /// Returns the definitions of a function of the modules, or none for a built-in function, whose name it may have.
    /// Returns `None` if it has definitions, and the budget is spent.
    fn find_function(&self, path: &[&'a str]) -> Option<Vec<&'a Definition<'a>>> {
        let (first, rest) = path.split_first()?;
        let path = [&self.frame.namespace.as_ref()?.resolve(first)[1..], rest].concat();
        let mut candidates =
            (1..=path.len()).filter_map(|end| Some((end, self.rules.definitions.get(&path[..end])?))).peekable();
        let is_meant = |end: usize, it: &Definition<'_>| read_head(it.rule) == (path[end - 1..].to_vec(), true);
        let may_search = self.spent < BUDGET_BYTES || candidates.peek().is_none();
        may_search.then(|| candidates.flat_map(|(end, all)| all.iter().filter(move |it| is_meant(end, it))).collect())
    }

    /// Calls a function with the text that the rule spells out, which may be malformed.
    fn try_literals(&mut self, span: &Span, name: &str, parts: &[Ref<Expr>]) {
        for (_, position) in PARSERS.iter().filter(|(parser, _)| *parser == name) {
            let (Expr::String { value, .. } | Expr::RawString { value, .. }) = parts[*position].as_ref() else { continue };
            // A repeated class of Unicode takes so long to compile that a few of them would keep the plugin from loading.
            if value.as_string().is_ok_and(|text| text.to_ascii_lowercase().contains(r"\p")) {
                continue;
            }
            self.spent += TRIAL_BYTES;
            let mut arguments = vec![regorus::Value::from(HARMLESS_ARGUMENT); parts.len()];
            arguments[*position] = value.clone();
            if self.spent < BUDGET_BYTES && !functions::accepts(span, name, parts, &arguments) {
                self.findings.report(parts[*position].span(), format!("`{name}` does not take {value}"));
            }
        }
    }

    fn apply_built_in(&mut self, span: &Span, name: &str, parts: &'a [Ref<Expr>], arguments: &[Known<'a>]) -> Known<'a> {
        let between = |least, most| Known::from(Shape::number(Unit::Between(least, most)));
        let array = |element: Known<'a>| Shape::Array(Rc::new(element));
        if matches!(name, "time.add_date" | "time.clock" | "time.date" | "time.format" | "time.weekday") {
            self.check_nanoseconds(name, &parts[0], &arguments[0]);
        }
        let shape = match (name, arguments) {
            ("object.get", [owner, key, default]) => {
                let found = self.get_from_object(&parts[0], owner, &parts[1], key);
                found.absence.readings.iter().for_each(|reading| self.note_test(reading.id.clone()));
                return Known::join([found, default.clone()]);
            }
            ("max" | "min", [collection]) => {
                if collection.list_elements().has_form(Form::Version) {
                    self.findings.report(span, describe_sorted_versions(Language::Rego));
                }
                return collection.list_elements();
            }
            ("abs" | "ceil" | "floor" | "round", [number]) => match &number.shapes[..] {
                [Shape::Leaf(Value::Number(unit))] => Shape::number(*unit),
                _ => Shape::NUMBER,
            },
            ("startswith", [text, start]) => {
                self.compare(span, (&parts[0], text), STARTS_WITH, (&parts[1], start));
                Shape::BOOL
            }
            ("sort" | "array.reverse" | "array.slice", [collection, ..]) => array(collection.list_elements()),
            ("array.concat", both) => array(Known::join(both.iter().map(Known::list_elements))),
            ("object.keys", [owner]) => Shape::Set(self.list_entries(&parts[0], owner).0.into()),
            ("split", [text, _]) if text.has_form(Form::Version) => array(Shape::text(Form::VersionPart).into()),
            ("split" | "regex.split" | "regex.find_n", _) => array(Shape::TEXT.into()),
            ("count", _) => {
                self.note_test(FactId(LIST, spell(&parts[0]).into()));
                Shape::number(Unit::COUNT)
            }
            ("semver.compare", _) => return between(-1, 1),
            ("units.parse" | "units.parse_bytes", _) => Shape::number(Unit::Bytes),
            ("time.now_ns" | "time.add_date" | "time.parse_ns" | "time.parse_rfc3339_ns", _) => {
                Shape::number(Unit::Instant(NANOSECONDS))
            }
            ("time.parse_duration_ns", _) => Shape::number(Unit::Duration(NANOSECONDS)),
            ("time.weekday", _) => Shape::text(WEEKDAYS),
            ("time.date", _) => Shape::Tuple([Shape::NUMBER.into(), between(1, 12), between(1, 31)].into()),
            ("time.clock", _) => Shape::Tuple([between(0, 23), between(0, 59), between(0, 59)].into()),
            ("indexof" | "product" | "strings.count" | "sum" | "to_number", _) => Shape::NUMBER,
            ("concat" | "format_int" | "json.marshal" | "lower" | "regex.replace" | "replace" | "sprintf", _)
            | ("substring" | "time.format" | "upper", _) => Shape::TEXT,
            ("contains" | "endswith", _) => Shape::BOOL,
            _ if name.starts_with("trim") => Shape::TEXT,
            _ if name.starts_with("is_") || name.ends_with("match") || name.ends_with("is_valid") => Shape::BOOL,
            _ => Shape::Any,
        };
        shape.into()
    }

    /// `key` is a key, or an array with the keys of a path.
    fn get_from_object(&mut self, source: &'a Expr, owner: &Known<'a>, index: &'a Expr, key: &Known<'a>) -> Known<'a> {
        match &key.shapes[..] {
            [Shape::Tuple(keys)] => {
                let places = if let Expr::Array { items, .. } = index { &items[..] } else { &[] };
                keys.iter().enumerate().fold(owner.clone(), |owner, (position, key)| {
                    self.look_up(source, owner, places.get(position).map_or(index, |place| place), key)
                })
            }
            shapes if shapes.iter().all(|shape| shape.describe() == Some("a text")) => {
                self.look_up(source, owner.clone(), index, key)
            }
            _ => Known::any(),
        }
    }

    /// The argument is a time, or an array that begins with one.
    fn check_nanoseconds(&mut self, name: &str, part: &Expr, argument: &Known<'a>) {
        let (part, time) = match (part, &argument.shapes[..]) {
            (Expr::Array { items, .. }, _) if !items.is_empty() => (items[0].as_ref(), argument.select_position(0)),
            (_, [Shape::Tuple(_)]) => (part, argument.select_position(0)),
            _ => (part, argument.clone()),
        };
        let given = match time.shapes[..] {
            [Shape::Leaf(Value::Number(Unit::Instant(scale)))] if scale != NANOSECONDS => describe_scale(scale),
            [Shape::Leaf(Value::Text(Form::Time))] => "a text",
            _ => return,
        };
        let message = format!("`{name}` takes nanoseconds, and `{}` gives it {given}", spell(part));
        self.findings.report(part.span(), format!("{message}; the time of the call is `time.now_ns()`"));
    }
}
