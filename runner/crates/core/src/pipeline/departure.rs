//! Asks the platform whether a working voter may leave, apart from what etcd needs.

use super::findings::{self, Counts};
use super::run::Run;
use super::{Failure, Finding};
use crate::cluster::Member;
use crate::decision::find_refusal;
use crate::terms::Outcome;

/// Returns what speaks against the departure of this working voter.
pub(super) async fn examine(run: &Run, leaving: &Member) -> Result<Vec<Finding>, Failure> {
    match &run.services.platform {
        Some(platform) => run.unless_interrupted(platform.check_departure(leaving)).await,
        None => Ok(Vec::new()),
    }
}

/// Reports those findings, and fails if one is an error.
pub(super) async fn check(run: &mut Run, leaving: &Member) -> Result<(), Failure> {
    let found = examine(run, leaving).await?;
    findings::tell_all(run, &found, &mut Counts::default());
    find_refusal(Outcome::CheckRefused, "", &found).map_or(Ok(()), Err)
}
