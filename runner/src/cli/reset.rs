//! Ends a run whose node was reset. `kubeadm reset` deletes the manifest, the data and the certificates, but leaves the
//! member in the cluster's member list if the node is not registered yet.

use async_trait::async_trait;
use runner_core::close::{NodeFiles, Notice, was_reset};

use super::cluster_args::Trust;
use super::context::Context;
use super::execution::execute_run;
use super::run_config::{ChosenLauncher, RunConfig};
use super::state_dir::MemberState;
use crate::Problem;
use crate::launch::StaticPodLauncher;
use crate::pipeline::{Discard, Failure, Identity, JournalState, Operation, Outcome};
use crate::report::Printer;

/// The files that a run with these settings has made.
pub(super) struct RunFiles<'a>(pub(super) &'a RunConfig);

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

pub(super) fn print_notice(printer: Printer, notice: Notice) {
    match notice {
        Notice::Info(text) => printer.say(&text),
        Notice::Warning(text) => printer.print_warning(&text),
    }
}

/// Undoes an unfinished run whose node was reset. Does nothing if there is no such run.
///
/// Asks the cluster with the certificates in `trust`, as the run's own were deleted with the node's files.
///
/// # Errors
///
/// Fails if something could not be undone, or if the member has become a voter: only the operator removes a voter.
pub(super) async fn undo(state: &MemberState, trust: Trust, context: &Context) -> Result<(), Failure> {
    if !state.journal_path().is_file() {
        return Ok(());
    }
    let journal = state.journal()?;
    if !journal.state().unfinished() {
        return Ok(());
    }
    let (plan, mut run_config) = RunConfig::of_journal(&journal)?;
    if !was_reset(journal.state(), &RunFiles(&run_config))? {
        return Ok(());
    }
    context
        .printer
        .say("this node was reset during an earlier join of its member: first undoing what that join left in the cluster");
    run_config.trust = trust;
    let run_config = run_config.without_absent(&context.defaults.distribution, context.printer);
    match execute_run(Operation::Rollback, plan, &run_config, journal, state, context).await? {
        Outcome::RolledBackOnRequest | Outcome::Overtaken => Ok(()),
        other => Err(Failure::new(other, "the earlier join could not be undone; the messages above say why")),
    }
}
