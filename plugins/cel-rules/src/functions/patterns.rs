//! Regular expressions.

use regex::Regex;
use rule_facts::patterns::translate;

use super::{Arguments, Failure, Function};

pub(super) const FUNCTIONS: &[Function] = &[
    ("matches(.string, string): bool", |it| Ok(read_pattern(it)?.is_match(it.text(0)?).into())),
    ("matches(string, string): bool", |it| Ok(read_pattern(it)?.is_match(it.text(0)?).into())),
    ("find(.string, string): string", |it| {
        Ok(read_pattern(it)?.find(it.text(0)?).map_or("", |found| found.as_str()).into())
    }),
    ("findAll(.string, string): list<string>", |it| find_all(it, -1)),
    ("findAll(.string, string, int): list<string>", |it| find_all(it, it.int(2)?)),
];

/// Returns the pattern, or what is wrong with it.
pub(crate) fn compile(pattern: &str) -> Result<Regex, String> {
    Regex::new(&translate(pattern)).map_err(|error| {
        // The lines before the last one show the translation, which the author has not written.
        let text = error.to_string();
        format!("the regex is invalid: {}", text.lines().last().unwrap_or_default().trim_start_matches("error: "))
    })
}

fn read_pattern(arguments: &Arguments) -> Result<Regex, Failure> {
    compile(arguments.text(1)?).map_err(Failure::Invalid)
}

/// A negative limit is none.
fn find_all(arguments: &Arguments, limit: i64) -> Result<cel::Value, Failure> {
    let (pattern, limit) = (read_pattern(arguments)?, usize::try_from(limit).unwrap_or(usize::MAX));
    Ok(Vec::from_iter(pattern.find_iter(arguments.text(0)?).take(limit).map(|found| found.as_str())).into())
}
