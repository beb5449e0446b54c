//! Reports the comparisons and the negations whose result does not depend on what their author meant.

use regorus::unstable::{BoolOp, Expr, Span};
use rule_facts::comparison::{Comparison, Conflict, Language, Operand, Value};
use rule_facts::schema::Form;

use super::absence::ANSWER;
use super::findings::Excuse;
use super::shape::{Known, Shape};
use super::walk::Walk;
use crate::functions::count_arguments;
use crate::syntax::{is_reference, list_parts, read_path, spell, spell_arithmetic};

/// The words that are false in YAML 1.1, and texts in YAML 1.2. Tools differ in which of the two they read.
const FALSE_WORDS: [&str; 4] = ["false", "n", "no", "off"];
const TRUE_WORDS: [&str; 4] = ["true", "y", "yes", "on"];

/// Stands for the operator of an index, which is compared with the keys of its collection.
const KEY_OF: &str = "key of";

impl<'a> Walk<'a> {
    /// Checks a statement that is not negated.
    pub(super) fn check_condition(&mut self, expression: &'a Expr, known: &Known<'a>) {
        match (expression, &list_parts(expression)[..]) {
            (Expr::Call { .. }, [argument]) if name_built_in(expression).is_some_and(|name| name.starts_with("is_")) => {
                self.frame.body.tests_type = true;
                if matches!(argument.as_ref(), Expr::Var { .. }) {
                    self.bind(argument, Known::any());
                }
            }
            (Expr::BoolExpr { op: BoolOp::Eq, span, .. }, [left, right]) => {
                let is_count = name_built_in(left).is_some_and(|name| name == "count");
                // A silent member has no problems to count, and a rule about that is meant for the others.
                let counts_problems = is_count && known.absence.readings.iter().any(|reading| *reading.id.1 == *ANSWER);
                if !counts_problems && spell(right) == if is_count { "0" } else { "\"\"" } {
                    self.check_test_for_empty(span, &known.absence);
                }
            }
            (Expr::BoolExpr { op: BoolOp::Ne, .. }, [left, right]) if is_reference(left) && is_blank(right) => {
                self.note_presence_test(&known.absence.clone().into_result());
            }
            _ if is_reference(expression) => self.note_presence_test(&known.absence),
            _ => {}
        }
        self.check_word(expression, known, &FALSE_WORDS);
        self.require(&known.absence);
    }

    pub(super) fn check_negation(&mut self, span: &Span, expression: &Expr, known: Known<'a>) {
        self.check_word(expression, &known, &FALSE_WORDS);
        let (source, function) = (spell(expression), name_built_in(expression));
        // Without its arguments, a negated call is undefined, and not true.
        let may_be_absent = known.absence.is_possible && function.as_ref().is_none_or(|name| name == "max" || name == "min");
        // The types that have an empty value, which other languages take for false.
        let meant = match &known.shapes[..] {
            _ if may_be_absent || self.frame.is_overloaded => None,
            [Shape::Leaf(Value::Number(_))] => Some(format!("{source} == 0")),
            [Shape::Leaf(Value::Text(Form::Plain | Form::Label | Form::Name)), ..]
                if known.shapes.iter().all(|it| it.describe() == Some("a text")) =>
            {
                Some(format!("{source} == \"\""))
            }
            [Shape::Array(_) | Shape::Set(_) | Shape::Map(_) | Shape::Labels(_), ..] if !known.is_open() => {
                Some(format!("count({source}) == 0"))
            }
            _ => None,
        };
        if function.is_some_and(|name| name == "walk") {
            self.findings.report(span, "`not walk(…)` is not supported; put the call into a rule, and negate that rule");
        } else if meant.is_some() {
            let message = format!("`{source}` is never false or absent, so its negation is never true");
            self.findings.report_unless(Excuse::OtherWalk, span, Conflict::new(message, meant));
        } else if matches!(expression, Expr::Var { .. }) {
            self.clear(span, &known);
        }
        if let Expr::RefDot { refr, field, .. } = expression
            && field.0.text() == ANSWER
        {
            self.frame.body.absent.push((spell(refr).into(), ANSWER.into()));
        }
        self.negate(span, known.absence, is_reference(expression));
    }

