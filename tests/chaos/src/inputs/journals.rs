//! The states as which a damaged journal may be read: those of the original's beginnings.

use std::sync::{Arc, Mutex};

use runner_core::pipeline::{Journal, JournalState};

/// The states of a journal after each of its whole lines, and before the first one.
pub struct Prefixes(Vec<JournalState>);

impl Prefixes {
    /// Returns the states of an undamaged journal.
    pub fn of(whole: &[u8]) -> Self {
        let ends = (0..=whole.len()).filter(|end| *end == 0 || whole[end - 1] == b'\n');
        Self(ends.map(|end| read(&whole[..end]).expect("it is whole")).collect())
    }

    /// Whether this is one of the states.
    pub fn has(&self, state: &JournalState) -> bool {
        self.0.contains(state)
    }
}

/// Returns the state as which these bytes are read, or `None` if they are refused.
pub fn read(bytes: &[u8]) -> Option<JournalState> {
    let lines = Arc::new(Mutex::new(bytes.to_vec()));
    Journal::in_memory(&lines).ok().map(|journal| journal.state().clone())
}
