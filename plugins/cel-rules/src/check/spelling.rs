//! Writes a part of an expression for a message.

use cel::common::ast::{Expr, IdedExpr, LiteralValue, operators as op};

/// How many levels of a part a message shows.
const MAX_SHOWN_DEPTH: usize = 8;

pub(super) fn spell(part: &IdedExpr) -> String {
    spell_within(part, MAX_SHOWN_DEPTH)
}

/// Returns `<` for `_<_`, and so on for the other operators between two operands.
pub(super) fn spell_operator(function: &str) -> Option<&str> {
    let between = function.strip_prefix('_').and_then(|rest| rest.strip_suffix('_'));
    if function == op::IN { Some("in") } else { between.filter(|it| !it.contains(['_', '?'])) }
}

fn spell_within(part: &IdedExpr, depth: usize) -> String {
    let inner = |part: &IdedExpr| spell_within(part, depth - 1);
    let operand = |part: &IdedExpr| match &part.expr {
        Expr::Call(call) if spell_operator(&call.func_name).is_some() => format!("({})", inner(part)),
        _ => inner(part),
    };
    let list = |parts: &[IdedExpr]| Vec::from_iter(parts.iter().map(inner)).join(", ");
    match &part.expr {
        _ if depth == 0 => "…".to_owned(),
        Expr::Ident(name) => name.clone(),
        Expr::Literal(LiteralValue::String(text)) => format!("{:?}", text.inner()),
        Expr::Literal(LiteralValue::Int(number)) => number.inner().to_string(),
        Expr::Literal(LiteralValue::Double(number)) => format!("{:?}", number.inner()),
        Expr::Literal(LiteralValue::Boolean(value)) => value.inner().to_string(),
        Expr::Select(select) if !select.test => format!("{}.{}", operand(&select.operand), select.field),
        Expr::List(items) => format!("[{}]", list(&items.elements)),
        Expr::Call(call) => match (call.func_name.as_str(), &call.target, &call.args[..]) {
            (name, None, [left, right]) if let Some(sign) = spell_operator(name) => {
                format!("{} {sign} {}", operand(left), operand(right))
            }
            (op::LOGICAL_NOT, _, [value]) => format!("!{}", operand(value)),
            (op::INDEX, _, [owner, key]) => format!("{}[{}]", operand(owner), inner(key)),
            (op::OPT_INDEX, _, [owner, key]) => format!("{}[?{}]", operand(owner), inner(key)),
            (op::OPT_SELECT, _, [owner, key]) => format!("{}.?{}", operand(owner), inner(key).trim_matches('"')),
            (name, Some(target), arguments) => format!("{}.{name}({})", operand(target), list(arguments)),
            (name, None, arguments) if name.starts_with(char::is_alphabetic) => format!("{name}({})", list(arguments)),
            _ => "(…)".to_owned(),
        },
        Expr::Select(select) => format!("has({}.{})", operand(&select.operand), select.field),
        // The parser has expanded `filter` to `test ? result + [it] : result`, and `map` to `result + [value]`.
        Expr::Comprehension(all)
            if all.iter_var2.is_none() && all.accu_var.starts_with('@') && !all.iter_var.starts_with('#') =>
        {
            let (test, step) = match read_call(&all.loop_step, op::CONDITIONAL) {
                Some([test, step, _]) => (Some(inner(test)), step),
                _ => (None, &all.loop_step),
            };
            let Some([_, IdedExpr { expr: Expr::List(added), .. }]) = read_call(step, op::ADD) else {
                return "(…)".to_owned();
            };
            let (range, name, value) = (operand(&all.iter_range), &all.iter_var, list(&added.elements));
            match test {
                Some(test) if value == *name => format!("{range}.filter({name}, {test})"),
                Some(test) => format!("{range}.map({name}, {test}, {value})"),
                None => format!("{range}.map({name}, {value})"),
            }
        }
        _ => "(…)".to_owned(),
    }
}

/// Returns the arguments if this calls that function.
fn read_call<'a>(part: &'a IdedExpr, function: &str) -> Option<&'a [IdedExpr]> {
    if let Expr::Call(call) = &part.expr { (call.func_name == function).then_some(&call.args) } else { None }
}
