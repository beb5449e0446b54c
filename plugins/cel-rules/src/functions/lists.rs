//! Kubernetes' functions for lists, and cel-go's for lists of optionals.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::mem::discriminant;

use cel::Value;
use cel::objects::OptionalValue;

use super::{Arguments, Failure, Function, wrap};
use crate::language::describe_value;

pub(super) const FUNCTIONS: &[Function] = &[
    ("newest(.list<A>, int): list<A>", take_newest),
    ("newest(list<A>, int): list<A>", take_newest),
    ("isSorted(.list<O>): bool", |it| {
        let orders = it.list(0)?.windows(2).map(|pair| compare(&pair[0], &pair[1])).collect::<Result<Vec<_>, _>>()?;
        Ok(orders.into_iter().all(Ordering::is_le).into())
    }),
    ("sum(.list<S>): S", |it| add_up(it.list(0)?)),
    ("min(.list<O>): O", |it| find_extreme(it.list(0)?, Ordering::Less)),
    ("max(.list<O>): O", |it| find_extreme(it.list(0)?, Ordering::Greater)),
    ("indexOf(.list<A>, A): int", |it| Ok(to_index(it.list(0)?.iter().position(|element| *element == it.0[1])))),
    ("lastIndexOf(.list<A>, A): int", |it| Ok(to_index(it.list(0)?.iter().rposition(|element| *element == it.0[1])))),
    ("includes(.A, B): bool", |it| Ok(it.list(0).unwrap_or(&it.0[..1]).contains(&it.0[1]).into())),
    ("first(.list<A>): optional<A>", |it| Ok(to_optional(it.list(0)?.first()))),
    ("last(.list<A>): optional<A>", |it| Ok(to_optional(it.list(0)?.last()))),
    ("optional.unwrap(list<optional<A>>): list<A>", unwrap_all),
    ("unwrapOpt(.list<optional<A>>): list<A>", unwrap_all),
    ("@keys(list<A>): list<int>", |it| Ok(Vec::from_iter((0..).take(it.list(0)?.len()).map(Value::Int)).into())),
    ("@keys(map<A,B>): list<A>", |it| {
        let Value::Map(map) = &it.0[0] else { return Err(Failure::OtherTypes) };
        Ok(Vec::from_iter(BTreeSet::from_iter(map.map.keys()).into_iter().map(Value::from)).into())
    }),
];

/// Returns the last elements of a list, or all of them if it has fewer.
fn take_newest(arguments: &Arguments) -> Result<Value, Failure> {
    let list = arguments.list(0)?;
    let count = usize::try_from(arguments.int(1)?).unwrap_or(0).min(list.len());
    Ok(list[list.len() - count..].to_vec().into())
}

fn compare(left: &Value, right: &Value) -> Result<Ordering, Failure> {
    let order = match (left, right) {
        (Value::Bytes(left), Value::Bytes(right)) => Some(left.cmp(right)),
        (Value::Null, _) => None,
        _ => left.partial_cmp(right),
    };
    order.ok_or_else(|| Failure::Invalid(format!("{} and {} have no order", describe_value(left), describe_value(right))))
}

fn find_extreme(list: &[Value], wanted: Ordering) -> Result<Value, Failure> {
    let first = list.first().ok_or("the list is empty")?;
    list.iter().try_fold(first, |best, next| Ok(if compare(next, best)? == wanted { next } else { best })).cloned()
}

fn add_up(list: &[Value]) -> Result<Value, Failure> {
    let Some((first, rest)) = list.split_first() else { return Ok(Value::Int(0)) };
    let is_summable = matches!(first, Value::Int(_) | Value::UInt(_) | Value::Float(_) | Value::Duration(_));
    if !is_summable || rest.iter().any(|next| discriminant(next) != discriminant(first)) {
        return Err("the elements must all be numbers of one type, or durations".into());
    }
    match rest.iter().try_fold(first.clone(), |sum, next| sum + next.clone()) {
        Ok(Value::Duration(sum)) if sum.num_nanoseconds().is_none() => Err("the sum is too large".into()),
        sum => sum.map_err(|_| "the sum is too large".into()),
    }
}

fn unwrap_all(arguments: &Arguments) -> Result<Value, Failure> {
    let mut present = Vec::new();
    for element in arguments.list(0)? {
        present.extend(<&OptionalValue>::try_from(element).map_err(|_| "an element is not an optional")?.value().cloned());
    }
    Ok(present.into())
}

fn to_index(position: Option<usize>) -> Value {
    Value::Int(position.and_then(|position| position.try_into().ok()).unwrap_or(-1))
}

fn to_optional(value: Option<&Value>) -> Value {
    wrap(value.cloned().map_or_else(OptionalValue::none, OptionalValue::of))
}
