//! The functions of OPA that the interpreter lacks, or has with other results.

use std::collections::BTreeMap;

use anyhow::{Error, Result};
use regex::{Captures, Regex};
use regorus::unstable::{BUILTINS, Expr, Ref, Span};
use regorus::{Engine, Value};
use rule_facts::patterns::translate;

mod duration;
mod glob;
mod layout;
mod net;
mod sprintf;
mod time;

/// A function's name, the number of its arguments, which the interpreter checks, and its body.
type Function = (&'static str, u8, fn(&[Value]) -> Result<Value>);

const OTHERS: [Function; 7] = [
    ("runner.metric", 2, crate::metrics::read),
    ("sprintf", 2, |arguments| sprintf::format(arguments[0].as_string()?, arguments[1].as_array()?.iter()).map(Value::from)),
    ("glob.match", 3, glob::is_match),
    ("strings.replace_n", 2, replace_all),
    ("re_match", 2, |arguments| {
        Ok(Regex::new(&translate(arguments[0].as_string()?)).map_err(Error::msg)?.is_match(arguments[1].as_string()?).into())
    }),
    ("semver.is_valid", 1, |arguments| Ok(read_version(&arguments[0]).is_ok().into())),
    ("semver.compare", 2, |arguments| {
        Ok((read_version(&arguments[0])?.cmp_precedence(&read_version(&arguments[1])?) as i64).into())
    }),
];

fn list_all() -> impl Iterator<Item = Function> {
    OTHERS.into_iter().chain(time::FUNCTIONS).chain(net::FUNCTIONS)
}

pub(crate) fn add_all(engine: &mut Engine) -> Result<()> {
    list_all().try_for_each(|(name, count, function)| {
        engine.add_extension(name.to_owned(), count, Box::new(move |arguments: Vec<Value>| function(&arguments)))
    })
}

/// Returns how many arguments a built-in function takes, or `None` if there is no such function.
pub(crate) fn count_arguments(name: &str) -> Option<u8> {
    let own = list_all().find(|(known, ..)| *known == name).map(|(_, count, _)| count);
    own.or_else(|| BUILTINS.get(name).map(|(_, count)| *count))
}

/// Whether a built-in function has a result for these arguments. `span` and `parts` are those of a call.
pub(crate) fn accepts(span: &Span, name: &str, parts: &[Ref<Expr>], arguments: &[Value]) -> bool {
    let own = list_all().find(|(known, ..)| *known == name).map(|(.., function)| function(arguments));
    let result = own.or_else(|| BUILTINS.get(name).map(|(function, _)| function(span, parts, arguments, true)));
    result.is_some_and(|result| result.is_ok_and(|value| value != Value::Undefined))
}

/// Replaces in one pass. The interpreter's function would also replace in what it has put in.
fn replace_all(arguments: &[Value]) -> Result<Value> {
    let read_pair = |(old, new): (&Value, &Value)| Ok((old.as_string()?.to_string(), new.as_string()?.to_string()));
    let pairs = arguments[0].as_object()?.iter().map(read_pair).collect::<Result<BTreeMap<_, _>>>()?;
    let pattern = Vec::from_iter(pairs.keys().map(|old| regex::escape(old))).join("|");
    let replace = |found: &Captures<'_>| pairs.get(&found[0]).cloned().unwrap_or_default();
    Ok(Regex::new(&pattern).map_err(Error::msg)?.replace_all(arguments[1].as_string()?, replace).as_ref().into())
}

/// Kubernetes writes its versions with a `v`.
fn read_version(value: &Value) -> Result<semver::Version> {
    let text = value.as_string()?;
    text.strip_prefix('v').unwrap_or(text).parse().map_err(|_| anyhow::anyhow!("{text:?} is not a semantic version"))
}
