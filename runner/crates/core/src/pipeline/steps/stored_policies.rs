//! Reads the policies that a run's cluster stores.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use crate::Failure;
use crate::cluster::policy_keys::{PolicyKeys, StoredEntry};
use crate::cluster::{Reason, View};
use crate::code::Code;
use crate::pipeline::backoff::{Backoff, observed};
use crate::pipeline::findings;
use crate::pipeline::run::Run;
use crate::terms::Step;

/// How often the keys are read while the run waits for their gate, or for an approval.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A member that hangs must not keep the run from its samples.
const POLL_TIMEOUT: Duration = Duration::from_millis(250);

pub(super) async fn read_keys(run: &mut Run, view: &View) -> Result<PolicyKeys, Failure> {
    let doing = "cannot read the cluster's policies";
    let mut backoff = Backoff::new(Step::Check, run.plan.limits.timeouts.discover);
    let mut endpoints = view.endpoints();
    loop {
        let endpoint = endpoints.first().or(run.endpoints.first()).cloned().unwrap_or_default();
        match run.services.cluster.read_policy_keys(&endpoint).await {
            Ok(keys) => return Ok(keys),
            Err(error) if matches!(error.reason, Reason::Other | Reason::PermissionDenied) => {
                return Err(Failure::refusal(Code::PolicyRequired, format!("{doing}: {error}")));
            }
            Err(error) => backoff.wait_out(run, doing, &error).await?,
        }
        endpoints = observed(run, Step::Check).await?.endpoints();
    }
}

/// Notes that the cluster stores these policies now.
pub(super) fn remember(run: &mut Run, stored: Vec<StoredEntry>) {
    if run.checks.stored.as_ref().is_some_and(|(before, _)| *before != stored) {
        findings::warn(run, Code::PolicyChanged, "the cluster's policies have changed since the run began: today's apply");
    }
    run.checks.stored = Some((stored, Instant::now()));
}

/// Reads the keys again if that is due. The read before the change refuses what fails here.
pub(super) async fn poll(run: &mut Run) {
    let Some((known, read_at)) = run.checks.stored.as_mut().filter(|(_, at)| at.elapsed() >= POLL_INTERVAL) else { return };
    *read_at = Instant::now();
    let known = known.clone();
    for endpoint in run.endpoints.clone() {
        if let Ok(Ok(keys)) = timeout(POLL_TIMEOUT, run.services.cluster.read_policy_keys(&endpoint)).await {
            let mut stored = keys.list_stored();
            // After the first change, a further policy could leave a replacement halfway.
            if run.journal.state().replace_intended {
                let renew = |old: StoredEntry| Some(keys.find_stored(&old.as_ref().ok()?.id.name)?.or(old));
                stored = known.into_iter().filter_map(renew).collect();
            }
            return remember(run, stored);
        }
    }
}
