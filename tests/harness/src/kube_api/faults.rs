//! Faults that a test injects: they replace the usual answer, or leave the request without one.

use std::time::Duration;

/// What happens to a request instead of the usual answer.
#[derive(Clone, Debug)]
pub enum InjectedFault {
    /// The request is handled and answered only after this time.
    Slow(Duration),
    /// The request is handled at once, but answered only after this time.
    SlowAfter(Duration),
    /// The server answers with this status and body, and changes nothing.
    Status(u16, String),
    /// The server answers 429 with this many seconds in `Retry-After`, and changes nothing.
    Busy(u32),
    /// The server answers with status 200 and a body that never ends.
    Endless,
    /// The server closes the connection without handling the request.
    HangUp,
    /// The server handles the request, then closes the connection without an answer.
    HangUpAfter,
    /// The server handles the request, sends half of the answer and closes the connection.
    HalfAnswer,
    /// The server neither handles nor answers the request, and keeps the connection open.
    Hang,
}

/// The requests that a fault applies to.
#[derive(Clone, Debug)]
pub(super) struct Rule {
    /// The method, or `""` for every method.
    pub(super) method: String,
    /// A path without its query; a `*` at its end stands for any continuation.
    pub(super) path: String,
    pub(super) fault: InjectedFault,
    /// How many more times the fault is injected, or `None` for no limit.
    pub(super) times: Option<usize>,
}

/// All rules; the newest one that matches applies.
#[derive(Debug, Default)]
pub(super) struct Rules(Vec<Rule>);

impl Rules {
    pub(super) fn add(&mut self, rule: Rule) {
        self.0.push(rule);
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns the fault for a request, if any, and counts it as injected.
    pub(super) fn take(&mut self, method: &str, path: &str) -> Option<InjectedFault> {
        let rule = self.0.iter_mut().rev().find(|rule| rule.fits(method, path) && rule.times != Some(0))?;
        if let Some(times) = &mut rule.times {
            *times -= 1;
        }
        Some(rule.fault.clone())
    }
}

impl Rule {
    fn fits(&self, method: &str, path: &str) -> bool {
        let path_fits = match self.path.strip_suffix('*') {
            Some(beginning) => path.starts_with(beginning),
            None => path == self.path,
        };
        path_fits && (self.method.is_empty() || self.method == method)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_rule_that_fits_counts_as_often_as_it_says() {
        let mut rules = Rules::default();
        let rule = |method: &str, path: &str, code, times| Rule {
            method: method.into(),
            path: path.into(),
            fault: InjectedFault::Status(code, String::new()),
            times,
        };
        rules.add(rule("", "/api/*", 500, None));
        rules.add(rule("PUT", "/api/v1/nodes/a", 503, Some(1)));
        let mut code = |method, path| match rules.take(method, path) {
            Some(InjectedFault::Status(code, _)) => code,
            _ => 0,
        };
        assert_eq!(code("GET", "/api/v1/nodes/a"), 500);
        assert_eq!(code("PUT", "/api/v1/nodes/a"), 503);
        assert_eq!(code("PUT", "/api/v1/nodes/a"), 500, "once was enough");
        assert_eq!(code("GET", "/apis"), 0);
    }
}
