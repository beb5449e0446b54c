//! Checks the calls of functions and operators.

use cel::common::ast::{CallExpr, IdedExpr, operators as op};
use rule_facts::comparison::Conflict;

use super::literals::read_text;
use super::meanings;
use super::severity::{Known, Severity};
use super::shape::Shape;
use super::signature::Signature;
use super::walk::Walk;
use crate::{functions, language};

impl Walk<'_, '_> {
    pub(super) fn visit_call(&mut self, part: &IdedExpr, call: &CallExpr) -> Known {
        let (name, is_method) = functions::name_call(call);
        if let (op::INDEX | op::OPT_INDEX | op::OPT_SELECT, [operand, key]) = (name.as_str(), call.args.as_slice())
            && let Some(field) = read_text(key)
        {
            let known = self.visit_field(part.id, operand, field);
            return match known.shape {
                _ if name == op::INDEX => known,
                Shape::Optional(_) => Known::leniently(known.shape),
                shape => Known::leniently(Shape::optional(shape)),
            };
        }

        let signatures = Signature::list(&name);
        let namespace = call.target.as_ref().and_then(|target| self.spell_unbound(target)).filter(|it| !it.contains('.'));
        let is_grouped = namespace.as_deref().is_some_and(|it| language::is_type_name(it) || has_functions(it));
        if signatures.is_empty() || (is_method && is_grouped) {
            let spelling = namespace.map_or(name.clone(), |namespace| format!("{namespace}.{name}"));
            let severity = if is_grouped { Severity::Warning } else { Severity::Refusal };
            call.args.iter().filter(|_| is_grouped).for_each(|argument| drop(self.visit(argument)));
            return self.report(
                part.id,
                severity,
                format!("there is no function `{spelling}`: it is misspelt or unsupported"),
            );
        }

        let parts: Vec<&IdedExpr> = call.target.as_deref().filter(|_| is_method).into_iter().chain(&call.args).collect();
        let operands: Vec<Known> = parts.iter().map(|part| self.visit(part)).collect();
        let shapes: Vec<&Shape> = operands.iter().map(|operand| &operand.shape).collect();
        let result = signatures.iter().filter_map(|signature| signature.apply(is_method, &shapes)).reduce(Shape::join);
        let Some(shape) = result.filter(|_| !compares_with_null(&name, &shapes)) else {
            let message = describe_misfit(&name, &shapes, &signatures);
            let message = Conflict::new(message, meanings::suggest_conversion(&name, &parts, &shapes)).to_string();
            return self.report(part.id, Severity::of_misfit(&name, &operands), message);
        };
        self.check_literals(part, &name, &parts, &shapes);
        self.check_meanings(part, &name, &parts, &shapes);
        let shape = meanings::refine(&name, &shapes, shape);
        // One signature takes a list, and another an optional: an unknown operand may be either.
        let shape = if name == op::INDEX && shapes[0].is_unknown() { Shape::Any } else { shape };
        Known { shape, severity: Severity::of_result(&name, is_method, &operands) }
    }
}

/// Whether this is a group of functions, such as `math`.
fn has_functions(namespace: &str) -> bool {
    functions::list_signatures().any(|signature| signature.strip_prefix(namespace).is_some_and(|rest| rest.starts_with('.')))
}

/// What is absent is not null, so this comparison has always the same result.
fn compares_with_null(name: &str, shapes: &[&Shape]) -> bool {
    matches!((name, shapes), (op::EQUALS | op::NOT_EQUALS, [left, right]) if !left.fits(right))
}

fn describe_misfit(name: &str, shapes: &[&Shape], signatures: &[Signature]) -> String {
    let exactly: Vec<String> = shapes.iter().map(|shape| shape.describe_exactly()).collect();
    let has = |is_wanted: fn(&Shape) -> bool| shapes.iter().any(|shape| is_wanted(shape));
    let hint = if has(|shape| *shape == Shape::Null) {
        "; test with `has()` or `hasValue()`"
    } else if name == "orValue" {
        "; the default must have the type of the value"
    } else if name == op::IN && shapes[1].fits(&Shape::Text) {
        "; see `contains()`"
    } else if has(|shape| matches!(shape, Shape::Optional(_))) {
        "; take an optional's value with `orValue()`"
    } else if has(|shape| matches!(shape, Shape::Named("semver" | "quantity"))) {
        "; see `isGreaterThan()` and `isLessThan()`"
    } else {
        ""
    };
    let text = match (name, exactly.as_slice()) {
        (op::LOGICAL_AND | op::LOGICAL_OR | op::LOGICAL_NOT | op::NOT_STRICTLY_FALSE | op::CONDITIONAL, _)
            if let Some(other) =
                shapes.iter().take(if name == op::CONDITIONAL { 1 } else { 2 }).find(|it| !it.fits(&Shape::Bool)) =>
        {
            format!("{} is not true or false", other.describe())
        }
        (op::LESS | op::LESS_EQUALS | op::GREATER | op::GREATER_EQUALS, [left, right]) if left == right => {
            format!("{left} has no `<` and no `>`")
        }
        (op::CONDITIONAL, [_, then, otherwise]) => format!("one branch gives {then}, and the other {otherwise}"),
        (op::EQUALS | op::NOT_EQUALS | op::LESS | op::LESS_EQUALS | op::GREATER | op::GREATER_EQUALS, [left, right]) => {
            format!("{left} is compared with {right}")
        }
        (op::ADD | op::SUBSTRACT | op::MULTIPLY | op::DIVIDE | op::MODULO, [left, right]) => {
            let helpers =
                if has(|shape| *shape == Shape::Timestamp) { "`duration()`" } else { "`string()`, `int()` and `double()`" };
            format!("{left} and {right} cannot be combined: see {helpers}")
        }
        (op::IN, [element, collection]) => format!("{element} is never in {collection}"),
        (op::INDEX | op::OPT_INDEX, [collection, key]) => format!("{key} is no index of {collection}"),
        (op::NEGATE, [operand]) => format!("{operand} cannot be negative"),
        _ => {
            let given = if exactly.is_empty() { "nothing".to_owned() } else { exactly.join(" and ") };
            let forms: Vec<String> = signatures.iter().map(Signature::describe).collect();
            format!("`{}` does not take {given}; write {}", functions::name_for_authors(name), forms.join(" or "))
        }
    };
    text + hint
}
