//! What is read from the modules' syntax trees: the names of rules, the functions that are called, and the parts of an expression.

use std::collections::BTreeSet;

use regorus::unstable::{ArithOp, Expr, Literal, Module, Query, Ref, Rule, RuleHead, Span};

use crate::functions::count_arguments;

/// Tells the places of all modules apart.
pub(crate) type Place = (*const u8, usize);

pub(crate) fn locate(span: &Span) -> Place {
    (span.text().as_ptr(), span.text().len())
}

/// Lists the names of a module's rules, without its functions. Each has the parts before its first variable.
pub(crate) fn list_rules(module: &Module) -> impl Iterator<Item = Vec<&str>> {
    module.policy.iter().filter_map(|rule| match rule.as_ref() {
        Rule::Spec { head: RuleHead::Compr { refr, .. } | RuleHead::Set { refr, .. }, .. } => Some(read_fixed_path(refr).0),
        Rule::Default { refr, args, .. } if args.is_empty() => Some(read_fixed_path(refr).0),
        _ => None,
    })
}

/// Also returns whether these are all parts.
fn read_fixed_path(expression: &Expr) -> (Vec<&str>, bool) {
    let (Expr::RefDot { refr, .. } | Expr::RefBrack { refr, .. }) = expression else { return (read_path(expression), true) };
    let is_computed = matches!(expression, Expr::RefBrack { index, .. } if !matches!(index.as_ref(), Expr::String { .. }));
    match read_fixed_path(refr) {
        (_, true) if !is_computed => (read_path(expression), true),
        (path, _) => (path, false),
    }
}

