//! Finds what the expressions read.

use cel::common::ast::{EntryExpr, Expr, IdedExpr, LiteralValue, operators};
use rule_facts::description::Reads;
use runner_plugin::description::{Description, MetricUse};

use crate::{Cel, Check, Criterion, language};

const ORDERINGS: [&str; 4] = [operators::LESS, operators::LESS_EQUALS, operators::GREATER, operators::GREATER_EQUALS];

pub(crate) fn describe(settings: &Cel) -> Description {
    let mut reads = Reads::default();
    for (setting, expression) in list_expressions(settings) {
        // The check of the settings refuses an expression that cannot be parsed.
        if let Ok(parsed) = language::parse(expression) {
            visit(&parsed.tree, setting, &mut reads);
        }
    }
    reads.describe(!settings.checks.is_empty(), !settings.promotion.is_empty())
}

/// Lists each expression with the setting that has it.
fn list_expressions(settings: &Cel) -> Vec<(&'static str, &str)> {
    let mut expressions = Vec::new();
    let checks = settings.checks.iter().map(Check::rule).map(|rule| ("checks", rule));
    let criteria = settings.promotion.iter().map(Criterion::rule).map(|rule| ("promotion", rule));
    for (setting, rule) in checks.chain(criteria) {
        expressions.push((setting, rule.expression));
        expressions.extend(rule.message_expression.map(|expression| (setting, expression)));
    }
    for request in &settings.requests {
        let parts = request.path.iter().chain(request.query.values()).chain(&request.body);
        expressions.extend(parts.map(|expression| ("requests", expression.as_str())));
    }
    expressions.extend(settings.variables.iter().map(|variable| ("variables", variable.expression.as_str())));
    expressions
}

fn visit(tree: &IdedExpr, setting: &str, reads: &mut Reads) {
    let mut pending = vec![tree];
    while let Some(part) = pending.pop() {
        if let Some(metric) = read_metric_use(part) {
            reads.add_metric(MetricUse { setting: setting.to_owned(), in_check: setting == "checks", ..metric });
        }
        match &part.expr {
            Expr::Ident(name) => reads.add_name(name),
            Expr::Literal(LiteralValue::String(text)) => reads.add_text(text.inner()),
            Expr::Select(select) => {
                reads.add_name(&select.field);
                pending.push(&select.operand);
            }
            Expr::Call(call) => pending.extend(call.target.as_deref().into_iter().chain(&call.args)),
            Expr::Comprehension(all) => {
                pending.extend([&all.iter_range, &all.accu_init, &all.loop_cond, &all.loop_step, &all.result]);
            }
            Expr::List(list) => pending.extend(&list.elements),
            Expr::Map(map) => {
                for entry in &map.entries {
                    if let EntryExpr::MapEntry(entry) = &entry.expr {
                        pending.extend([&entry.key, &entry.value]);
                    }
                }
            }
            Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => {}
        }
    }
}

/// Reads `member.metric("NAME")`, a field of it, or the comparison of that field with a number.
fn read_metric_use(part: &IdedExpr) -> Option<MetricUse> {
    match &part.expr {
        Expr::Call(call) if ORDERINGS.contains(&call.func_name.as_str()) => {
            let [field, limit] = call.args.as_slice() else { return None };
            Some(MetricUse { limit: read_number(limit), ..read_metric_use(field)? })
        }
        Expr::Select(select) => Some(MetricUse { field: Some(select.field.clone()), ..read_metric_call(&select.operand)? }),
        _ => read_metric_call(part),
    }
}

fn read_metric_call(part: &IdedExpr) -> Option<MetricUse> {
    let Expr::Call(call) = &part.expr else { return None };
    match (call.func_name.as_str(), &call.args.last()?.expr) {
        ("metric", Expr::Literal(LiteralValue::String(name))) => {
            Some(MetricUse { name: name.inner().to_owned(), ..MetricUse::default() })
        }
        _ => None,
    }
}

fn read_number(part: &IdedExpr) -> Option<f64> {
    match &part.expr {
        Expr::Literal(LiteralValue::Int(number)) => Some(*number.inner() as f64),
        Expr::Literal(LiteralValue::UInt(number)) => Some(*number.inner() as f64),
        Expr::Literal(LiteralValue::Double(number)) => Some(*number.inner()),
        _ => None,
    }
}
