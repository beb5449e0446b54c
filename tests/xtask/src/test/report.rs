//! Prints the result of each test, and the summary of a run.

use std::{cmp::Reverse, collections::BTreeMap, fmt::Write as _, fs, time::Duration};

use anyhow::{Result, bail};

use super::Arguments;
use super::pool::{Ended, Outcome};
use crate::say;

/// How many of the slowest tests the summary names.
const SLOWEST_COUNT: usize = 10;

/// How many of a test's panics are repeated at the end, how many lines of each, and how many characters of each line. An
/// assertion that compares two values has three lines; the values may be whole outputs.
const PANIC_COUNT: usize = 3;
const PANIC_LINES: usize = 9;
const PANIC_COLUMNS: usize = 500;

/// Prints one line, followed by the test's output if the test has failed or `shows_output` is set.
pub(super) fn print_result(ended: &Ended, shows_output: bool) {
    let (word, shows_output) = match ended.outcome {
        Outcome::Passed => ("ok", shows_output),
        Outcome::Failed(_) => ("FAILED", true),
        Outcome::Needs(_) => return,
    };
    let mut text = format!("{word:>6} {}", format_row(ended));
    if shows_output {
        let _ = write!(text, "\n{}", String::from_utf8_lossy(&fs::read(&ended.log).unwrap_or_default()));
    }
    say::plain(&text);
}

/// Prints the summary. The error names each failed test, with the command that runs it again.
pub(super) fn conclude(
    ended: &[Ended],
    left_out: &BTreeMap<String, usize>,
    took: Duration,
    arguments: &Arguments,
) -> Result<()> {
    say::plain(&summarize(ended, left_out, took));
    let mut failures = String::new();
    for Ended { test, outcome, log, .. } in ended {
        if let Outcome::Failed(cause) = outcome {
            let tier = if arguments.full { " --full" } else { "" };
            let options = if arguments.takes_ignored() { " -- --include-ignored" } else { "" };
            let cause = cause.replace('\n', "\n    ");
            write!(
                failures,
                "\n  cargo xtask test{tier} {}{options}\n    {cause}\n    output: {}",
                test.describe(),
                log.display()
            )?;
        }
    }
    if !failures.is_empty() {
        bail!("these tests have failed:{failures}");
    }
    Ok(())
}

pub(super) fn summarize(ended: &[Ended], left_out: &BTreeMap<String, usize>, took: Duration) -> String {
    let mut slowest: Vec<_> = ended.iter().collect();
    slowest.sort_by_key(|ended| Reverse(ended.took));
    let mut lines = vec![String::new()];
    lines.extend(left_out.iter().map(|(reason, count)| format!("left out {count}: {reason}")));
    lines.push(format!("the tests took {}; the slowest:", say::duration(took)));
    lines.extend(slowest.into_iter().take(SLOWEST_COUNT).map(format_row));

    let passed = ended.iter().filter(|ended| ended.outcome == Outcome::Passed).count();
    lines.push(format!("{passed} passed, {} failed, {} skipped", ended.len() - passed, left_out.values().sum::<usize>()));
    lines.join("\n")
}

fn format_row(ended: &Ended) -> String {
    format!("{:>6.1} s  {}", ended.took.as_secs_f64(), ended.test.describe())
}

/// Returns the first panics in a test's output. Whoever sees only the end of a long log learns from them what went wrong.
pub(super) fn find_panics(output: &str) -> Option<String> {
    let lines: Vec<&str> = output.lines().collect();
    let starts_panic = |line: &str| line.starts_with("thread '") && line.contains(" panicked at ");
    let ends_panic = |line: &str| ["note: ", "stack backtrace:", "thread '"].iter().any(|start| line.starts_with(start));
    let mut shown = Vec::new();
    for start in (0..lines.len()).filter(|index| starts_panic(lines[*index])).take(PANIC_COUNT) {
        let message = lines[start + 1..].iter().take_while(|line| !ends_panic(line)).filter(|line| !line.is_empty());
        let panic = [&lines[start]].into_iter().chain(message).take(PANIC_LINES);
        shown.extend(panic.map(|line| line.chars().take(PANIC_COLUMNS).collect::<String>()));
    }
    (!shown.is_empty()).then(|| shown.join("\n"))
}
