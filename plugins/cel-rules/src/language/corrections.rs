//! Rewrites an expression where the interpreter would give another value than cel-go.

use std::collections::HashMap;
use std::mem;

use cel::common::ast::{CallExpr, EntryExpr, Expr, LiteralValue, operators as op};
use cel::common::types::{CelMap, CelOptional, DYN_TYPE, Kind};
use cel::common::value::CowVal;
use cel::{DeclarationError, Env, ExecutionError, IdedExpr};

use super::builder::Builder;
use crate::functions;

/// The name of [`prepare_for_presence_test`] in expressions.
const TESTED: &str = "@tested";

pub(super) fn add_all(env: &mut Env) -> Result<(), DeclarationError> {
    env.add_overload(TESTED, TESTED, vec![DYN_TYPE], prepare_for_presence_test)
}

pub(super) fn apply(part: &mut IdedExpr) {
    let make = Builder(part.id);
    if let Expr::Call(call) = &mut part.expr {
        respell_time(call);
    }
    list_parts(part).into_iter().for_each(apply);
    match &mut part.expr {
        Expr::Select(select) if select.test || is_optional_chain(&select.operand) => {
            *select.operand = make.call(TESTED, vec![mem::take(&mut select.operand)]);
        }
        Expr::Call(call) => {
            let name = call.func_name.as_str();
            if let (
                op::OPT_SELECT | op::OPT_INDEX,
                [operand, IdedExpr { expr: Expr::Literal(LiteralValue::String(_)), .. }],
            ) = (name, call.args.as_mut_slice())
            {
                *operand = make.call(TESTED, vec![mem::take(operand)]);
            } else if let ("or" | "orValue", Some(target), [default]) = (name, &mut call.target, call.args.as_mut_slice()) {
                // The default is computed only if it is needed.
                let optional = || make.name("@optional");
                let present = if name == "or" { optional() } else { make.call_method(optional(), "value") };
                let choice =
                    make.call(op::CONDITIONAL, vec![make.call_method(optional(), "hasValue"), present, mem::take(default)]);
                *part = make.bind("@optional", mem::take(target), choice);
            } else {
                functions::redirect(call);
            }
        }
        // The interpreter takes the entries of a map in any order, and so `transformList` would.
        Expr::Comprehension(all) if matches!(all.accu_init.expr, Expr::List(_)) => {
            let Some(value) = all.iter_var2.take() else { return };
            let mut keys = make.call("@keys", vec![make.name("@range")]);
            apply(&mut keys);
            let range = mem::replace(&mut all.iter_range, keys);
            let entry = make.call(op::INDEX, vec![make.name("@range"), make.name(&all.iter_var)]);
            all.loop_step = make.bind(&value, entry, mem::take(&mut all.loop_step));
            *part = make.bind("@range", range, mem::take(part));
        }
        _ => {}
    }
}

fn list_parts(part: &mut IdedExpr) -> Vec<&mut IdedExpr> {
    match &mut part.expr {
        Expr::Call(call) => call.target.as_deref_mut().into_iter().chain(&mut call.args).collect(),
        Expr::Comprehension(all) => {
            vec![&mut all.iter_range, &mut all.accu_init, &mut all.loop_cond, &mut all.loop_step, &mut all.result]
        }
        Expr::List(list) => list.elements.iter_mut().collect(),
        Expr::Map(map) => {
            let entries = map.entries.iter_mut().filter_map(|entry| match &mut entry.expr {
                EntryExpr::MapEntry(entry) => Some([&mut entry.key, &mut entry.value]),
                EntryExpr::StructField(_) => None,
            });
            entries.flatten().collect()
        }
        Expr::Select(select) => vec![&mut select.operand],
        Expr::Ident(_) | Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => vec![],
    }
}

/// Stored policies may write a time with a space, or a unit as a word. Such a text has only one meaning, so it keeps working.
fn respell_time(call: &mut CallExpr) {
    let [IdedExpr { expr: Expr::Literal(LiteralValue::String(text)), .. }] = call.args.as_mut_slice() else { return };
    let (start, unit) = text.inner().split_at(text.inner().trim_end_matches(char::is_alphabetic).len());
    let respelt = match (call.func_name.as_str(), unit.trim_end_matches('s')) {
        ("timestamp", _) => text.inner().to_ascii_uppercase().replace(' ', "T"),
        ("duration", "hour" | "hr" | "min" | "minute" | "sec" | "second") => format!("{start}{}", &unit[..1]),
        ("duration", "msec" | "usec" | "nsec") => format!("{start}{}", &unit[..2]),
        _ => return,
    };
    *text = respelt.into();
}

/// Whether this is like `a.?b` or `a[?b].c`, behind which each field is optional.
fn is_optional_chain(part: &IdedExpr) -> bool {
    match &part.expr {
        Expr::Select(select) => is_optional_chain(&select.operand),
        Expr::Call(call) => match call.func_name.as_str() {
            op::OPT_SELECT | op::OPT_INDEX => true,
            op::INDEX | TESTED => call.args.first().is_some_and(is_optional_chain),
            _ => false,
        },
        _ => false,
    }
}

/// Null has no fields. To ask a list for a field is an error, which the interpreter would turn into "absent".
fn prepare_for_presence_test<'b, 'v>(mut arguments: Vec<CowVal<'b, 'v>>) -> Result<CowVal<'b, 'v>, ExecutionError> {
    let operand = arguments.remove(0);
    let inner = operand.downcast_ref::<CelOptional<'_>>().and_then(CelOptional::option);
    match (inner.unwrap_or(operand.as_ref()).get_type().kind(), inner.is_some()) {
        (Kind::NullType, true) => Ok(CowVal::owned(CelOptional::none())),
        (Kind::NullType, false) => Ok(CowVal::owned(CelMap::from(HashMap::new()))),
        (Kind::List, _) => Err(ExecutionError::function_error("has", "a list has no fields")),
        _ => Ok(operand),
    }
}
