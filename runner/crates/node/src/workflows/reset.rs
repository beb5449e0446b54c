//! Ends a run whose node was reset. `kubeadm reset` deletes the manifest, the data and the certificates, but leaves the
//! member in the cluster's member list if the node is not registered yet.

use async_trait::async_trait;
use runner_core::pipeline::close::{ClosingNotice, NodeFiles, was_reset};
use runner_core::pipeline::{JournalState, Operation};
use runner_core::ports::{Discard, Identity};
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem};
use runner_launch::StaticPodLauncher;

use super::join::execute_run;
use crate::connection::trust::Trust;
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::state::MemberState;

/// The files that a run with these settings has made.
pub(crate) struct RunFiles<'a>(pub(super) &'a MemberSetup);

#[async_trait]
impl NodeFiles for RunFiles<'_> {
    fn discard_copy(&self, state: &JournalState) -> Result<bool, Problem> {
        self.0.discard_copy(state).map_err(|error| Problem::new(error.to_string()))
    }

    fn is_member_gone(&self) -> Result<bool, Problem> {
        match &self.0.launcher {
            ChosenLauncher::StaticPod(config) => StaticPodLauncher::new(config.clone()).was_reset(),
            _ => Ok(false),
        }
    }

    async fn set_data_aside(&self, whose: &Identity) -> Result<(), Problem> {
        let launcher = self.0.launcher.build(None, |_| {});
        launcher.discard_data(whose, Discard { folder: false, keep: true }).await.map(drop)
    }
}

pub(crate) fn print_notice(host: &dyn Host, notice: ClosingNotice) {
    match notice {
        ClosingNotice::Info(text) => host.say(&text),
        ClosingNotice::Warning(text) => host.warn(&text),
    }
}

/// Undoes an unfinished run whose node was reset. Does nothing if there is no such run.
///
/// Asks the cluster with the certificates in `trust`, as the run's own were deleted with the node's files.
///
/// # Errors
///
/// Fails if something could not be undone, or if the member has become a voter: only the operator removes a voter.
pub(crate) async fn undo(state: &MemberState, trust: Trust, host: &dyn Host) -> Result<(), Failure> {
    if !state.journal_path().is_file() {
        return Ok(());
    }
    let journal = state.journal()?;
    if !journal.state().unfinished() {
        return Ok(());
    }
    let (plan, mut setup) = MemberSetup::of_unfinished(&journal, state, |text| host.warn(text))?;
    if !was_reset(journal.state(), &RunFiles(&setup))? {
        return Ok(());
    }
    host.say("this node was reset during an earlier join of its member: first undoing what that join left in the cluster");
    setup.trust = trust;
    setup.run.policy.drop_absent_plugins(&host.defaults().distribution, |text| host.warn(text));
    match execute_run(Operation::Rollback, plan, &setup, journal, state, host).await? {
        Outcome::RolledBackOnRequest | Outcome::Overtaken => Ok(()),
        other => Err(Failure::new(other, "the earlier join could not be undone; the messages above say why")),
    }
}
