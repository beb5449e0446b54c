//! Keeps a run under the policies that its cluster stores now. Unlike a file's old rules, a deleted policy no longer applies.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::policy::warn_once;
use crate::cluster::{Reason, View};
use crate::pipeline::Failure;
use crate::pipeline::backoff::{Backoff, observed};
use crate::pipeline::describe::publish;
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::run::Run;
use crate::policy_keys::{PolicyKeys, StoredEntry};
use crate::refusal::Code;
use crate::summary::StoredRules;
use crate::terms::Step;

/// How often the keys are read while the run waits for their gate, or for an approval.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A member that hangs must not keep the run from its samples.
const POLL_TIMEOUT: Duration = Duration::from_millis(250);

pub(super) async fn read_keys(run: &mut Run, view: &View) -> Result<PolicyKeys, Failure> {
    let doing = "cannot read the cluster's policies";
    let mut backoff = Backoff::new(Step::Check, run.plan.timeouts.discover);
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

/// Makes these the run's stored policies. Returns whether the run had others.
pub(super) fn take_on(run: &mut Run, stored: Vec<StoredEntry>) -> bool {
    let before = run.checks.stored.replace((stored.clone(), Instant::now())).map(|(before, _)| before);
    if before.as_deref().unwrap_or_default() == stored {
        return false;
    }
    if before.is_some() {
        findings::warn(run, "policy-changed", "the cluster's policies have changed since the run began: today's apply");
    }

    run.stored = if stored.is_empty() { StoredRules::default() } else { run.services.policy.load_stored(&stored) };
    run.plan.gate = run.stored.gate.map_or(run.own_gate, |gate| gate.tighten(run.own_gate));
    run.plan.timeouts.approval = run.stored.approval_timeout.unwrap_or(run.own_approval_timeout);
    run.checks.answered_at = None;
    publish(run, run.view.as_deref());
    let notes = std::mem::take(&mut run.stored.notes);
    findings::tell_all(run, &notes, &mut Counts::default());
    true
}

/// Reads the keys again if that is due, and returns whether they have changed. The read before the change refuses what fails here.
pub(super) async fn follow(run: &mut Run) -> bool {
    let Some((known, read_at)) = run.checks.stored.as_mut().filter(|(_, at)| at.elapsed() >= POLL_INTERVAL) else {
        return false;
    };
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
            return take_on(run, stored);
        }
    }
    false
}

/// Writes the marker again if runner 0.1.0 has undone it. No change depends on that.
pub(super) async fn restore_marker(run: &mut Run, view: &View, keys: &PolicyKeys) {
    let wanted = keys.with_marker();
    if run.checks.is_dry_run || wanted == *keys {
        return;
    }
    let endpoint = view.endpoints().into_iter().next().unwrap_or_default();
    if let Err(error) = run.services.cluster.write_policy_keys(&endpoint, keys, &wanted).await
        && keys.lacks_marker()
    {
        warn_once(run, "policy-marker-missing", &format!("runner 0.1.0 could get past the cluster's policies: {error}"));
    }
}
