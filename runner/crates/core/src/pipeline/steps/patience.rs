//! How long a run waits for a learner that does not catch up.

use std::time::Duration;

use tokio::time::Instant;

use super::look::Seen;
use crate::pipeline::RunPlan;

/// The lowest rate at which etcd loads its database, in bytes per second: a fifth of what was measured for 1 GB in
/// 1 KiB values on two busy cores, including the comparison with other members.
const LOADED_AT_LEAST: u64 = 20_000_000;

/// The time in which a learner must catch up, before the time for the size of its database is added.
const BUDGET_BASE: Duration = Duration::from_secs(10 * 60);
/// The slowest transfer that is still worth waiting for, in bytes per second.
const SLOWEST_RATE: u64 = 1 << 20;
/// How many bytes are progress. A leader's heartbeats, of 76 bytes each, are not: it sends one every 100 ms, and one for each
/// round of linearizable reads.
const SOME: u64 = 16 << 20;
/// How long etcd waits before it publishes a member again, without two election timeouts (`ReqTimeout`,
/// server/config/config.go). It does so from its start until it succeeds (`publishV3`, server/etcdserver/server.go).
pub(super) const PUBLISHES_AGAIN: Duration = Duration::from_secs(5);
/// How long after the end of etcd's own wait a learner should serve clients.
const SERVES: Duration = Duration::from_secs(10);

/// How long etcd waits before it publishes a member again.
pub(super) fn etcds_wait(election: Duration) -> Duration {
    PUBLISHES_AGAIN + 2 * election
}

/// Counts the time in which a learner could have made progress.
pub(super) struct Patience {
    started: Instant,
    moved: Instant,
    signs: Signs,
    /// Whether it has served clients.
    served: bool,
}

/// The signs of progress. If none of them changes, the learner has stalled.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Signs {
    applied: u64,
    /// In units of [`SOME`].
    received: u64,
    data_size: u64,
    reachable: bool,
}

impl Patience {
    /// `served` says that the learner served clients before this run.
    pub(super) fn new(served: bool) -> Self {
        let now = Instant::now();
        Self { started: now, moved: now, signs: Signs::default(), served }
    }

    /// How long the run has waited for the learner.
    pub(super) fn waited(&self) -> Duration {
        self.started.elapsed()
    }

    /// How long the learner has made no progress.
    pub(super) fn idle(&self) -> Duration {
        self.moved.elapsed()
    }

    /// Begins anew to wait for progress.
    pub(super) fn renew(&mut self) {
        self.moved = Instant::now();
    }

    /// Does not count the time since then: the run waited for somebody else.
    pub(super) fn leave_out(&mut self, since: Instant) {
        self.started += since.elapsed();
        self.renew();
    }

    /// Returns why the run waits no longer, or `None` if it does. `election` is the learner's election timeout.
    pub(super) fn over(&mut self, seen: &Seen, plan: &RunPlan, election: Duration) -> Option<String> {
        let signs = Signs {
            applied: seen.sample.applied_index,
            received: seen.metrics.received_bytes.unwrap_or(0) / SOME,
            data_size: seen.data_size,
            reachable: seen.sample.reachable,
        };
        let caught_up = seen.sample.lag() <= plan.limits.gate.max_lag;
        // A learner that is to be steady for long does nothing wrong while nobody writes.
        let steady = seen.sample.lag() == 0 && seen.sample.reachable;
        self.served |= seen.sample.reachable;
        if signs != self.signs || seen.metrics.snapshot_in_flight == Some(true) || steady {
            self.signs = signs;
            self.renew();
        }
        let size = seen.leader.db_size;
        let limit = match seen.metrics.applied_index {
            _ if seen.sample.reachable => plan.limits.timeouts.stall,
            // Its machine may be one of which runner sees nothing. One that has served clients has its data.
            None if seen.data_size == 0 && !self.served => {
                plan.limits.timeouts.stall + Duration::from_secs(size / SLOWEST_RATE)
            }
            // A member that loads its data at a start tells nothing.
            None => plan.limits.timeouts.stall + Duration::from_secs(size / LOADED_AT_LEAST),
            Some(_) if caught_up => plan.limits.timeouts.stall.max(etcds_wait(election) + SERVES),
            Some(_) => plan.limits.timeouts.stall,
        };
        let transfer = BUDGET_BASE + Duration::from_secs(size / SLOWEST_RATE);
        let budget = transfer.saturating_add(plan.limits.gate.stability.saturating_mul(3));
        if self.idle() >= limit {
            Some(format!("no progress for {}", humantime::format_duration(limit)))
        } else if self.waited() >= budget {
            Some(format!("not caught up within {}", humantime::format_duration(budget)))
        } else {
            None
        }
    }
}
