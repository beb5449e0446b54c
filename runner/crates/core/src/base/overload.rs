//! Finds out when this process is the one that is slow. A call that times out then says nothing about the member.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, timeout};

/// How often a task that waits for an answer checks that it gets its turn.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How much later than planned a task may get its turns. A call has two seconds to connect.
pub const MAX_LATENESS: Duration = Duration::from_millis(500);

/// Returns the result of `look`, and whether this task has got its turns in time meanwhile.
pub async fn attend<T>(look: impl Future<Output = T>) -> (T, bool) {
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
