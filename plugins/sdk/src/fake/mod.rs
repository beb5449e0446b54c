//! Stand-ins for native tests of a plugin's logic: made-up facts and capabilities, a clock to set and a log to read.
//!
//! ```
//! use runner_plugin::fake;
//!
//! let cluster = fake::Cluster::new()
//!     .member(fake::Member::voter("node-0").version("3.5.16").leader())
//!     .member(fake::Member::voter("node-1").unreachable())
//!     .build();
//! assert_eq!(cluster.leader().unwrap().name(), "node-0");
//! assert_eq!((cluster.quorum(), cluster.fault_tolerance()), (2, 0));
//! ```
//!
//! [`http`], [`random`], [`kubernetes`], [`probes`], [`etcd`] and [`secrets`] set the answers of the module of the same
//! name at the root of this crate.
//!
//! This module does not exist in components. Everything that a test sets belongs to its thread, so tests that run in
//! parallel do not affect each other.

use std::cell::{Cell, RefCell};

pub use cluster::{Cluster, Member, Newcomer};
pub use history::{set_author, set_fact, set_history, set_metric, set_policies};
pub use samples::{Sample, Samples};

use crate::change::Change;
use crate::log::Level;

pub mod etcd;
pub mod http;
pub mod kubernetes;
pub mod probes;
pub mod random;
pub mod secrets;

mod cluster;
pub(crate) mod history;
mod samples;
mod script;
mod selector;

/// The made-up facts, which [`crate::facts`] wraps.
pub(crate) mod source {
    pub(crate) use super::cluster::source::{Cluster, Member, Newcomer};
    pub(crate) use super::samples::source::Samples;
}

/// The default time of made-up facts and of the clock: 2027-01-15T08:00:00Z, in milliseconds since 1970.
pub const START_MS: u64 = 1_800_000_000_000;

thread_local! {
    static NOW_MS: Cell<u64> = const { Cell::new(START_MS) };
    static CHANGE: RefCell<Option<Change>> = const { RefCell::new(None) };
    static LOG: RefCell<Vec<(Level, String)>> = const { RefCell::new(Vec::new()) };
}

/// Sets what [`clock::now_ms`](crate::clock::now_ms) returns in this thread. Before the first call it returns
/// [`START_MS`].
pub fn set_now_ms(now_ms: u64) {
    NOW_MS.set(now_ms);
}

/// Sets what [`change::current`](crate::change::current) returns in this thread. Before the first call it returns
/// `None`.
pub fn set_change(change: Option<Change>) {
    CHANGE.set(change);
}

/// Moves this thread's clock forward by `ms` milliseconds.
pub fn advance_ms(ms: u64) {
    NOW_MS.set(NOW_MS.get().saturating_add(ms));
}

/// Creates an event from its details, as runner sends them: one JSON object with the field `kind`. It happened at
/// [`START_MS`].
///
/// # Panics
/// Panics if the text is not such an object.
pub fn event(json: &str) -> crate::Event {
    let value: serde_json::Value = serde_json::from_str(json).expect("the details are JSON");
    let kind = value["kind"].as_str().expect("the details have a kind").to_owned();
    crate::Event { kind, at_ms: START_MS, json: json.to_owned() }
}

/// Takes the messages that were logged in this thread since the last call, oldest first.
pub fn take_log() -> Vec<(Level, String)> {
    LOG.take()
}

pub(crate) fn read_change() -> Option<Change> {
    CHANGE.with_borrow(Clone::clone)
}

pub(crate) fn now_ms() -> u64 {
    NOW_MS.get()
}

pub(crate) fn keep_log(level: Level, message: String) {
    LOG.with_borrow_mut(|log| log.push((level, message)));
}

#[cfg(test)]
mod tests {
    use crate::{clock, log};

    use super::*;

    #[test]
    fn the_log_is_taken_once() {
        log::warn("one");
        log::debug("two");
        assert_eq!(take_log(), [(Level::Warn, "one".to_owned()), (Level::Debug, "two".to_owned())]);
        assert_eq!(take_log(), []);
    }

    #[test]
    fn the_clock_stands_where_it_was_set() {
        assert_eq!(clock::now_ms(), START_MS);
        set_now_ms(5);
        assert_eq!(clock::now_ms(), 5);
    }
}
