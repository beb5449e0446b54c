//! The result of a scenario, for people and for machines.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

use runner_core::event::Usage;

/// The result of one scenario.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The file that contains the scenario.
    pub file: String,
    /// The scenario's name.
    pub name: String,
    /// Whether the plugin did what was expected.
    pub passed: bool,
    /// Where the plugin did something else than expected.
    pub differences: Vec<Difference>,
    /// What the plugin logged, as `level: text`.
    pub log: Vec<String>,
    /// What the call used, or `None` if there was no call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub usage: Option<Usage>,
    /// How long the scenario took in all.
    #[serde(skip)]
    pub took: Duration,
}

/// A difference from what was expected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// What differs, in one sentence.
    pub what: String,
    /// What was expected and did not happen, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub expected: Vec<String>,
    /// What happened instead, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub got: Vec<String>,
}

impl Difference {
    /// Creates a difference that is described in one sentence.
    pub(super) fn said(what: impl Into<String>) -> Self {
        Self { what: what.into(), expected: Vec::new(), got: Vec::new() }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.passed { "pass" } else { "FAIL" };
        // A line break in a scenario's text must not begin a line that looks like a result.
        let flatten = |text: &str| text.replace(['\r', '\n'], " ");
        write!(f, "{mark}  {}", flatten(&self.name))?;
        if self.passed {
            return Ok(());
        }
        write!(f, "  ({})", self.file)?;
        for Difference { what, expected, got } in &self.differences {
            write!(f, "\n      {what}")?;
            for line in expected {
                write!(f, "\n        - expected  {}", flatten(line))?;
            }
            for line in got {
                write!(f, "\n        + got       {}", flatten(line))?;
            }
        }
        for line in &self.log {
            write!(f, "\n      it logged {line}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_shows_the_difference() {
        let difference = Difference {
            what: "the answer differs from the expected one".into(),
            expected: vec!["verdict: approve".into()],
            got: vec!["verdict: wait: lag 120 > 100".into()],
        };
        let mut report = Report {
            file: "scenarios/lag.yaml".into(),
            name: "near enough".into(),
            passed: false,
            differences: vec![difference, Difference::said("unexpected host call: memory {}")],
            log: vec!["debug: 6 samples".into()],
            usage: None,
            took: Duration::ZERO,
        };
        insta::assert_snapshot!(report.to_string(), @r"
        FAIL  near enough  (scenarios/lag.yaml)
              the answer differs from the expected one
                - expected  verdict: approve
                + got       verdict: wait: lag 120 > 100
              unexpected host call: memory {}
              it logged debug: 6 samples
        ");
        report.passed = true;
        assert_eq!(report.to_string(), "pass  near enough");
    }
}
