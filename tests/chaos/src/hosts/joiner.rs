//! A node that is to become a voter, and what is known about its member.

use std::cell::{Cell, RefCell};

use runner_harness::running_on;

use super::caller::{Caller, Operation};
use super::schedule::Entry;
use super::site::Listed;

/// The node.
pub(super) struct Joiner {
    pub(super) caller: Caller,
    pub(super) entry: Entry,
    /// The id of the member whose data a fault has removed.
    pub(super) wiped: Cell<Option<u64>>,
    /// Its member before the last call. A new run has a new journal, which need not explain that.
    pub(super) known: RefCell<Option<Listed>>,
    /// Whether a journal of this node has allowed the replaced voter to leave.
    pub(super) may_have_replaced: Cell<bool>,
}

impl Joiner {
    pub(super) fn new(caller: Caller, entry: Entry) -> Self {
        Self { caller, entry, wiped: Cell::new(None), known: RefCell::default(), may_have_replaced: Cell::new(false) }
    }

    pub(super) fn name(&self) -> &str {
        &self.caller.host.name
    }

    /// Returns the operation that begins its run.
    pub(super) fn first_operation(&self) -> Operation {
        match self.entry {
            Entry::Join => Operation::Join,
            Entry::Replace(_) => Operation::Replace,
            Entry::Standby => Operation::JoinStandby,
        }
    }

    /// Returns the id of its etcd's process, or `None` if none runs.
    pub(super) fn process(&self) -> Option<u32> {
        running_on(&self.caller.node.data_dir).first().map(|(id, _)| *id)
    }

    /// Whether the run in its journal is over. True if there is none.
    pub(super) fn is_finished(&self) -> bool {
        self.caller.node.journal().last().is_none_or(|record| record == "finished")
    }

    pub(super) fn has_data(&self) -> bool {
        self.caller.host.path(&self.caller.node.data_dir).exists()
    }
}
