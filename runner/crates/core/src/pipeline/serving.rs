//! Waits for a member that was started outside a join.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::cluster::{Class, Cluster};
use crate::pipeline::Interrupt;
use crate::ports::{Launcher, Running};
use crate::terms::Outcome;
use crate::{Failure, Problem};

const MIN_RETRY_DELAY: Duration = Duration::from_millis(20);
const MAX_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Returns the pause before a starting member is asked again. It grows, because the attempts take a slow machine's processor
/// from etcd, but adds no more than a twentieth to the wait.
pub(crate) fn choose_retry_delay(began: Instant) -> Duration {
    (began.elapsed() / 20).clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY)
}

/// What to do if the member refuses this client.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum AtRefusal {
    /// Fail at once.
    Fail,
    /// Go on waiting.
    Wait,
}

/// Waits until the member serves a linearizable read.
///
/// # Errors
///
/// Fails if its etcd stops, `limit` passes, or the operator interrupts.
pub async fn wait_until_serving(
    launcher: &dyn Launcher,
    cluster: &dyn Cluster,
    endpoint: &str,
    limit: Duration,
    interrupt: &Interrupt,
    at_refusal: AtRefusal,
) -> Result<(), Failure> {
    let began = Instant::now();
    loop {
        let Err(error) = cluster.linearizable_read(endpoint).await else { return Ok(()) };
        if at_refusal == AtRefusal::Fail && error.class() == Class::Fatal {
            return Err(Failure::cluster("the member runs, but refuses this client", &error));
        }
        if let Running::No { log } = launcher.running().await {
            return Err(Failure::stopped(&log));
        }
        if began.elapsed() >= limit {
            let text = format!("the member does not serve after {}: {error}", humantime::format_duration(limit));
            return Err(
                Problem { message: text.into(), hints: launcher.where_to_look().await }.into_failure(Outcome::TimedOut)
            );
        }
        interrupt.undo.run_until_cancelled(sleep(choose_retry_delay(began))).await.ok_or_else(Failure::interrupted)?;
    }
}
