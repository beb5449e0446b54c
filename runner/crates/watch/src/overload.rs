//! Remembers when the watcher was too slow.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long a watcher counts as overloaded after it was last too slow.
const OVERLOAD_DURATION: Duration = Duration::from_secs(60);

/// When a watcher was last too slow. All of its clusters share this.
#[derive(Debug, Default)]
pub struct Overload(Mutex<Option<Instant>>);

impl Overload {
    /// Whether that was within the last minute.
    pub fn is_present(&self) -> bool {
        self.0.lock().is_some_and(|at| at.elapsed() < OVERLOAD_DURATION)
    }

    /// Notes that the watcher is too slow now. Returns whether that is news.
    pub(crate) fn note(&self) -> bool {
        let before = self.0.lock().replace(Instant::now());
        before.is_none_or(|at| at.elapsed() >= OVERLOAD_DURATION)
    }
}
