//! Checks the texts that an expression spells out: a date or a pattern may be malformed.

use cel::common::ast::{CallExpr, Expr, IdedExpr, LiteralValue, operators as op};

use super::severity::Severity;
use super::shape::Shape;
use super::walk::{Walk, select};
use crate::{functions, language};

/// The functions that read a text of a certain form.
const PARSERS: [&str; 7] = ["cidr", "duration", "ip", "quantity", "semver", "timestamp", "url"];

impl Walk<'_, '_> {
    /// `parts` and `shapes` are those of the operands, which fit a signature.
    pub(super) fn check_literals(&mut self, call: &IdedExpr, name: &str, parts: &[&IdedExpr], shapes: &[&Shape]) {
        let is_literal = |part: &&IdedExpr| matches!(part.expr, Expr::Literal(_));
        match (name, parts, shapes) {
            (op::IN, [key, _], [_, record @ Shape::Record(..)]) => {
                if let Some(Err(message)) = read_text(key).map(|field| select(record, field)) {
                    self.report(key.id, Severity::Warning, message);
                }
            }
            ("matches" | "find" | "findAll", [_, pattern, ..], _) => {
                if let Some(Err(message)) = read_text(pattern).map(functions::compile_pattern) {
                    self.report(pattern.id, Severity::Warning, message);
                }
            }
            ("containsIP", [_, text], _) if read_text(text).is_some() => self.try_call(call.id, "ip", None, &[text]),
            ("containsCIDR", [_, text], _) if read_text(text).is_some() => self.try_call(call.id, "cidr", None, &[text]),
            (_, [_, zone], _) if name.starts_with("get") && is_literal(zone) => {
                self.try_call(call.id, name, Some("time"), &[zone])
            }
            _ if PARSERS.contains(&name) && parts.iter().all(is_literal) => self.try_call(call.id, name, None, parts),
            _ => {}
        }
    }

    fn try_call(&mut self, id: u64, name: &str, target: Option<&str>, arguments: &[&IdedExpr]) {
        let target = target.map(|name| Box::new(IdedExpr { id, expr: Expr::Ident(name.to_owned()) }));
        let mut call = CallExpr { func_name: name.to_owned(), target, args: arguments.iter().copied().cloned().collect() };
        let evaluate = |call: &CallExpr| self.checker.context.resolve(&IdedExpr { id, expr: Expr::Call(call.clone()) });
        // Stored policies may have what the interpreter alone lets pass, such as `duration("1month")`.
        let severity = if evaluate(&call).is_ok() { Severity::Warning } else { Severity::Refusal };
        functions::redirect(&mut call);
        if let Err(error) = evaluate(&call) {
            self.report(id, severity, language::describe_error(&error));
        }
    }
}

pub(super) fn read_text(part: &IdedExpr) -> Option<&str> {
    if let Expr::Literal(LiteralValue::String(text)) = &part.expr { Some(text.inner()) } else { None }
}
