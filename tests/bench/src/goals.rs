//! The goals, and whether they are met.

use serde::Serialize;

use crate::stats::Spread;

const RESIDENT_MIB: f64 = 64.0;

/// How much more memory `--short` allows: the tests run it with a debug build.
const DEBUG_MEMORY_FACTOR: f64 = 1.5;

/// One goal.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Goal {
    text: String,
    measured: String,
    met: bool,
    /// Whether it is the goal for memory and is missed by more than half. The others depend on the
    /// machine's speed.
    pub(crate) far: bool,
}

impl Goal {
    fn at_most(text: String, shown: String, measured: f64, bound: f64) -> Self {
        Self { text, measured: shown, met: measured <= bound, far: false }
    }

    /// A figure may not exceed its bound.
    pub(crate) fn limit(what: &str, measured: f64, bound: f64) -> Self {
        Self::at_most(format!("{what}, at most {bound:.2}"), format!("{measured:.2}"), measured, bound)
    }

    /// The command's memory is limited. Its maximum in any run counts.
    pub(crate) fn resident(what: &str, mib: Spread) -> Self {
        let text = format!("{what}: resident memory at most {RESIDENT_MIB} MiB");
        let goal = Self::at_most(text, format!("{:.1} MiB", mib.max), mib.max, RESIDENT_MIB);
        Self { far: mib.max > DEBUG_MEMORY_FACTOR * RESIDENT_MIB, ..goal }
    }

    /// Formats the goal as a line for people.
    pub(crate) fn line(&self) -> String {
        format!("  {:7}  {}: {}", if self.met { "met" } else { "NOT MET" }, self.text, self.measured)
    }
}
