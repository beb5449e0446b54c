//! Lets the run of a command that makes one change report the time of the whole command.

use parking_lot::Mutex;
use tokio::time::Instant;

static STARTED: Mutex<Option<Instant>> = Mutex::new(None);

pub(crate) fn start() {
    *STARTED.lock() = Some(Instant::now());
}

/// Returns when the command began, for its first run. Any other run begins now.
pub(crate) fn take_start() -> Instant {
    STARTED.lock().take().unwrap_or_else(Instant::now)
}

/// Leaves out the time that the operator takes for an answer.
pub(crate) fn pause<T>(wait: impl FnOnce() -> T) -> T {
    let (began, answer) = (Instant::now(), wait());
    STARTED.lock().iter_mut().for_each(|started| *started += began.elapsed());
    answer
}
