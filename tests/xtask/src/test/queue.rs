//! Hands out tests, the longest first, as far as the machine has room for their etcd processes.

use std::{
    cmp::Reverse,
    collections::VecDeque,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
};

use super::{costs::Costs, selection::Test};

/// Every test takes at least the room of this many members, because runner and the test itself compute, too.
pub(super) const MIN_MEMBERS: usize = 3;

pub(super) struct Queue {
    state: Mutex<State>,
    changed: Condvar,
}

struct State {
    /// Each test with the room that it takes.
    waiting: VecDeque<(Test, usize)>,
    free: usize,
}

impl Queue {
    /// `room` is the number of members that may run at once. A test with more runs alone.
    pub(super) fn new(mut tests: Vec<Test>, costs: &Costs, room: usize) -> Self {
        // Only whole minutes count. Short tests spend their time starting processes, so they must stay mixed with others.
        tests.sort_by_cached_key(|test| Reverse(costs.get(test).seconds / 60));
        let add_room = |test| {
            let members = costs.get(&test).members.max(MIN_MEMBERS).min(room);
            (test, members)
        };
        let waiting = tests.into_iter().map(add_room).collect();
        Self { state: Mutex::new(State { waiting, free: room }), changed: Condvar::new() }
    }

    /// Runs one test after the other until none is left. Several threads call this.
    pub(super) fn work(&self, run: impl Fn(Test)) {
        while let Some((test, members)) = self.take_next() {
            run(test);
            self.lock().free += members;
            self.changed.notify_all();
        }
    }

    /// No test overtakes another, or a large one would never find room.
    fn take_next(&self) -> Option<(Test, usize)> {
        let lacks_room = |state: &mut State| state.waiting.front().is_some_and(|(_, members)| *members > state.free);
        let mut state = self.changed.wait_while(self.lock(), lacks_room).unwrap_or_else(PoisonError::into_inner);
        let (test, members) = state.waiting.pop_front()?;
        state.free -= members;
        self.changed.notify_all();
        Some((test, members))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
