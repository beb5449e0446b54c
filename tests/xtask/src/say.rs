//! The messages of xtask to its user. They go to stderr.
#![allow(clippy::print_stderr, reason = "the one place of xtask that prints")]

use std::time::{Duration, Instant};

/// Prints one message.
pub(crate) fn line(text: &str) {
    eprintln!("xtask: {text}");
}

/// Prints a text without a prefix, for tables.
pub(crate) fn plain(text: &str) {
    eprintln!("{text}");
}

/// Prints an error with its causes; the last message of a failed call.
pub(crate) fn failure(error: &anyhow::Error) {
    eprintln!("xtask: error: {error:#}");
}

/// Runs something that may take a while; says what it is before, and how long it took after.
pub(crate) fn timed<T>(what: &str, work: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
    line(&format!("{what} ..."));
    let start = Instant::now();
    let result = work();
    let outcome = if result.is_ok() { "done" } else { "failed" };
    line(&format!("{what}: {outcome} in {}", duration(start.elapsed())));
    result
}

/// Formats a duration: `0.4 s`, `2 min 5 s`.
pub(crate) fn duration(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    if seconds < 60.0 { format!("{seconds:.1} s") } else { format!("{} min {} s", time.as_secs() / 60, time.as_secs() % 60) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_read_well() {
        assert_eq!(duration(Duration::from_millis(421)), "0.4 s");
        assert_eq!(duration(Duration::from_secs(125)), "2 min 5 s");
    }
}