    /// Reports a text such as `yes` where a rule needs true or false. Returns whether there is one.
    fn check_word(&mut self, expression: &Expr, known: &Known<'_>, words: &[&str]) -> bool {
        let found = known.shapes.iter().find_map(|shape| match shape {
            Shape::Leaf(Value::FixedText(text)) if words.contains(&text.to_ascii_lowercase().as_str()) => Some(text),
            _ => None,
        });
        let Some(text) = found.filter(|_| !matches!(expression, Expr::String { .. })) else { return false };
        let meant = FALSE_WORDS.iter().all(|word| !word.eq_ignore_ascii_case(text));
        let message =
            format!("`{}` can be the text {text:?}, which is not {meant}; write `{meant}` in its place", spell(expression));
        self.findings.report(expression.span(), message);
        true
    }

    /// Checks an operator that compares, adds or subtracts.
    pub(super) fn check_comparison(&mut self, expression: &Expr, operands: &[Known<'a>]) {
        let (&[left, right], [left_known, right_known]) = (&list_parts(expression)[..], operands) else { return };
        let operator = match expression {
            Expr::ArithExpr { op, .. } => spell_arithmetic(op),
            Expr::BoolExpr { op: BoolOp::Lt, .. } => "<",
            Expr::BoolExpr { op: BoolOp::Le, .. } => "<=",
            Expr::BoolExpr { op: BoolOp::Gt, .. } => ">",
            Expr::BoolExpr { op: BoolOp::Ge, .. } => ">=",
            Expr::BoolExpr { op: BoolOp::Ne, .. } => "!=",
            Expr::Membership { .. } => "in",
            _ => "==",
        };
        match operator {
            "*" | "/" | "%" => {}
            "in" => {
                self.check_key_for_value(expression.span(), left_known, right, right_known);
                let (_, elements) = self.list_entries(right, right_known);
                self.compare(expression.span(), (left, left_known), operator, (right, &elements));
            }
            _ => self.compare(expression.span(), (left, left_known), operator, (right, right_known)),
        }
    }

    /// `in` looks at the values of an object, and CEL's at the keys.
    fn check_key_for_value(&mut self, span: &Span, key: &Known<'_>, source: &Expr, owner: &Known<'_>) {
        let [Shape::Leaf(Value::FixedText(key))] = &key.shapes[..] else { return };
        let source = spell(source);
        let meant = match owner.shapes[..] {
            [Shape::Leaf(Value::Record(record))] if record.find(key).is_some() => format!("`{source}.{key}`"),
            [Shape::Labels(_)] => format!("`{source}[{key:?}]` for a key, or `{source}[_] == {key:?}` for a value"),
            _ => return,
        };
        self.findings.report(span, format!("`in` looks at the values of an object, and not at its keys; write {meant}"));
    }

    /// Checks that the two sets of `&` or `-` can have an element in common.
    pub(super) fn check_shared_elements(&mut self, expression: &Expr, operands: &[Known<'a>]) {
        if let (&[left, right], [left_known, right_known]) = (&list_parts(expression)[..], operands) {
            self.compare_elements(expression.span(), (left, left_known), (right, right_known));
        }
    }

    fn compare_elements(&mut self, span: &Span, left: (&Expr, &Known<'a>), right: (&Expr, &Known<'a>)) {
        let [left, right] = [left, right].map(|(source, known)| (format!("{}[_]", spell(source)), known.list_elements()));
        let (left, right) = ((left.0, &left.1), (right.0, &right.1));
        if let Some(conflict) = self.find_conflict(left, "==", right) {
            self.findings.report(span, conflict.reason);
        }
    }

    /// Checks that a collection can have a key that is computed. `keys` are those that it has.
    pub(super) fn check_key(&mut self, source: &Expr, owner: &Known<'a>, index: &Expr, key: &Known<'a>, keys: Known<'a>) {
        let is_object = owner.shapes.iter().any(|shape| shape.describe() == Some("an object"));
        // An object may have other keys beside those for each choice.
        let keys = if is_object { Known::join([keys, Shape::TEXT.into()]) } else { keys };
        // A number finds the key of `data` that has its digits.
        let is_data = owner.shapes.iter().any(|shape| matches!(shape, Shape::Data(_)));
        let keys = if is_data { Known::join([keys, Shape::NUMBER.into()]) } else { keys };
        match self.find_conflict((spell(index), key), KEY_OF, (spell(source), &keys)) {
            Some(conflict) => self.findings.report_unless(Excuse::OtherWalk, index.span(), conflict),
            None => self.clear(index.span(), key),
        }
    }

    pub(super) fn compare(&mut self, span: &Span, left: (&Expr, &Known<'a>), operator: &str, right: (&Expr, &Known<'a>)) {
        let is_equality = matches!(operator, "==" | "!=" | "in");
        let is_truth = |known: &Known<'_>| !known.is_open() && known.list_values().iter().all(|it| *it == Value::Bool);
        for (one, other) in [(left, right), (right, left)] {
            if is_equality && is_truth(other.1) && self.check_word(one.0, one.1, &[FALSE_WORDS, TRUE_WORDS].concat()) {
                return;
            }
        }
        if operator == "!=" && (is_blank(left.0) || is_blank(right.0)) {
            return;
        }
        let are_lists = [left.1, right.1].iter().all(|known| known.list_values() == [Value::List]);
        match self.find_conflict((spell(left.0), left.1), operator, (spell(right.0), right.1)) {
            Some(conflict) => self.findings.report_unless(Excuse::OtherWalk, span, conflict),
            None if are_lists && matches!(operator, "==" | "!=") => self.compare_elements(span, left, right),
            None if is_equality && !left.1.is_open() => self.clear(span, right.1),
            None => {}
        }
    }

    fn find_conflict(&self, left: (String, &Known<'a>), operator: &str, right: (String, &Known<'a>)) -> Option<Conflict> {
        let (one, other) = (left.1, right.1);
        let [left, right] = [left, right].map(|(source, known)| Operand { source, values: known.list_values() });
        let comparison = Comparison::new(Language::Rego, &left, if operator == KEY_OF { "in" } else { operator }, &right);
        let is_equality = comparison.is_equality();
        // Each body of a function may try another way to compare its argument.
        if is_equality && self.frame.is_overloaded && !left.is_literal() && !right.is_literal() {
            return None;
        }
        // A setting may have one of several types, such as a number or "unlimited".
        let are_settings = one.is_fixed() && other.is_fixed();
        let may_differ = self.frame.body.tests_type || (is_equality && (are_settings || self.frame.is_overloaded));
        let mismatch = find_mismatch(one, other, comparison.is_order())
            .or_else(|| find_mismatch(other, one, comparison.is_order()).map(|[right, left]| [left, right]));
        let Some([left_type, right_type]) = mismatch.filter(|_| !may_differ) else { return comparison.find_conflict() };
        let (left_source, right_source) = (&left.source, &right.source);
        let message = match operator {
            "in" => format!("`{left_source}` is {left_type}, and each of `{right_source}` is {right_type}"),
            KEY_OF => format!("`{left_source}` is {left_type}, and each key of `{right_source}` is {right_type}"),
            _ if is_equality && one.is_fixed() => format!("`{right_source}` is never {left_type}, but {right_type}"),
            _ if is_equality => format!("`{left_source}` is never {right_type}, but {left_type}"),
            _ => format!("`{left_source}` is {left_type}, and `{right_source}` is {right_type}"),
        };
        Some(Conflict::new(message, comparison.suggest_conversion()))
    }
}

/// Whether `!=` with this side only tests if there is a value.
fn is_blank(side: &Expr) -> bool {
    matches!(spell(side).as_str(), "null" | "false" | "\"\"")
}

/// Returns two types that cannot be compared. For an order, one fact of the wrong type is enough: it has a result, but no meaning.
fn find_mismatch(one: &Known<'_>, other: &Known<'_>, is_order: bool) -> Option<[&'static str; 2]> {
    let lacks_match = |shape: &&Shape<'_>| other.shapes.iter().all(|it| it.describe() != shape.describe());
    let is_hopeless = one.shapes.iter().all(|shape| lacks_match(&shape));
    let shape = one.shapes.iter().filter(lacks_match).find(|shape| is_hopeless || (is_order && !shape.is_fixed()))?;
    (!one.is_open() && !other.is_open()).then_some([shape.describe()?, other.shapes.first()?.describe()?])
}

/// Returns the name of the built-in function that this calls.
fn name_built_in(expression: &Expr) -> Option<String> {
    let Expr::Call { fcn, .. } = expression else { return None };
    Some(read_path(fcn).join(".")).filter(|name| count_arguments(name).is_some())
}
