//! Follows what the facts stand for, such as versions and milliseconds, and reports the comparisons that disregard it.

use cel::common::ast::{Expr, IdedExpr, operators as op};
use rule_facts::comparison::{Comparison, Conflict, Language, Operand, STARTS_WITH, Value, describe_sorted_versions};
use rule_facts::schema::Form;
use rule_facts::units::{self, MILLISECONDS, SECONDS, Unit, describe_scale, write_conversion};

use super::literals::read_text;
use super::severity::Severity;
use super::shape::Shape;
use super::spelling::{spell, spell_operator};
use super::walk::Walk;

/// The getters of a timestamp that count from 0, or whose end is easy to miss.
const RANGES: [(&str, i64, i64); 6] = [
    ("getDate", 1, 31),
    ("getDayOfMonth", 0, 30),
    ("getDayOfWeek", 0, 6),
    ("getHours", 0, 23),
    ("getMinutes", 0, 59),
    ("getMonth", 0, 11),
];

impl Walk<'_, '_> {
    /// `parts` and `shapes` are those of the operands, which fit a signature.
    pub(super) fn check_meanings(&mut self, call: &IdedExpr, name: &str, parts: &[&IdedExpr], shapes: &[&Shape]) {
        let is_sort = |part: &IdedExpr| matches!(&part.expr, Expr::Call(call) if call.func_name == "sort");
        let message = match (name, parts, shapes) {
            ("max" | "min" | "isSorted", _, [list]) | ("@sortByAssociatedKeys", _, [_, list]) if has_versions(list) => {
                Some(describe_sorted_versions(Language::Cel))
            }
            ("first" | "last" | op::INDEX, [list, ..], _) if is_sort(list) && has_versions(shapes[0]) => {
                Some(describe_sorted_versions(Language::Cel))
            }
            _ if loses_fraction(name, shapes) => {
                Some("a division of whole numbers drops its fraction; divide as in `double(a) / double(b)`".to_owned())
            }
            (op::LESS | op::LESS_EQUALS | op::GREATER_EQUALS, [value, limit], [shape, _])
                if let Some(message) = describe_idle_limit(value, shape, name, limit) =>
            {
                self.report(call.id, Severity::Doubt, message);
                None
            }
            ("timestamp", [number], [shape]) => match shape.list_values()[..] {
                [Value::Number(Unit::Instant(scale))] if scale != SECONDS => {
                    let source = spell(number);
                    let message = format!("`timestamp` takes seconds, and `{source}` is in {}", describe_scale(scale));
                    Some(format!("{message}; write `timestamp({})`", write_conversion(&source, scale, SECONDS)))
                }
                _ => None,
            },
            // What was meant for two elements would not do for their lists.
            (_, _, [Shape::List(_), Shape::List(_)]) => find_conflict(name, parts, shapes).map(|conflict| conflict.reason),
            _ => find_conflict(name, parts, shapes).map(|conflict| conflict.to_string()),
        };
        if let Some(message) = message {
            let is_refused = matches!(name, op::EQUALS | op::NOT_EQUALS | op::IN)
                && (is_wrong_word(parts[0], shapes[0], parts[1]) || is_wrong_word(parts[1], shapes[1], parts[0]));
            self.report(call.id, if is_refused { Severity::Refusal } else { Severity::Warning }, message);
        }
    }
}

fn find_conflict(name: &str, parts: &[&IdedExpr], shapes: &[&Shape]) -> Option<Conflict> {
    let (left, operator, right) = read_comparison(name, parts, shapes)?;
    Comparison::new(Language::Cel, &left, operator, &right).find_conflict()
}

/// Returns the expression that was meant, for a comparison whose operands have different types.
pub(super) fn suggest_conversion(name: &str, parts: &[&IdedExpr], shapes: &[&Shape]) -> Option<String> {
    let (left, operator, right) =
        read_comparison(name, parts, shapes).filter(|(_, it, _)| !["+", "-", STARTS_WITH].contains(it))?;
    let are_lists = matches!(shapes, [Shape::List(_), Shape::List(_)]);
    Comparison::new(Language::Cel, &left, operator, &right).suggest_conversion().filter(|_| !are_lists)
}

/// Adds to the shape of a call's result what its signature cannot say.
pub(super) fn refine(name: &str, operands: &[&Shape], result: Shape) -> Shape {
    let number = |unit| Shape::scalar(Value::Number(unit));
    match (name, operands) {
        (op::INDEX, [Shape::List(_), _]) => result.pick(),
        (op::DIVIDE, [dividend, divisor]) if result == Shape::Int && !is_conversion(dividend, divisor) => {
            number(Unit::Quotient)
        }
        (op::ADD | op::SUBSTRACT | op::MULTIPLY | op::DIVIDE, [left, right]) if result == Shape::Int => {
            Shape::scalar(units::compute(&left.list_values(), spell_operator(name).unwrap_or(name), &right.list_values()))
        }
        ("max" | "min" | "math.@max" | "math.@min", [Shape::List(element)]) if matches!(**element, Shape::Scalar(_)) => {
            (**element).clone()
        }
        ("sort", [list @ Shape::List(element)]) if matches!(**element, Shape::Scalar(_)) => (*list).clone(),
        ("split", [text, ..]) if text.list_values().contains(&Value::Text(Form::Version)) => {
            Shape::list(Shape::scalar(Value::Text(Form::VersionPart)))
        }
        ("int", [Shape::Timestamp]) => number(Unit::Instant(SECONDS)),
        ("getSeconds", [Shape::Duration]) => number(Unit::Duration(SECONDS)),
        ("getMilliseconds", [Shape::Duration]) => number(Unit::Duration(MILLISECONDS)),
        ("size", _) => number(Unit::COUNT),
        ("compareTo", _) => number(Unit::Between(-1, 1)),
        (_, [Shape::Timestamp, ..]) if let Some((_, least, most)) = RANGES.iter().find(|(getter, ..)| *getter == name) => {
            number(Unit::Between(*least, *most))
        }
        _ => result,
    }
}

