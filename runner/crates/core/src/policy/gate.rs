//! The settings of the built-in promotion gate.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The settings of the built-in promotion gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Gate {
    /// The most entries that the learner may be behind the leader's commit index, in every sample of the window.
    pub max_lag: u64,
    /// How long it must have stayed within that lag, without a change of leader.
    pub stability: Duration,
    /// The time between two samples while the learner is not far behind; it is longer while the learner is.
    pub interval: Duration,
}

impl Gate {
    /// Returns the gate that opens only if both would.
    #[must_use]
    pub fn tighten(self, other: Self) -> Self {
        Self {
            max_lag: self.max_lag.min(other.max_lag),
            stability: self.stability.max(other.stability),
            interval: self.interval.min(other.interval),
        }
    }
}

impl Default for Gate {
    /// At most 50 entries behind over half a second, sampled every 50 ms. A busy cluster writes several thousand
    /// entries a second, so 50 entries correspond to about ten milliseconds. Half a second is a few heartbeats (100 ms
    /// each by default).
    fn default() -> Self {
        Self { max_lag: 50, stability: Duration::from_millis(500), interval: Duration::from_millis(50) }
    }
}
