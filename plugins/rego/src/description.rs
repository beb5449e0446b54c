//! Finds what the modules read.

use regorus::unstable::{BoolOp, Expr, Module, Ref, Rule, RuleHead};
use rule_facts::description::Reads;
use runner_plugin::description::{Description, MetricUse};

use crate::rules::RuleKind;
use crate::syntax::{list_parts, list_rule_parts, read_path};

/// `asked` has the kinds of the rules that runner asks.
pub(crate) fn describe(modules: &[Ref<Module>], asked: &[RuleKind]) -> Description {
    let mut pending: Vec<&Ref<Expr>> = Vec::new();
    for module in modules {
        pending.extend(module.imports.iter().map(|import| &import.refr));
        for rule in &module.policy {
            pending.extend(list_rule_parts(rule));
            match rule.as_ref() {
                Rule::Spec { head: RuleHead::Func { args, .. }, .. } => pending.extend(args),
                Rule::Default { value, .. } => pending.push(value),
                Rule::Spec { .. } => {}
            }
        }
    }

    let mut reads = Reads::default();
    while let Some(part) = pending.pop() {
        if let Some(metric) = read_metric_use(part) {
            reads.add_metric(metric);
        }
        match part.as_ref() {
            Expr::Var { span, .. } => reads.add_name(span.text()),
            Expr::RefDot { field, .. } => reads.add_name(field.0.text()),
            Expr::String { span, .. } | Expr::RawString { span, .. } => reads.add_text(span.text()),
            Expr::Call { fcn, .. } => pending.push(fcn),
            _ => {}
        }
        pending.extend(list_parts(part));
    }
    let has_checks = asked.iter().any(|kind| !kind.is_for_promotion());
    reads.describe(has_checks, asked.iter().any(|kind| kind.is_for_promotion()))
}

/// Reads `runner.metric(member, "NAME")`, a field of it, or the comparison of that field with a number.
fn read_metric_use(part: &Expr) -> Option<MetricUse> {
    match part {
        Expr::BoolExpr { op: BoolOp::Lt | BoolOp::Le | BoolOp::Gt | BoolOp::Ge, lhs, rhs, .. } => {
            Some(MetricUse { limit: read_number(rhs), ..read_metric_use(lhs)? })
        }
        Expr::RefDot { refr, field, .. } => {
            Some(MetricUse { field: Some(field.0.text().to_owned()), ..read_metric_call(refr)? })
        }
        _ => read_metric_call(part),
    }
}

fn read_metric_call(part: &Expr) -> Option<MetricUse> {
    let Expr::Call { fcn, params, .. } = part else { return None };
    if read_path(fcn) != ["runner", "metric"] {
        return None;
    }
    let Expr::String { span, .. } = params.get(1)?.as_ref() else { return None };
    Some(MetricUse { name: span.text().to_owned(), setting: "modules".to_owned(), ..MetricUse::default() })
}

fn read_number(part: &Expr) -> Option<f64> {
    let Expr::Number { span, .. } = part else { return None };
    span.text().parse().ok()
}
