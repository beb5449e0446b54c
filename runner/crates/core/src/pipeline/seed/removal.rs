//! Removes a copy that no member will begin with. It holds every secret of the cluster, and needs disk space.

use crate::pipeline::findings::warn;
use crate::pipeline::run::Run;

/// Removes a copy that will not be used. A failure is only reported, because the removal is tried again before the
/// member starts, and once it is a voter.
pub(in crate::pipeline) async fn remove(run: &mut Run) {
    if let Some(seeder) = run.services.seeder.clone()
        && let Err(problem) = seeder.discard(false).await
    {
        let text = format!("an unused copy is left, and it holds every secret of the cluster: {}", problem.message);
        warn(run, "copy-left", &text);
    }
}

/// Removes an unused copy that could not be removed before the member started. Called once the member is a voter.
/// Reports a failure.
pub(in crate::pipeline) async fn tidy(run: &mut Run) {
    if run.journal.state().copy_intended.is_some() {
        remove(run).await;
    }
}
