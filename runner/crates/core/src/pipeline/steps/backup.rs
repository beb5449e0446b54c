//! The step backup: saves the cluster's database before the members change, if the policy asks for that.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::check;
use super::copy::LONG;
use super::copy::choice::sources;
use super::promote::approved_again;
use super::replace::RightBefore;
use crate::cluster::View;
use crate::event::{Event, EventKind};
use crate::human;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::backoff::observed;
use crate::pipeline::run::Run;
use crate::pipeline::step::Reversible;
use crate::pipeline::{Failure, Purpose, Source};
use crate::terms::{Outcome, Step};

/// Makes the backup. An undo keeps it.
///
/// A new member's comes before the run takes the lock, for which other nodes may be waiting. That of a learner that runs already
/// comes after the plugins have approved: `runner watch` may try again for months, and would replace the useful backups.
pub(in crate::pipeline) struct Backup(pub(in crate::pipeline) RightBefore);

/// The time between two reports of progress.
const TELL_EVERY: Duration = Duration::from_secs(2);
/// A backup that this run has made so recently is new enough for any policy.
const SHORT_WAIT: Duration = Duration::from_secs(60);

#[async_trait]
impl Reversible for Backup {
    fn name(&self) -> Step {
        Step::Backup
    }

    fn wanted(&self, run: &Run) -> bool {
        let promotes = run.plan.purpose == Purpose::Promotion;
        wanted(run) && promotes == (self.0 == RightBefore::Promotion)
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let began = Instant::now();
        let summary = made(run).await?;
        if began.elapsed() > LONG {
            match self.0 {
                RightBefore::Add => check::again(run).await?,
                RightBefore::Promotion => approved_again(run).await?,
            }
        }
        Ok(summary)
    }
}

/// Whether this run has yet to change the members, and the policy asks for a backup before that.
fn wanted(run: &Run) -> bool {
    let state = run.journal.state();
    let changed = run.plan.purpose != Purpose::Promotion && (state.member().is_some() || state.replace_intended);
    run.services.backups.is_some() && !changed && !(run.is_redundant && run.plan.purpose == Purpose::Standby)
}

/// Whether there is nothing to change, because the node's member votes already.
async fn votes(run: &Run, view: &View) -> Result<bool, Failure> {
    Ok(!run.plan.purpose.removes() && matches!(run.adoption(&view.list()).await?, Adoption::Voter(_)))
}

/// Checks whether the backup can be made, if there is to be one and this run has not made it yet.
pub(super) async fn check(run: &Run, view: &View) -> Result<(), Failure> {
    let Some(backups) = run.services.backups.as_ref().filter(|_| wanted(run) && run.backed_up.is_none()) else {
        return Ok(());
    };
    if votes(run, view).await? {
        return Ok(());
    }
    let ready = run.unless_interrupted(backups.preflight(view.cluster_id, &source(run, view)?)).await?;
    ready.map_err(|problem| problem.ends(Outcome::CheckRefused))
}

/// Makes another backup if a wait has made this run's last one too old. Not for a promotion: its backup comes last, and after a
/// long one the learner has to be steady anew, but not another backup made.
pub(super) async fn again(run: &mut Run) -> Result<(), Failure> {
    let long_ago = run.backed_up.is_some_and(|at| at.elapsed() > SHORT_WAIT);
    if long_ago && wanted(run) && run.plan.purpose != Purpose::Promotion { made(run).await.map(drop) } else { Ok(()) }
}

fn source(run: &Run, view: &View) -> Result<Source, Failure> {
    let best = backup_source(&run.staying(view));
    best.ok_or_else(|| Failure::new(Outcome::CheckRefused, "no voter is healthy, so the database cannot be backed up"))
}

/// Returns the voter whose database is best saved, or `None` if none is healthy. One with an alarm is the last choice: its data
/// may be damaged, or it may be full.
pub fn backup_source(view: &View) -> Option<Source> {
    // Of equal ones, this is the first.
    sources(view).into_iter().min_by_key(|(_, alarmed)| *alarmed).map(|(source, _)| source)
}

/// Makes the backup, unless there is a new one. Returns a summary.
pub(super) async fn made(run: &mut Run) -> Result<String, Failure> {
    let Some(backups) = run.services.backups.clone() else { return Ok("none".to_owned()) };
    let view = observed(run, Step::Backup).await?;
    if votes(run, &view).await? {
        return Ok("none is made: the member is a voter already".to_owned());
    }
    let (source, sink, told) = (source(run, &view)?, Arc::clone(&run.services.sink), Mutex::new(Instant::now()));
    let tell = |bytes, all| {
        let mut told = told.lock().unwrap_or_else(PoisonError::into_inner);
        if told.elapsed() >= TELL_EVERY {
            *told = Instant::now();
            let reason = format!("saved {} from {}", human::bytes_of(bytes, all), source.name);
            sink.emit(Event::now(EventKind::Waiting { step: Step::Backup, reason, left: None }));
        }
    };
    let made = run.unless_interrupted(backups.make(view.cluster_id, &source, &tell)).await?;
    let made = made.map_err(|problem| {
        let message = format!("the policy asks for a backup before the members change: {}", problem.message);
        crate::Problem { message, ..problem }.ends(Outcome::CheckRefused)
    })?;
    run.backed_up = Some(Instant::now());
    let (size, file) = (human::bytes(made.bytes), made.file.display());
    Ok(match made.age {
        Some(age) => format!("{file} ({size}) is only {} old", human::duration(age)),
        None => format!("{size} from {} in {file}", source.name),
    })
}
