//! Asks the platform whether a working voter may leave, apart from what etcd needs.

use super::findings::{self, Counts};
use super::run::Run;
use crate::cluster::{Member, MemberView, View};
use crate::policy::decision::find_refusal;
use crate::terms::Outcome;
use crate::{Failure, Finding};

/// Returns what speaks against the departure of this working voter.
pub(super) async fn examine(run: &Run, view: &View, leaving: &Member) -> Result<Vec<Finding>, Failure> {
    // Such a member serves no API server, and its removal is a repair.
    if view.is_corrupt(leaving.id) || view.get(leaving.id).is_some_and(MemberView::is_stalled) {
        return Ok(Vec::new());
    }
    match &run.services.platform {
        Some(platform) => run.unless_interrupted(platform.check_departure(view, leaving)).await,
        None => Ok(Vec::new()),
    }
}

/// Reports those findings, and fails if one is an error.
pub(super) async fn check(run: &mut Run, view: &View, leaving: &Member) -> Result<(), Failure> {
    let found = examine(run, view, leaving).await?;
    findings::tell_all(run, &found, &mut Counts::default());
    find_refusal(Outcome::CheckRefused, &found).map_or(Ok(()), Err)
}
