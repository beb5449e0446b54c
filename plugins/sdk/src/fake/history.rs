//! The facts that every call gets: the author, the policies, the cluster's history, the members' metrics and the facts by name.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::change::{Author, HistoryEntry, Measurement, Policy};

/// By a member's id and the metric's name.
type Metrics = BTreeMap<(String, String), Result<Measurement, String>>;

thread_local! {
    static AUTHOR: RefCell<Option<Author>> = const { RefCell::new(None) };
    static POLICIES: RefCell<Vec<Policy>> = const { RefCell::new(Vec::new()) };
    static HISTORY: RefCell<Result<Vec<HistoryEntry>, String>> = const { RefCell::new(Ok(Vec::new())) };
    static METRICS: RefCell<Metrics> = const { RefCell::new(BTreeMap::new()) };
    static FACTS: RefCell<BTreeMap<String, String>> = const { RefCell::new(BTreeMap::new()) };
}

/// Sets what [`change::author`](crate::change::author) returns in this thread. By default there is none.
pub fn set_author(author: Option<Author>) {
    AUTHOR.set(author);
}

/// Sets what [`change::policies`](crate::change::policies) returns in this thread. By default there are none.
pub fn set_policies(policies: Vec<Policy>) {
    POLICIES.set(policies);
}

/// Sets what [`change::history`](crate::change::history) returns in this thread, or why it fails. By default it is empty.
pub fn set_history(history: Result<Vec<HistoryEntry>, String>) {
    HISTORY.set(history);
}

/// Sets what [`change::member_metric`](crate::change::member_metric) returns in this thread, or why it fails. By default it fails.
pub fn set_metric(id: &str, name: &str, measurement: Result<Measurement, String>) {
    METRICS.with_borrow_mut(|metrics| metrics.insert((id.to_owned(), name.to_owned()), measurement));
}

/// Sets the JSON that [`change::fact`](crate::change::fact) reads under this name in this thread. By default it fails.
pub fn set_fact(name: &str, json: &str) {
    FACTS.with_borrow_mut(|facts| facts.insert(name.to_owned(), json.to_owned()));
}

pub(crate) fn read_fact(name: &str) -> Result<String, String> {
    let found = FACTS.with_borrow(|facts| facts.get(name).cloned());
    found.ok_or_else(|| format!("the test has set no fact `{name}`"))
}

pub(crate) fn read_metric(id: &str, name: &str) -> Result<Measurement, String> {
    let found = METRICS.with_borrow(|metrics| metrics.get(&(id.to_owned(), name.to_owned())).cloned());
    found.unwrap_or_else(|| Err(format!("the test has set no metric `{name}` for the member {id}")))
}

pub(crate) fn read_author() -> Option<Author> {
    AUTHOR.with_borrow(Clone::clone)
}

pub(crate) fn read_policies() -> Vec<Policy> {
    POLICIES.with_borrow(Clone::clone)
}

pub(crate) fn read_history() -> Result<Vec<HistoryEntry>, String> {
    HISTORY.with_borrow(Clone::clone)
}
