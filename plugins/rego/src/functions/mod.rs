//! The functions of OPA that the interpreter lacks, or has with other results.

use anyhow::{Error, Result};
use regex::Regex;
use regorus::{Engine, Value};

mod duration;
mod glob;
mod layout;
mod net;
mod sprintf;
mod time;

/// A function's name, the number of its arguments, which the interpreter checks, and its body.
type Function = (&'static str, u8, fn(&[Value]) -> Result<Value>);

const OTHERS: [Function; 5] = [
    ("sprintf", 2, |arguments| sprintf::format(arguments[0].as_string()?, arguments[1].as_array()?.iter()).map(Value::from)),
    ("glob.match", 3, glob::is_match),
    ("re_match", 2, |arguments| {
        Ok(Regex::new(arguments[0].as_string()?).map_err(Error::msg)?.is_match(arguments[1].as_string()?).into())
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
    own.or_else(|| regorus::unstable::BUILTINS.get(name).map(|(_, count)| *count))
}

/// Kubernetes writes its versions with a `v`.
fn read_version(value: &Value) -> Result<semver::Version> {
    let text = value.as_string()?;
    text.strip_prefix('v').unwrap_or(text).parse().map_err(|_| anyhow::anyhow!("{text:?} is not a semantic version"))
}
