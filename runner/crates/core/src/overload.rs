//! Finds out when this process is the one that is slow. A call that times out then says nothing about the member.

use std::pin::pin;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, timeout};

/// How often a task that waits for an answer checks that it gets its turn.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How much later than planned a task may get its turns. A call has two seconds to connect.
pub(crate) const MAX_LATENESS: Duration = Duration::from_millis(500);

/// How long a watcher counts as overloaded after it was last too slow.
const OVERLOAD_DURATION: Duration = Duration::from_secs(60);

/// When a watcher was last too slow. All of its clusters share this.
#[derive(Debug, Default)]
pub struct Overload(Mutex<Option<Instant>>);

impl Overload {
    /// Whether that was within the last minute.
    pub fn is_present(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|at| at.elapsed() < OVERLOAD_DURATION)
    }

    /// Notes that the watcher is too slow now. Returns whether that is news.
    pub(crate) fn note(&self) -> bool {
        let before = self.0.lock().unwrap_or_else(PoisonError::into_inner).replace(Instant::now());
        before.is_none_or(|at| at.elapsed() >= OVERLOAD_DURATION)
    }
}

/// Returns the result of `look`, and whether this task has got its turns in time meanwhile.
pub(crate) async fn attend<T>(look: impl Future<Output = T>) -> (T, bool) {
    let (began, mut look, mut lateness) = (Instant::now(), pin!(look), Duration::ZERO);
    loop {
        let due = Instant::now() + CHECK_INTERVAL;
        let result = timeout(CHECK_INTERVAL, &mut look).await;
        lateness += due.elapsed();
        if let Ok(result) = result {
            return (result, lateness <= MAX_LATENESS.max(began.elapsed() / 5));
        }
    }
}
