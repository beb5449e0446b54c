//! The backup that a policy may ask for before the members change. The steps and the checks use it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::adoption::Adoption;
use super::backoff::observed;
use super::findings;
use super::plan::workflow::{Join, JoinRole, Removal, RemovalCondition, Workflow};
use super::run::Run;
use crate::cluster::{BackupSource, View, backup_source};
use crate::code::Code;
use crate::event::{Event, EventKind};
use crate::terms::Step;
use crate::{Failure, human, message};

/// The time between two reports of progress.
const TELL_EVERY: Duration = Duration::from_secs(2);
/// A backup that this run has made so recently is new enough for any policy.
const SHORT_WAIT: Duration = Duration::from_secs(2);

/// Whether this run has yet to change the members, and the policy asks for a backup before that.
pub(super) fn is_due(run: &Run) -> bool {
    let state = run.journal.state();
    run.services.backups.is_some()
        && match run.workflow {
            Workflow::Join(Join { role: JoinRole::Standby, .. }) if run.checks.is_redundant => false,
            Workflow::Join(_) => !state.promoted && !state.replace_intended,
            Workflow::Promote(_) => !state.replace_intended,
            // A learner that never ran has no data and no vote, and a watcher that tries again and
            // again would replace the useful backups.
            Workflow::Remove(Removal { condition, .. }) => condition != RemovalCondition::StillAbsent,
        }
}

/// Whether there is nothing to change, because the run's member votes already.
async fn has_nothing_to_change(run: &Run, view: &View) -> Result<bool, Failure> {
    Ok(match run.workflow {
        Workflow::Remove(_) => false,
        _ => matches!(run.adoption(&view.list()).await?, Adoption::Voter(_)),
    })
}

/// Checks whether the backup can be made, if there is to be one and this run has not made it yet.
pub(super) async fn preflight(run: &mut Run, view: &View) -> Result<(), Failure> {
    let Some(backups) = run.services.backups.clone().filter(|_| is_due(run) && run.backed_up.is_none()) else {
        return Ok(());
    };
    if has_nothing_to_change(run, view).await? {
        return Ok(());
    }
    let source = source(run, view)?;
    let ready = run.unless_interrupted(backups.preflight(view.cluster_id, &source)).await?;
    ready.map_err(|problem| refuse(run, problem))
}

/// Makes another backup if a wait has made this run's last one too old.
pub(super) async fn refresh(run: &mut Run) -> Result<(), Failure> {
    if run.backed_up.is_some() { ensure(run).await } else { Ok(()) }
}

/// Makes a backup unless this run has only just made one.
pub(super) async fn ensure(run: &mut Run) -> Result<(), Failure> {
    if is_due(run) && run.backed_up.is_none_or(|at| at.elapsed() > SHORT_WAIT) {
        take(run).await?;
    }
    Ok(())
}

fn refuse(run: &mut Run, problem: crate::Problem) -> Failure {
    findings::report(run, Failure::refusal(Code::BackupFailed, problem))
}

fn source(run: &mut Run, view: &View) -> Result<BackupSource, Failure> {
    let best = backup_source(&run.staying(view));
    best.ok_or_else(|| refuse(run, "no voter is healthy, so the database cannot be backed up".into()))
}

/// Makes the backup, unless there is a new one. Returns a summary.
pub(super) async fn take(run: &mut Run) -> Result<String, Failure> {
    let Some(backups) = run.services.backups.clone() else { return Ok("none".to_owned()) };
    let view = observed(run, Step::Backup).await?;
    if has_nothing_to_change(run, &view).await? {
        return Ok("none is made: the member is a voter already".to_owned());
    }
    let (source, sink, told) = (source(run, &view)?, Arc::clone(&run.services.sink), Mutex::new(Instant::now()));
    let tell = |bytes, all| {
        let mut told = told.lock();
        if told.elapsed() >= TELL_EVERY {
            *told = Instant::now();
            let reason = format!("saved {} from {}", human::bytes_of(bytes, all), source.name);
            sink.emit(Event::now(EventKind::Waiting { step: Step::Backup, reason: reason.into(), left: None }));
        }
    };
    let made = run.unless_interrupted(backups.make(view.cluster_id, &source, &tell)).await?;
    let made = made.map_err(|problem| {
        let message = message!("the policy asks for a backup before the members change: {}", problem.message);
        refuse(run, crate::Problem { message, ..problem })
    })?;
    run.backed_up = Some(Instant::now());
    let (size, file) = (human::bytes(made.bytes), made.file.display());
    Ok(match made.age {
        Some(age) => format!("{file} ({size}) is only {} old", human::duration(age)),
        None => format!("{size} from {} in {file}", source.name),
    })
}