/// Fails at a call of a function that does not exist. The interpreter would notice it only when it comes to it.
pub(crate) fn check_calls(modules: &[Ref<Module>]) -> anyhow::Result<()> {
    let rules = || modules.iter().flat_map(|module| &module.policy);
    // Imports give a function many paths, so only the last part is compared.
    let mut defined: BTreeSet<&str> = rules().filter_map(|rule| read_head(rule).0.pop()).collect();
    defined.extend(modules.iter().flat_map(|module| &module.imports).filter_map(|it| Some(it.r#as.as_ref()?.text())));
    let mut pending: Vec<&Ref<Expr>> = rules().flat_map(|rule| list_rule_parts(rule)).collect();
    while let Some(expression) = pending.pop() {
        if let Expr::Call { fcn, span, .. } = expression.as_ref() {
            let path = read_path(fcn);
            let name = path.join(".");
            let is_built_in = name == "print" || count_arguments(&name).is_some();
            if !is_built_in && !path.last().is_some_and(|last| defined.contains(last)) {
                return Err(span.error(&format!("there is no function `{name}`")));
            }
        }
        pending.extend(list_parts(expression));
    }
    Ok(())
}

/// Whether this does more than give a name to a value, as `wait_seconds := 30` does.
pub(crate) fn has_conditions(rule: &Rule) -> bool {
    match rule {
        Rule::Spec { head: RuleHead::Compr { assign: Some(_), .. }, bodies, .. } => !bodies.is_empty(),
        Rule::Spec { .. } => true,
        Rule::Default { .. } => false,
    }
}

/// Returns an expression as its rule writes it.
pub(crate) fn spell(expression: &Expr) -> String {
    let text = expression.span().text();
    match expression {
        Expr::String { .. } => format!("\"{text}\""),
        Expr::RawString { .. } => format!("{text:?}"),
        // The text of an operation lacks the quote with which it begins or ends.
        Expr::ArithExpr { lhs, op, rhs, .. } => {
            let spell_operand = |operand: &Expr| match operand {
                Expr::ArithExpr { .. } => format!("({})", spell(operand)),
                _ => spell(operand),
            };
            format!("{} {} {}", spell_operand(lhs), spell_arithmetic(op), spell_operand(rhs))
        }
        _ => Vec::from_iter(text.split_whitespace()).join(" "),
    }
}

pub(crate) fn spell_arithmetic(operator: &ArithOp) -> &'static str {
    match operator {
        ArithOp::Add => "+",
        ArithOp::Sub => "-",
        ArithOp::Mul => "*",
        ArithOp::Div => "/",
        ArithOp::Mod => "%",
    }
}

/// Returns a rule's path, and whether it is a function.
pub(crate) fn read_head(rule: &Rule) -> (Vec<&str>, bool) {
    match rule {
        Rule::Spec { head: RuleHead::Func { refr, .. }, .. } => (read_path(refr), true),
        Rule::Spec { head: RuleHead::Compr { refr, .. } | RuleHead::Set { refr, .. }, .. } => (read_path(refr), false),
        Rule::Default { refr, args, .. } => (read_path(refr), !args.is_empty()),
    }
}

pub(crate) fn is_reference(expression: &Expr) -> bool {
    matches!(expression, Expr::Var { .. } | Expr::RefDot { .. } | Expr::RefBrack { .. })
}

pub(crate) fn count_parameters(rule: &Rule) -> usize {
    match rule {
        Rule::Spec { head: RuleHead::Func { args, .. }, .. } | Rule::Default { args, .. } => args.len(),
        Rule::Spec { .. } => 0,
    }
}

/// Returns the parts of `a.b["c"]`, without an index that is not a text.
pub(crate) fn read_path(expression: &Expr) -> Vec<&str> {
    match expression {
        Expr::Var { span, .. } => vec![span.text()],
        Expr::RefDot { refr, field, .. } => [read_path(refr), vec![field.0.text()]].concat(),
        Expr::RefBrack { refr, index, .. } => match index.as_ref() {
            Expr::String { span, .. } => [read_path(refr), vec![span.text()]].concat(),
            _ => read_path(refr),
        },
        _ => Vec::new(),
    }
}

pub(crate) fn list_rule_parts(rule: &Rule) -> Vec<&Ref<Expr>> {
    let Rule::Spec { head, bodies, .. } = rule else { return Vec::new() };
    let mut parts = list_head_parts(head);
    for body in bodies {
        parts.extend(body.assign.iter().map(|assign| &assign.value));
        parts.extend(list_query_parts(&body.query));
    }
    parts
}

fn list_head_parts(head: &RuleHead) -> Vec<&Ref<Expr>> {
    match head {
        RuleHead::Set { refr, key, .. } => key.iter().chain([refr]).collect(),
        RuleHead::Compr { refr, assign, .. } | RuleHead::Func { refr, assign, .. } => {
            assign.iter().map(|assign| &assign.value).chain([refr]).collect()
        }
    }
}

fn list_query_parts(query: &Query) -> Vec<&Ref<Expr>> {
    let parts = query.stmts.iter().flat_map(|statement| match &statement.literal {
        Literal::SomeVars { .. } => Vec::new(),
        Literal::SomeIn { collection: part, .. }
        | Literal::Expr { expr: part, .. }
        | Literal::NotExpr { expr: part, .. } => {
            vec![part]
        }
        Literal::Every { domain, query, .. } => [vec![domain], list_query_parts(query)].concat(),
    });
    let replacements = query.stmts.iter().flat_map(|statement| &statement.with_mods).map(|with| &with.r#as);
    parts.chain(replacements).collect()
}

pub(crate) fn list_parts(expression: &Expr) -> Vec<&Ref<Expr>> {
    match expression {
        Expr::Array { items, .. } | Expr::Set { items, .. } | Expr::Call { params: items, .. } => items.iter().collect(),
        Expr::Object { fields, .. } => fields.iter().flat_map(|(_, key, value)| [key, value]).collect(),
        Expr::ArrayCompr { term, query, .. } | Expr::SetCompr { term, query, .. } => {
            [vec![term], list_query_parts(query)].concat()
        }
        Expr::ObjectCompr { key, value, query, .. } => [vec![key, value], list_query_parts(query)].concat(),
        Expr::UnaryExpr { expr: part, .. } | Expr::RefDot { refr: part, .. } => vec![part],
        Expr::RefBrack { refr: lhs, index: rhs, .. }
        | Expr::BinExpr { lhs, rhs, .. }
        | Expr::BoolExpr { lhs, rhs, .. }
        | Expr::ArithExpr { lhs, rhs, .. }
        | Expr::AssignExpr { lhs, rhs, .. } => vec![lhs, rhs],
        Expr::Membership { key, value, collection, .. } => key.iter().chain([value, collection]).collect(),
        _ => Vec::new(),
    }
}
