//! The author of a change, its policies and the cluster's history.

use std::cell::RefCell;

use crate::change::{Author, HistoryEntry, Policy};

thread_local! {
    static AUTHOR: RefCell<Option<Author>> = const { RefCell::new(None) };
    static POLICIES: RefCell<Vec<Policy>> = const { RefCell::new(Vec::new()) };
    static HISTORY: RefCell<Result<Vec<HistoryEntry>, String>> = const { RefCell::new(Ok(Vec::new())) };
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

pub(crate) fn read_author() -> Option<Author> {
    AUTHOR.with_borrow(Clone::clone)
}

pub(crate) fn read_policies() -> Vec<Policy> {
    POLICIES.with_borrow(Clone::clone)
}

pub(crate) fn read_history() -> Result<Vec<HistoryEntry>, String> {
    HISTORY.with_borrow(Clone::clone)
}
