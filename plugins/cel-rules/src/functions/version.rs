//! Kubernetes' functions for semantic versions.

use std::cmp::Ordering;

use cel::Value;
use cel::objects::Opaque;
use semver::{BuildMetadata, Version};

use super::{Arguments, Failure, Function, wrap};

pub(super) const NAME: &str = "kubernetes.Semver";

pub(super) const FUNCTIONS: &[Function] = &[
    ("semver(string): semver", |it| parse(it.text(0)?, false).map(wrap)),
    ("semver(string, bool): semver", |it| parse(it.text(0)?, it.boolean(1)?).map(wrap)),
    ("isSemver(string): bool", |it| Ok(parse(it.text(0)?, false).is_ok().into())),
    ("isSemver(string, bool): bool", |it| Ok(parse(it.text(0)?, it.boolean(1)?).is_ok().into())),
    ("major(.semver): int", |it| to_int(it.get::<Semver>(0)?.0.major)),
    ("minor(.semver): int", |it| to_int(it.get::<Semver>(0)?.0.minor)),
    ("patch(.semver): int", |it| to_int(it.get::<Semver>(0)?.0.patch)),
    ("isGreaterThan(.semver, semver): bool", |it| Ok(compare(it)?.is_gt().into())),
    ("isLessThan(.semver, semver): bool", |it| Ok(compare(it)?.is_lt().into())),
    ("compareTo(.semver, semver): int", |it| Ok(Value::Int(compare(it)? as i64))),
];

/// Without the part behind `+`, which counts in no comparison.
#[derive(Debug, PartialEq, Eq)]
struct Semver(Version);

impl Opaque for Semver {
    fn runtime_type_name(&self) -> &str {
        NAME
    }
}

fn parse(text: &str, is_lenient: bool) -> Result<Semver, Failure> {
    let version = Version::parse(&if is_lenient { normalize(text) } else { text.to_owned() });
    let form = "a version such as 3.6.1; `semver(text, true)` also takes v3.6";
    version
        .map(|version| Semver(Version { build: BuildMetadata::EMPTY, ..version }))
        .map_err(|_| Failure::of_text(text, form))
}

/// Drops a `v` and leading zeros, and adds missing numbers.
fn normalize(text: &str) -> String {
    let drop_zeros = |part: &str| match part.trim_start_matches('0') {
        rest if part.len() > 1 && !rest.starts_with(|c: char| c.is_ascii_digit()) => format!("0{rest}"),
        rest if part.len() > 1 => rest.to_owned(),
        _ => part.to_owned(),
    };
    let mut parts: Vec<String> = text.strip_prefix('v').unwrap_or(text).splitn(3, '.').map(drop_zeros).collect();
    parts.resize(3, "0".to_owned());
    parts.join(".")
}

fn compare(arguments: &Arguments) -> Result<Ordering, Failure> {
    Ok(arguments.get::<Semver>(0)?.0.cmp(&arguments.get::<Semver>(1)?.0))
}

fn to_int(number: u64) -> Result<Value, Failure> {
    number.try_into().map(Value::Int).map_err(|_| "the number is too large".into())
}
