//! Writes the expression that was meant where the operands have different types. Writes none that would fail, or be a guess.

use super::{Comparison, Language, Operand, Value};
use crate::schema::Form;
use crate::units::{NANOSECONDS, SECONDS, Unit, write_conversion};

/// A text with this many hexadecimal digits is an id, and no name.
const MIN_ID_DIGITS: usize = 12;

impl Comparison<'_> {
    pub(super) fn convert(self) -> Option<String> {
        let (one, other) = (&self.one.source, &self.other.source);
        Some(match (self.one.values.first()?, self.other.values.first()?) {
            (Value::Record(record), text) if text.is_text() => {
                let is_id = |text: &str| text.len() >= MIN_ID_DIGITS && Form::Id.admits(text);
                let by_id = *text == Value::Text(Form::Id) || self.other.list_fixed_texts().any(is_id);
                self.write(&self.write_field(record.find(if by_id { "id" } else { "name" })?.name), other)
            }
            _ if self.operator == "in" => return None,
            (Value::List, number) if number.is_number() => self.write(&self.call("size", "count", one), other),
            (Value::List, Value::Text(_) | Value::FixedText(_) | Value::Record(_)) if self.operator == "==" => {
                format!("{other} in {one}")
            }
            (Value::Text(Form::Version), number) if number.is_number() => {
                if self.is_order() {
                    self.write_for_versions()?
                } else {
                    self.suggest_for_form(Form::Version)?
                }
            }
            (Value::Text(Form::Time), Value::Number(Unit::Instant(NANOSECONDS))) => self.write("time.now_ns()", other),
            (Value::Parsed("timestamp"), Value::Number(Unit::Instant(scale))) => {
                self.write(one, &format!("timestamp({})", write_conversion(other, *scale, SECONDS)))
            }
            (Value::Parsed("timestamp"), text) if text.is_text() => self.write(one, &self.write_time(self.other)?),
            (Value::Parsed("duration"), text) if text.is_text() => self.write(one, &self.write_duration(self.other)?),
            (Value::Number(unit), text) if text.is_text() => self.convert_text(*unit)?,
            (Value::Text(_), Value::FixedNumber(_)) => self.write(&self.write_number(self.one)?, other),
            (Value::Text(_), Value::Bool) if matches!(other.as_str(), "true" | "false") => {
                self.write(one, &format!("{other:?}"))
            }
            (Value::Bool, _) => self.write(one, self.other.read_literal().filter(|it| matches!(*it, "true" | "false"))?),
            _ => return None,
        })
    }

    /// `one` is a number, and `other` is a text.
    fn convert_text(self, unit: Unit) -> Option<String> {
        let (one, other) = (&self.one.source, self.other);
        let in_nanoseconds = |scale| write_conversion(one, scale, NANOSECONDS);
        let (one, other) = match (unit, self.language) {
            _ if other.read_literal().is_some_and(|text| text.parse::<f64>().is_ok()) => {
                (one.clone(), self.write_number(other))
            }
            (Unit::Bytes, _) => (one.clone(), self.write_size(other)),
            (Unit::Instant(scale), Language::Cel) => {
                (format!("timestamp({})", write_conversion(one, scale, SECONDS)), self.write_time(other))
            }
            (Unit::Instant(scale), Language::Rego) => (in_nanoseconds(scale), self.write_time(other)),
            (Unit::Duration(scale), Language::Cel) => {
                (format!("duration(string({}) + \"ns\")", in_nanoseconds(scale)), self.write_duration(other))
            }
            (Unit::Duration(scale), Language::Rego) => (in_nanoseconds(scale), self.write_duration(other)),
            _ => (one.clone(), self.write_number(other)),
        };
        Some(self.write(&one, &other?))
    }

    fn call(self, cel: &str, rego: &str, argument: &str) -> String {
        format!("{}({argument})", if self.language == Language::Cel { cel } else { rego })
    }

    pub(super) fn write_number(self, text: &Operand) -> Option<String> {
        let literal = text.read_literal().and_then(|text| text.parse::<f64>().ok()).map(|number| number.to_string());
        literal.or_else(|| text.is_like(|it| it.parse::<i64>().is_ok()).then(|| self.call("int", "to_number", &text.source)))
    }

    pub(super) fn write_size(self, text: &Operand) -> Option<String> {
        let is_size = |it: &str| {
            let units = ["", "k", "M", "G", "T", "Ki", "Mi", "Gi", "Ti"];
            let (number, unit) = it.split_at(it.find(char::is_alphabetic).unwrap_or(it.len()));
            match self.language {
                Language::Cel => number.parse::<u64>().is_ok() && units.contains(&unit),
                Language::Rego => {
                    let unit = unit.trim_end_matches(['B', 'b']);
                    number.parse::<f64>().is_ok() && units.iter().any(|known| known.eq_ignore_ascii_case(unit))
                }
            }
        };
        let end = if self.language == Language::Cel { ".asInteger()" } else { "" };
        text.is_like(is_size).then(|| self.call("quantity", "units.parse_bytes", &text.source) + end)
    }

    pub(super) fn write_time(self, text: &Operand) -> Option<String> {
        let is_date = |it: &str| it.split('-').map(str::len).eq([4, 2, 2]);
        let source = match text.read_literal().filter(|it| is_date(it)) {
            // A day is no moment: a time never equals it, and "up to" includes all of it.
            Some(_) if self.is_equality() => return None,
            Some(date) if self.operator == if self.is_swapped { ">=" } else { "<=" } => format!("\"{date}T23:59:59.999Z\""),
            Some(date) => format!("\"{date}T00:00:00Z\""),
            None if text.values == [Value::Text(Form::Time)] => text.source.clone(),
            None => {
                let is_time = |it: &str| it.split_once('T').is_some_and(|(date, rest)| is_date(date) && rest.len() > 8);
                text.is_like(is_time).then(|| text.source.clone())?
            }
        };
        Some(self.call("timestamp", "time.parse_rfc3339_ns", &source))
    }

    fn write_duration(self, text: &Operand) -> Option<String> {
        let is_duration = |it: &str| it.ends_with(['h', 'm', 's']) && it.chars().all(|it| "0123456789.hmsun".contains(it));
        text.is_like(is_duration).then(|| self.call("duration", "time.parse_duration_ns", &text.source))
    }

    pub(super) fn write_for_versions(self) -> Option<String> {
        // "Up to 3.5" includes 3.5.9, and "above 3.5" may or may not.
        let may_complete =
            matches!((self.operator, self.other.is_literal() != self.is_swapped), ("<" | ">=", true) | (">" | "<=", false));
        let spell = |operand: &Operand| {
            let number = Some(operand.source.as_str()).filter(|source| source.parse::<f64>().is_ok());
            let Some(text) = operand.read_literal().or(number) else {
                let is_exact = operand.values == [Value::Text(Form::Version)];
                let is_whole = |value: &Value| match value {
                    Value::FixedText(text) => Form::Version.admits(text.trim_start_matches('v')),
                    other => !matches!(other, Value::FixedNumber(_)),
                };
                return match self.language {
                    Language::Cel => Some(format!("{}{}", operand.source, if is_exact { "" } else { ", true" })),
                    Language::Rego => operand.values.iter().all(is_whole).then(|| operand.source.clone()),
                };
            };
            let missing_parts = 2_usize.saturating_sub(text.matches('.').count());
            (missing_parts == 0 || may_complete)
                .then(|| format!("\"{}{}\"", text.trim_start_matches('v'), ".0".repeat(missing_parts)))
        };
        let [left, right] = if self.is_swapped { [self.other, self.one] } else { [self.one, self.other] }.map(spell);
        Some(match self.language {
            Language::Cel => format!("semver({}).compareTo(semver({})) {} 0", left?, right?, self.operator),
            Language::Rego => format!("semver.compare({}, {}) {} 0", left?, right?, self.operator),
        })
    }
}

impl Operand {
    /// Whether each text that this may give can have the wanted form.
    fn is_like(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.list_fixed_texts().all(is_wanted)
            && self.list_forms().all(|form| matches!(form, Form::Plain | Form::Label | Form::VersionPart))
    }
}