/// Returns the operands and the operator by which a call compares two values, or the elements of lists.
fn read_comparison<'a>(name: &'a str, parts: &[&IdedExpr], shapes: &[&Shape]) -> Option<(Operand, &'a str, Operand)> {
    let (&[left, right], &[left_shape, right_shape]) = (parts, shapes) else { return None };
    let whole = |part, shape: &Shape| Operand { source: spell(part), values: shape.list_values() };
    let element = |part, shape: &Shape| Operand { source: format!("{}[…]", spell(part)), values: shape.list_values() };
    Some(match (name, left_shape, right_shape) {
        (op::IN, _, Shape::List(inner) | Shape::Map(inner, ..)) => (whole(left, left_shape), "in", whole(right, inner)),
        ("indexOf" | "lastIndexOf" | "includes", Shape::List(inner), _) => {
            (whole(right, right_shape), "in", whole(left, inner))
        }
        (op::INDEX | op::OPT_INDEX, Shape::Map(key, ..), Shape::Scalar(_)) => {
            // A map may have other keys beside those for each choice.
            (whole(right, right_shape), "in", whole(left, &(**key).clone().join(Shape::Text)))
        }
        (op::EQUALS | op::NOT_EQUALS, Shape::Optional(one), Shape::Optional(other)) => {
            (element(left, one), "==", element(right, other))
        }
        (
            op::EQUALS | op::NOT_EQUALS | "sets.contains" | "sets.equivalent" | "sets.intersects",
            Shape::List(one),
            Shape::List(other),
        ) => (element(left, one), "==", element(right, other)),
        (op::IN, ..) => return None,
        ("startsWith", ..) => (whole(left, left_shape), STARTS_WITH, whole(right, right_shape)),
        _ => {
            let operator = spell_operator(name).filter(|it| !matches!(*it, "&&" | "||" | "*" | "/" | "%"))?;
            (whole(left, left_shape), operator, whole(right, right_shape))
        }
    })
}

/// Whether a division is likely to give another unit. A size that is divided by more than a gibibyte gives a share of a quota.
fn is_conversion(dividend: &Shape, divisor: &Shape) -> bool {
    let is_size = dividend.list_values() == [Value::Number(Unit::Bytes)];
    matches!(divisor.list_values()[..], [Value::FixedNumber(number)] if !is_size || number <= f64::from(1 << 30))
}

/// Whether a quotient of whole numbers is used as a share.
fn loses_fraction(name: &str, operands: &[&Shape]) -> bool {
    let has = |value| operands.iter().any(|shape| shape.list_values() == [Value::clone(value)]);
    let is_share = match name {
        "double" => true,
        op::MULTIPLY => has(&Value::FixedNumber(100.0)),
        _ => spell_operator(name).is_some() && operands.contains(&&Shape::Double),
    };
    is_share && has(&Value::Number(Unit::Quotient))
}

/// Reports a limit that every value is within. An expression says what is allowed, so it then refuses nothing.
fn describe_idle_limit(value: &IdedExpr, shape: &Shape, operator: &str, limit: &IdedExpr) -> Option<String> {
    let [Value::Number(Unit::Between(least, most))] = shape.list_values()[..] else { return None };
    let (source, limit) = (spell(value), spell(limit).parse::<i64>().ok()?);
    let is_of_clock = source.contains("getHours") || source.contains("getMinutes");
    // The hours up to 24 and the days from 0 are the natural ends of a window.
    let is_idle = match operator {
        op::GREATER_EQUALS => limit <= least && !source.contains(".get") && !source.contains("size("),
        _ => limit > most && !is_of_clock,
    };
    let range = if most == i64::MAX { format!("at least {least}") } else { format!("from {least} to {most}") };
    is_idle.then(|| format!("`{source}` is always {range}, so this is always true"))
}

fn has_versions(list: &Shape) -> bool {
    matches!(list, Shape::List(element) if element.list_values().contains(&Value::Text(Form::Version)))
}

/// Whether a field of `change` is compared with a word that it never is, both written out. Every release refuses that.
fn is_wrong_word(field: &IdedExpr, shape: &Shape, values: &IdedExpr) -> bool {
    let is_of_change = matches!(&field.expr, Expr::Select(it) if it.operand.expr == Expr::Ident("change".to_owned()));
    let [Value::Text(form @ Form::Choice(..))] = shape.list_values()[..] else { return false };
    let values = if let Expr::List(list) = &values.expr { &list.elements[..] } else { std::slice::from_ref(values) };
    is_of_change && values.iter().filter_map(read_text).any(|text| !form.admits(text))
}
