//! Lets the run of a command that makes one change report the time of the whole command.

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::time::Instant;

static STARTED: Mutex<Option<Instant>> = Mutex::new(None);

pub(crate) fn start() {
    *lock() = Some(Instant::now());
}

/// Returns when the command began, for its first run. Any other run begins now.
pub(crate) fn take_start() -> Instant {
    lock().take().unwrap_or_else(Instant::now)
}

/// Leaves out the time that the operator takes for an answer.
pub(crate) fn pause<T>(wait: impl FnOnce() -> T) -> T {
    let (began, answer) = (Instant::now(), wait());
    lock().iter_mut().for_each(|started| *started += began.elapsed());
    answer
}

fn lock() -> MutexGuard<'static, Option<Instant>> {
    STARTED.lock().unwrap_or_else(PoisonError::into_inner)
}
